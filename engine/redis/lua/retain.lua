-- The Message of an outcome is stored as an array, like any other message.

function tx.keep(m, state)
  local unreaps = state == 'completed' and m.Returned == 'reaped'
  return encodeEnded(unreaps and unreaped(m) or m, state)
end

-- retainedMessage returns the message that a note retains, or nil.
function tx.retainedMessage(n)
  local ok, m = pcall(decodeMessage, n.Message)
  if not ok then refuse('inconsistent', 'unreadable retained message', n.ID or '') end
  return m
end

function Queue:discard(m)
  tx.removeContents(m)
  if m.Attempts > 0 then self:putNote('history:' .. m.Generation, NONE) end
end

function Queue:dropNote(name)
  local n = self:storedNote(name)
  if n == NONE then return end
  local m = tx.retainedMessage(n)
  self:putNote(name, NONE)
  if not m then return end
  self:discard(m)
  if meta(m).Children then
    local marker = 'flow:' .. m.Generation
    self:putNote(marker, {Generation = m.Generation, State = self:storedNote(marker).State, Expires = AT_ONCE})
  end
end

-- deleteNote deletes a note and its payload, but no other note.
function Queue:deleteNote(name)
  local m = tx.retainedMessage(self:storedNote(name))
  if m then tx.removeContents(m) end
  self:putNote(name, NONE)
end

function tx.forget(ref)
  local q = tx.writable(ref.Queue)
  local n, name = q:outcomeNote(ref.ID, ref.Generation)
  if not n.Message then q:notStored(ref.ID) end
  q:dropNote(name)
end

function Queue:findRetained(id, generation)
  return self.Removal ~= 'queue' and tx.retainedMessage((self:outcomeNote(id, generation)))
end

function Queue:stores(id, generation)
  for _, name in ipairs({'last:' .. id, 'past:' .. generation}) do
    local n = self:storedNote(name)
    if n.Generation == generation and n.Message then return true end
  end
  return self:findStored(id, generation)
end
