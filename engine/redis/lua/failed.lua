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
  if q:finishIfCancelled(r.ID, s, o.Error) then return end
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

-- resolveFailed returns the namespace, name and record for an entry of the
-- failed, origin or damaged index.
function tx.resolveFailed(e)
  local f = get(failedRecord, 'failed ' .. e.key)
  if not f or f.ID ~= e.id then mismatch(e) end
  local namespace, name = string.match(e.key, '^([^ ]*) (.*)')
  return namespace, name, f
end

-- nameIndex returns the failed names of a queue or, if name is empty, of all.
function tx.nameIndex(name)
  return name == '' and index('failed ') or tx.queue(name):index('origin')
end

-- namespaces returns the sorted namespaces of a nameIndex. It reads one entry of each.
function tx.namespaces(name)
  local x, list = tx.nameIndex(name), {}
  local e = x:first('', LAST)
  while e do
    list[#list + 1] = string.match(e.key, '^[^ ]*')
    e = x:first(list[#list] .. '!', LAST)
  end
  return list
end

local RECENT_FAILURES = 32

-- findFailure returns the outcome that points to a failed generation, or to the
-- latest failure of the ID if generation is empty, or NONE.
function Queue:findFailure(id, generation)
  local last = self:outcomeNote(id, generation)
  if last.FailedName then return last end
  if generation ~= '' or self.Counts.failed == 0 then return NONE end
  for _, e in ipairs(tx.finishedIndex(self.name, 'failed'):entries('', LAST, RECENT_FAILURES)) do
    local _, n = tx.resolveFinished(self.name, e)
    if n.ID == id then return n end
  end
  return self:latestNamedAfter(id)
end

local function endedLater(a, b)
  if (a.EndedAt or 0) ~= (b.EndedAt or 0) then return (a.EndedAt or 0) > (b.EndedAt or 0) end
  return (a.Seq or 0) > (b.Seq or 0)
end

-- latestNamedAfter returns the outcome of the latest failure of id that has the
-- failed name ID or ID~generation, or NONE.
function Queue:latestNamedAfter(id)
  local x, latest = self:index('origin'), NONE
  local function examine(entries)
    for _, e in ipairs(entries) do
      local _, _, f = tx.resolveFailed(e)
      local n = self:outcomeNote(id, f.Message.Generation)
      if n.FailedName and (latest == NONE or endedLater(n, latest)) then latest = n end
    end
  end
  for _, namespace in ipairs(tx.namespaces(self.name)) do
    local plain = namespace .. ' ' .. id
    examine(x:entries(plain, after(plain), 1))
    local from = plain .. '~'
    repeat
      local batch = x:entries(from, plain .. '\127', RECENT_FAILURES)
      examine(batch)
      if batch[1] then from = after(batch[#batch].key) end
    until #batch < RECENT_FAILURES
  end
  return latest
end

-- failure returns the outcome of a failed message, and that message.
function tx.failure(ref, only)
  local n = tx.queue(ref.Queue):findFailure(ref.ID, ref.Generation)
  if not n.FailedName then refuse('notFailed', ref.Queue, ref.ID) end
  local f = tx.failedOf(n)
  if only and only.Generation ~= ''
    and (f.Message.Generation ~= only.Generation or f.Message.Attempts ~= only.Attempts or f.FailedAt ~= only.At) then
    refuse('failedAgain', ref.Queue, ref.ID)
  end
  return n, f
end

function tx.reprocess(ref, o)
  local failure, f = tx.failure(ref, o.Only)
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
  if m.Meta then
    m = edited(m, {})
    m.Meta.UncountedExpiries, m.Meta.EarlierFailures, m.Meta.Snoozes = nil, nil, nil
  end
  if x.Checkpoint and o.FromStart then
    removePayload(x.Checkpoint.Payload)
    m.Meta.Checkpoint = nil
  end
  tx.trackUnhandled(m)
  q:removeFailed(failure.Namespace or '', failure.FailedName, f, 'Reprocessed')
  q:replaceFailure(f, NONE)
  q:putSlot(f.ID, s, newSlot(s.Pending, m))
  q:takeUnique(f.ID, m)
  q:childReprocessed(f.ID, m)
end

function tx.purge(ref, only)
  local failure, f = tx.failure(ref, only)
  tx.writable(f.Queue):purge(failure.Namespace or '', failure.FailedName, f)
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
