-- finishedIndex returns the outcomes with one state, of a queue or, if name is
-- empty, of all queues.
function tx.finishedIndex(name, state)
  return index((name == '' and 'recent' or 'ended ' .. name) .. ' ' .. state .. ' ')
end

-- finishedKeys returns the entries of a note in the ended and recent indexes, in
-- the form of indexKeys.
function Queue:finishedKeys(name, n)
  if not n.Message and not n.FailedName or tx.noteType(name) ~= 'OutcomeNote' then return NONE end
  local ranks = number(MAX_NUMBER - max(0, n.EndedAt or 0)) .. ' ' .. number(MAX_NUMBER - (n.Seq or 0))
  return {
    tx.finishedIndex(self.name, n.State), ranks .. '\t' .. name,
    tx.finishedIndex('', n.State), ranks .. ' ' .. self.name .. '\t' .. name,
  }
end

-- resolveFinished returns the queue and the outcome for an entry of the
-- finishedIndex of name.
function tx.resolveFinished(name, e)
  local q = tx.queue(name ~= '' and name or string.match(e.key, '[^ ]*$'))
  local n = q:storedNote(e.id)
  if not contains(q:finishedKeys(e.id, n), e.index, e.member) then mismatch(e) end
  return q, n
end

-- finishedEntry returns an entry and its message, or nil if it is not visible.
function Queue:finishedEntry(n)
  if self.Removal == 'queue' or n.Expires and n.Expires <= tx.now then return nil end
  if n.FailedName then
    local f = tx.failedOf(n)
    return tx.failedEntry(n.Namespace or '', n.FailedName, f), f.Message
  end
  local m = tx.retainedMessage(n)
  if not m then return nil end
  local e = tx.entry(self.name, n.ID, m)
  e.EndedAt, e.Cancelling, e.LiveChildren = n.EndedAt, nil, nil
  return e, m
end

function calls.listFinished(r, o)
  local entries, heads, skipped, last = {}, {}, 0, nil
  local page = {Revision = tx.revision(), Confirmed = true, Entries = entries}
  local function advance(x, from)
    if less(from, r.To) then heads[#heads + 1] = x:first(from, r.To) end
  end
  for _, state in ipairs(r.States) do advance(tx.finishedIndex(r.Queue, state), r.From) end
  while heads[1] do
    table.sort(heads, function(a, b) return less(a.key, b.key) end)
    local head = table.remove(heads, 1)
    local q, n = tx.resolveFinished(r.Queue, head)
    local e = q:finishedEntry(n)
    local match = e and matches(o, e)
    if match and #entries == o.Limit or skipped == MAX_CLAIM then
      page.Next = last
      return page
    end
    if match then entries[#entries + 1] = e else skipped = skipped + 1 end
    last = decimal(max(0, n.EndedAt or 0)) .. ',' .. decimal(n.Seq or 0) .. ',' .. q.name
    advance(head.index, after(head.key))
  end
  return page
end
