-- selectQueues returns the named queues or, if there are none, the next step of
-- a scan of all queues. Its second result is the start of the reply (scanStep in
-- status.go).
--
-- The scan follows the revision of each queue's last change. A queue that changes
-- after it was read therefore comes up again, and when the scan reaches the end,
-- the caller has every queue as it is at that moment.
function tx.selectQueues(names, at)
  local h = tx.header
  local step = {Status = {Revision = h.Revision, Confirmed = true, Queues = {}}, Now = tx.now}
  local queues, all = {}, not names[1]
  if all then
    step.Deleted = {}
    if at.After == '' or h.Deletions - at.Deletions > DELETIONS_KEPT or at.Server ~= tx.server() then
      step.First, at.After, at.Deletions = true, '', h.Deletions
    end
    for n = at.Deletions + 1, h.Deletions do
      step.Deleted[n - at.Deletions] = get(plainRecord, 'deleted ' .. n % DELETIONS_KEPT)[1]
    end
    for i, e in ipairs(index('queue '):entries(at.After .. '\0', LAST, at.Limit)) do
      names[i], at.After = e.id, e.member
    end
    table.sort(names, less) -- the order in which they use up MAX_PROMOTE
    at.Deletions, step.Position, step.More = h.Deletions, at, #names == at.Limit
    if step.More then at.Server = tx.server() end
  end
  for _, name in ipairs(names) do
    local q = tx.queue(name)
    if not all or q.Removal ~= 'queue' then queues[#queues + 1] = q end
  end
  return queues, step
end

-- server returns a value that changes with every failover and restart. After
-- one, the same revision may name a different commit.
function tx.server()
  return string.match(redis.call('INFO', 'replication'), 'master_replid:(%x+)') or ''
end

function Queue:status()
  local behind = self:catchUp(0)
  local r = self:visible()
  local n = r.Counts
  behind = min(behind, n.scheduled)
  local pausedUntil = tx.pauseEnd(r.Pause)
  return {
    Pending = n.ready + n.scheduled + n.blocked, Processing = n.processing,
    Ready = n.ready + behind, Scheduled = n.scheduled - behind, Blocked = n.blocked,
    Failed = n.failed, Overdue = n.processing > 0 and self:overdue() or 0,
    Paused = r.Paused or pausedUntil ~= nil, PausedUntil = pausedUntil, FailedNamespace = r.Namespace, Counters = r.Counters,
    Waiting = n.waiting, Periodic = n.periodic, Settings = publicSettings(r.Settings),
  }
end

function calls.status(names, at)
  local queues, step = tx.selectQueues(names, at)
  for _, q in ipairs(queues) do step.Status.Queues[q.name] = q:status() end
  return step
end

local function noteTime(step, at)
  if at then step.Next = min(step.Next or at, at) end
end

-- noteNextDue lowers step.Next to the time at which q changes without a commit.
local function noteNextDue(step, q)
  local m = q.Removal == '' and q:nextDue()
  noteTime(step, m and m.NotBefore)
end

-- complete returns the status, or finds a queue that is not complete.
function calls.complete(o, at)
  local queues, step = tx.selectQueues(o.Queues, at)
  for _, q in ipairs(queues) do
    tx.promoted = 0
    local s = q:status()
    local done = s.Pending + s.Processing == 0
    if o.Message ~= '' then
      local m = q:visibleSlot(o.Message).front
      done = not m or o.IgnoreScheduled and q:waitsForTime(m)
    elseif o.IgnoreScheduled then
      done = s.Ready + s.Processing + s.Waiting == 0
      noteNextDue(step, q)
    end
    if not done then return {Found = q.name} end
    step.Status.Queues[q.name] = s
  end
  return step
end

-- hasDueWork reports whether a claim in q has work to do. If not, it lowers
-- step.Next to the time at which that changes without a commit.
local function hasDueWork(step, q)
  local n = q.Counts
  if q.Removal ~= '' then return false end
  local expiry = n.expiring > 0 and tx.nextExpiry()
  if expiry and expiry <= tx.now then return true end
  noteTime(step, expiry)
  if q:paused() then
    noteTime(step, q:pending() + n.periodic > 0 and tx.pauseEnd(q.Pause))
    return false
  end
  local tick, allowed, refill = q:nextTick(), q:allowance()
  if tick and tick <= tx.now or q:needsCorrection() then return true end
  noteTime(step, tick)
  noteTime(step, refill)
  if allowed == 0 then return false end
  tx.promoted = 0
  if n.ready > n.held or q:catchUp(0) > 0 or n.ready > n.held or q:needsReview() then return true end
  local holdEnd = q:nextHoldEnd()
  if holdEnd and holdEnd <= tx.now then return true end
  noteTime(step, holdEnd)
  noteNextDue(step, q)
  return false
end

-- claimableAt returns the earliest time at which a pending message of q can be
-- claimed without another commit, or nil.
local function claimableAt(q)
  if q.Removal ~= '' or q.Paused then return nil end
  local allowed, refill = q:allowance()
  if allowed == 0 and not refill then return nil end
  local opens = max(tx.pauseEnd(q.Pause) or 0, refill or 0)
  if q.Counts.ready > q.Counts.held then return opens end
  local first = {Next = q:nextHoldEnd()}
  noteNextDue(first, q)
  return first.Next and max(first.Next, opens)
end

-- due finds a queue in which a claim has work to do. With a seat, it returns only
-- the times that this handle must keep. Without one, it also sets Claimable.
function calls.due(o, at)
  local any = not o.Queues[1]
  local queues, step = tx.selectQueues(o.Queues, at)
  for _, q in ipairs(queues) do
    local own = {}
    if hasDueWork(own, q) then return {Found = q.name} end
    noteTime(step, own.Next and tx.timeFor(any and '' or q.name, o.Seat, own.Next))
    local claimable = o.Seat == '' and claimableAt(q)
    if claimable then step.Claimable = min(step.Claimable or claimable, claimable) end
  end
  return step
end
