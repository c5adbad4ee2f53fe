function tx.enqueue(name, message)
  local q, id = tx.writable(name), message.ID
  local s = q:slot(id)
  if s.front and message.IfExists == 'keep' then
    local kept = s.Pending or s.Claimed
    return {Queue = name, ID = id, Generation = kept.Generation, Revision = tx.revision(), Kept = true}
  elseif s.front and message.IfExists == 'refuse' then
    refuse('duplicate', name, id, leased(s.front) and 'processing' or 'pending')
  elseif s.Pending then
    q:count('Superseded')
    removePayload(s.Pending.Payload)
  end
  local m = q:newMessage(message.Payload)
  m.Key, m.NotBefore = message.Key, max(message.NotBefore, tx.after(message.Delay))
  q:putSlot(id, s, newSlot(m, s.Claimed))
  return {Queue = name, ID = id, Generation = m.Generation, Revision = tx.revision()}
end

-- newMessage returns a new generation at the end of the queue.
function Queue:newMessage(payload)
  local token, seq = tx.newToken(), self.Next
  addPayload(token, payload)
  self.Next = increment(seq, 'the sequence number')
  self:count('Enqueued')
  return {
    Generation = token, Seq = seq, State = 'ready', Payload = token, Size = #payload, EnqueuedAt = tx.now,
    NotBefore = 0, Key = '', Attempts = 0, Uncounted = 0, Expiries = 0, LastError = '', Returned = '',
  }
end

function calls.enqueueBatch(name, batch)
  local out, refused = {}, {}
  for i, message in ipairs(batch) do
    local err, enqueued = catchAbort(tx.enqueue, name, message)
    if err and err[1] ~= 'duplicate' then error(err) end
    if err then refused[#refused + 1] = {Index = i - 1, Err = err} end
    out[i] = enqueued
  end
  if refused[1] then refuse('batchRefused', refused) end
  return out
end
