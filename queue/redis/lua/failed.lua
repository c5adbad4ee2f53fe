function tx.fail(r, o)
  local q, s = tx.claimed(r)
  local name = o.As ~= '' and o.As or r.ID
  local taken = q:checkFailedName(name)
  if taken then refuse('failedExists', name, taken.Queue, taken.ID) end
  local m = copyMessage(s.Claimed)
  if o.Cause ~= '' then m.LastError = o.Cause end
  q:finish(r.ID, s, s.Claimed, 'Failed')
  q:addFailed(q.Namespace, name, r.ID, m, tx.now)
  return name
end

-- checkFailedName returns the failed message that has this name, or false.
function Queue:checkFailedName(name)
  local f = get(failedRecord, failedKey(self.Namespace, name))
  if f then tx.queue(f.Queue):awaitRemoval() end -- it may free the name
  return f
end

-- giveUp fails the front message of s, changed to m, under a free name.
function Queue:giveUp(id, s, m)
  local name, n = id, 1
  while self:checkFailedName(name) do
    name, n = id .. '~' .. m.Generation .. (n > 1 and '-' .. n or ''), n + 1
  end
  self:finish(id, s, s.front, 'Failed')
  self:addFailed(self.Namespace, name, id, m, tx.now)
  return name
end

function Queue:writeFailed(namespace, name, f, present)
  local member = namespace .. ' ' .. name .. '\t' .. f.ID
  set(failedRecord, failedKey(namespace, name), present and f)
  index('failed '):set(member, present)
  self:index('origin'):set(member, present)
  self.Counts.failed = self.Counts.failed + (present and 1 or -1)
end

-- addFailed changes m, which must be a copy.
function Queue:addFailed(namespace, name, id, m, at)
  m.State, m.Lease, m.Returned, m.NotBefore = 'failed', nil, '', 0
  self:writeFailed(namespace, name, {Queue = self.name, ID = id, FailedAt = at, Message = m}, true)
end

function Queue:removeFailed(namespace, name, f, counter)
  self:writeFailed(namespace, name, f, false)
  self:count(counter)
  if counter ~= 'Reprocessed' then removePayload(f.Message.Payload) end
end

function tx.failed(namespace, name)
  return get(failedRecord, failedKey(namespace, name)) or refuse('notFailed', name)
end

-- resolveFailed returns the namespace, name and record for an entry of the
-- failed or origin index.
function tx.resolveFailed(e)
  local f = get(failedRecord, 'failed ' .. e.key)
  if not f or f.ID ~= e.id then mismatch(e) end
  local namespace, name = string.match(e.key, '^([^ ]*) (.*)')
  return namespace, name, f
end

function tx.reprocess(namespace, name)
  local f = tx.failed(namespace, name)
  local q = tx.writable(f.Queue)
  local s = q:slot(f.ID)
  if s.Claimed then refuse('inFlight', f.Queue, f.ID) end
  local m = copyMessage(f.Message)
  m.Returned, m.Uncounted, m.Expiries = 'reprocessed', m.Attempts, 0
  q:removeFailed(namespace, name, f, 'Reprocessed')
  q:putSlot(f.ID, s, newSlot(s.Pending, m))
end

function tx.purge(namespace, name)
  local f = tx.failed(namespace, name)
  tx.writable(f.Queue):removeFailed(namespace, name, f, 'Purged')
end
