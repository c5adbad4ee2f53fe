local failedRecord = {
  encode = function(f) return {f.Queue, f.ID, f.FailedAt, encodeMessage(f.Message)} end,
  decode = function(a)
    return {Queue = a[1], ID = a[2], FailedAt = a[3], Message = assert(decodeMessage(a[4]))}
  end,
}

local function failedKey(namespace, name)
  return 'failed ' .. namespace .. ' ' .. name
end

function tx.fail(r, o)
  local q, s = tx.claimed(r)
  if q:finishIfCancelled(r.ID, s) then return end
  local name = o.As ~= '' and o.As or r.ID
  local taken = q:checkFailedName(name)
  if taken then refuse('failedExists', name, taken.Queue, taken.ID) end
  local m = copyMessage(s.Claimed)
  if o.Error ~= '' then m.LastError = o.Error end
  q:recordAttempt(r.ID, s.Claimed, 'failed', o.Error)
  q:finish(r.ID, s, s.Claimed, 'Failed', q:addFailed(q.Namespace, name, r.ID, m, tx.now))
  return name
end

-- checkFailedName returns the failed message that has this name, or false.
function Queue:checkFailedName(name)
  local f = get(failedRecord, failedKey(self.Namespace, name))
  if f and not tx.removing then tx.queue(f.Queue):awaitRemoval() end -- it may free the name
  return f
end

-- giveUp fails a message of s, changed to m, under a free name.
function Queue:giveUp(id, s, m)
  local name, n = id, 1
  while self:checkFailedName(name) do
    name, n = id .. '~' .. m.Generation .. (n > 1 and '-' .. n or ''), n + 1
  end
  self:finish(id, s, selected(s, m.Generation)[1], 'Failed', self:addFailed(self.Namespace, name, id, m, tx.now))
  return name
end

-- failDamaged is giveUp for a message whose payload or checkpoint is damaged.
function Queue:failDamaged(id, s, m)
  self:count('Damaged')
  return self:giveUp(id, s, edited(m, {Damaged = true}))
end

function Queue:writeFailed(namespace, name, f, present)
  local member = namespace .. ' ' .. name .. '\t' .. f.ID
  set(failedRecord, failedKey(namespace, name), present and f)
  index('failed '):set(member, present)
  self:index('origin'):set(member, present)
  local n, sign = self.Counts, present and 1 or -1
  n.failed = n.failed + sign
  n.failedBytes = n.failedBytes + sign * f.Message.Size
  if meta(f.Message).Damaged then
    self.Extended = true -- or encodeQueue would leave out the count
    n.damaged = n.damaged + sign
    self:index('damaged'):set(member, present) -- lets Verify check the count in one step
  end
end

-- addFailed changes m, which must be a copy, and returns its outcome.
function Queue:addFailed(namespace, name, id, m, at)
  -- Only the producer's due time outlasts a failure.
  if m.Attempts > 0 or m.DelayedAt ~= 0 then m.NotBefore, m.DelayedAt = 0, 0 end
  m.State, m.Lease, m.Returned = 'failed', nil, ''
  self:writeFailed(namespace, name, {Queue = self.name, ID = id, FailedAt = at, Message = m}, true)
  return {State = 'failed', Error = m.LastError, Namespace = namespace, FailedName = name}
end

function Queue:removeFailed(namespace, name, f, counter)
  self:writeFailed(namespace, name, f, false)
  self:count(counter)
end

function tx.failed(namespace, name)
  return get(failedRecord, failedKey(namespace, name)) or refuse('notFailed', name)
end

function tx.failure(namespace, name, only)
  local f = tx.failed(namespace, name)
  if only and only.Generation ~= ''
    and (f.Message.Generation ~= only.Generation or f.Message.Attempts ~= only.Attempts or f.FailedAt ~= only.At) then
    refuse('failedAgain', name)
  end
  return f
end

-- resolveFailed returns the namespace, name and record for an entry of the
-- failed, origin or damaged index.
function tx.resolveFailed(e)
  local f = get(failedRecord, 'failed ' .. e.key)
  if not f or f.ID ~= e.id then mismatch(e) end
  local namespace, name = string.match(e.key, '^([^ ]*) (.*)')
  return namespace, name, f
end

function tx.reprocess(name, o)
  local f = tx.failure(o.Namespace, name, o.Only)
  local q = tx.writable(f.Queue)
  local s = q:slot(f.ID)
  if s.Claimed then refuse('inFlight', f.Queue, f.ID) end
  local m = copyMessage(tx.withoutNotAfter(f.Message))
  local x = meta(m)
  if x.Doubtful and not o.Doubtful then refuse('doubtful', f.Queue, f.ID) end
  if (x.FailedChildren or 0) > 0 then refuse('childrenFailed', f.Queue, f.ID, x.FailedChildren) end
  if x.LostChild and not o.WithoutChildren then refuse('childLost', f.Queue, f.ID) end
  local owner = q:uniqueOwner(x.Unique)
  if owner and owner.Generation ~= m.Generation then refuse('uniqueHeld', f.Queue, owner.ID) end
  if x.LostChild then m = edited(m, {LostChild = false}) end
  if x.Doubtful then m = edited(m, {Doubtful = false}) end
  if x.Damaged then m = edited(m, {Damaged = false}) end -- the next claim checks it again
  m.Returned, m.Uncounted, m.Expiries = 'reprocessed', m.Attempts, 0
  if x.Checkpoint then m = edited(m, {UncountedExpiries = 0}) end
  if x.Checkpoint and o.FromStart then
    removePayload(x.Checkpoint.Payload)
    m.Meta.Checkpoint = nil
  end
  tx.trackUnhandled(m)
  q:removeFailed(o.Namespace, name, f, 'Reprocessed')
  q:replaceFailure(f, NONE)
  q:putSlot(f.ID, s, newSlot(s.Pending, m))
  q:takeUnique(f.ID, m)
  q:childReprocessed(f.ID, m)
end

function tx.purge(namespace, name, only)
  local f = tx.failure(namespace, name, only)
  tx.writable(f.Queue):purge(namespace, name, f)
end

function Queue:purge(namespace, name, f)
  self:endFailed(namespace, name, f, {State = 'failed', EndedAt = f.FailedAt, Error = f.Message.LastError})
end

function Queue:endFailed(namespace, name, f, n)
  local m = f.Message
  n.ID, n.Generation = f.ID, m.Generation
  self:removeFailed(namespace, name, f, 'Purged')
  local retained = self:retained(m, n)
  self:replaceFailure(f, retained)
  if not retained.Message then self:discard(m) end
  self:releaseUnique(f.ID, m)
  self:dropChildren(m, retained.Message ~= nil, n.State == 'cancelled')
  self:childPurged(m, n)
end

function Queue:replaceFailure(f, n)
  local _, name = self:outcomeNote(f.ID, f.Message.Generation)
  if name then self:putNote(name, n) end
end
