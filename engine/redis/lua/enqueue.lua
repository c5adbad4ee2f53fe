-- kept returns the result of an enqueue that adds nothing. m is the live or failed
-- message, or nil if the generation has completed.
function Queue:kept(id, generation, m)
  local state = m and tx.stateOf(m) or 'completed'
  return {Queue = self.name, ID = id, Generation = generation, Revision = tx.revision(), Kept = true, State = state}
end

-- enqueue adds a message. flow is nil, or a Meta with its place in a flow.
function tx.enqueue(name, message, flow)
  local q, id, x, owner = tx.writable(name), message.ID, nil, nil
  if flow or message.Kind or message.Headers or message.Priority or message.Retention or message.Unique
    or message.Group or message.NotAfter or message.TTL then
    x = tx.newMeta(message, flow or {Kind = nil, Group = nil, Unique = nil, Retention = nil, Headers = nil})
    q:prefetchWith(x, {'slot ' .. name .. ' ' .. id, nil, nil})
  end
  if q.Extended then
    if not (flow and flow.Parent) then q:expireBefore(message) end
    q:cancelDoomed(message)
    owner = q:uniqueOwner(message.Unique)
  end
  local limit = not tx.uncapped and q.Settings.MaxPending
  local pending = limit and q:pending()
  if owner then
    local holder = q:findStored(owner.ID, owner.Generation)
    local failed = holder and holder.State == 'failed'
    if message.IfExists == 'keep' and (not failed or tx.uniqueForever(holder.Meta)) then
      return q:kept(owner.ID, owner.Generation, holder)
    elseif failed then
      q:checkFailedRoot(owner.ID, owner.Generation)
      refuse('uniqueFailed', name, owner.ID)
    elseif owner.Generation ~= tx.acked then -- otherwise it hands the key to its follow-up
      if owner.Expires then refuse('uniqueCompleted', name, owner.ID, owner.Expires) end
      if message.IfExists ~= 'replace' then refuse('uniqueHeld', name, owner.ID) end
      id = q:replaceOwner(owner, message)
    end
  end
  local s = q:slot(id)
  local newest = s.Pending or s.Claimed
  local wanted = newest and not (newest.Meta and newest.Meta.Cancelled)
  if flow and not wanted and tx.isRoot(flow) then q:checkFailedRootID(id) end
  if wanted and message.IfExists == 'keep' then
    return q:kept(id, newest.Generation, newest)
  elseif newest and not message.IfExists then
    refuse('duplicate', name, id, leased(s.front) and 'processing' or 'pending')
  elseif s.Pending then
    q:finish(id, s, s.Pending, 'Superseded', {State = 'cancelled', Error = 'replaced'})
    s = q:slot(id)
  end
  if limit and q:pending() >= max(limit, pending) then
    if tx.moreLate and q.Counts.expiring > 0 then refuse('latePending') end
    refuse('queueFull', name, limit)
  end
  local m = q:newMessage(message.Payload)
  m.Key, m.NotBefore, m.Meta = message.Key or '', max(message.NotBefore or 0, tx.after(message.Delay or 0)), x
  q:putSlot(id, s, newSlot(m, s.Claimed))
  if x then q:takeUnique(id, m) end
  return {Queue = name, ID = id, Generation = m.Generation, Revision = tx.revision()}
end

-- takeSeq returns a sequence number that is behind every message of the queue.
function Queue:takeSeq()
  local seq = self.Next
  self.Next = increment(seq, 'the sequence number')
  return seq
end

-- newMessage returns a new generation at the end of the queue.
function Queue:newMessage(payload)
  local token, seq = tx.newToken(), self:takeSeq()
  addPayload(token, payload)
  self:count('Enqueued')
  return {
    Generation = token, Seq = seq, State = 'ready', Payload = token, Size = #payload, EnqueuedAt = tx.now,
    NotBefore = 0, DelayedAt = 0, Key = '', Attempts = 0, Uncounted = 0, Expiries = 0, LastError = '', Returned = '',
  }
end

function calls.enqueueBatch(name, batch)
  local out, refused = {}, {}
  local conflicts = {duplicate = true, uniqueHeld = true, uniqueCompleted = true, uniqueFailed = true, flowFailed = true, queueFull = true}
  for i, message in ipairs(batch) do
    local err, enqueued = catchAbort(tx.enqueue, name, message)
    if err and not conflicts[err[1]] then error(err) end
    if err then refused[#refused + 1] = {Index = i - 1, Err = err} end
    out[i] = enqueued
  end
  if refused[1] then refuse('batchRefused', refused) end
  return out
end
