local MAX_PERIODIC = 1000
local MAX_TICKS = 256

function Queue:periodic(name)
  return get(plainRecord, 'periodic ' .. self.name .. ' ' .. name) or NONE
end

function Queue:putPeriodic(name, p)
  local old = self:periodic(name)
  self.Counts.periodic = self.Counts.periodic + (p.Next and 1 or 0) - (old.Next and 1 or 0)
  if (old.PlannedAt or 0) > 0 then index('plan '):set(timeKey(old.PlannedAt, self.name, name), false) end
  if (p.PlannedAt or 0) > 0 then index('plan '):set(timeKey(p.PlannedAt, self.name, name), true) end
  self:putNamed('periodic', name, old, p, 'tick ', 'Next')
  self:mayWake()
end

function calls.setPeriodic(queue, name, p)
  local q = tx.writable(queue)
  local old = q:periodic(name)
  if old == NONE and q.Counts.periodic >= MAX_PERIODIC then refuse('tooManyPeriodic', queue) end
  if equal(old.Timing, p.Timing) and not tx.tooFarAhead(old.PlannedAt) then p.Next, p.PlannedAt = old.Next, old.PlannedAt end
  if old ~= NONE then
    p.LastID, p.LastGeneration, p.LastAt, p.Skipped = old.LastID, old.LastGeneration, old.LastAt, old.Skipped
  end
  if not equal(old, p) then q:putPeriodic(name, p) end
  return p.Next
end

function calls.deletePeriodic(queue, name)
  local q = tx.writable(queue)
  if q:periodic(name) == NONE then refuse('notFound', queue, name) end
  q:putPeriodic(name, NONE)
end

function calls.listPeriodic(queue)
  local q, list = tx.queue(queue), {}
  if q.Removal == 'queue' then return list end
  q:catchUp(0)
  for i, e in ipairs(q:index('periodic'):entries('', LAST, MAX_PERIODIC)) do
    local p = q:periodic(e.key)
    if p == NONE then mismatch(e) end
    list[i] = {Name = e.key, Record = p}
    if p.LastID ~= '' then
      local last = tx.outcome({Queue = queue, ID = p.LastID, Generation = p.LastGeneration})
      last.Result, last.Progress = nil, nil
      list[i].Last = last
    end
  end
  return list
end

function tx.resolvePeriodic(e)
  local q = queueOf(e)
  local p = q:periodic(e.id)
  local at = e.index == index('plan ') and p.PlannedAt or p.Next
  if timeKey(at, q.name, e.id) ~= e.member then mismatch(e) end
  return {Queue = q.name, Name = e.id, Record = p}
end

-- nextTick returns the time of the store's next tick, if the queue has a periodic
-- message.
function Queue:nextTick()
  return self.Counts.periodic > 0 and tx.nextTick()
end

function tx.nextTick()
  local e = index('tick '):first('', LAST)
  return e and tx.resolvePeriodic(e).Record.Next
end

function Queue:awaitTick()
  local at = not tx.ticked and self:nextTick()
  if at and at <= tx.now then refuse('tickPending') end
end

function calls.maintenance()
  local out = {
    Now = tx.now, Next = tx.nextTick() or 0, Periodic = {},
    Sweep = (tx.dueEntries('expiry ', 1)[1] or tx.dueEntries('drained ', 1)[1]) ~= nil,
    MisdatedTicks = {}, MisdatedDelays = tx.misdated('delay ', 1)[1] ~= nil,
  }
  local expiry = tx.nextExpiry()
  if expiry and expiry <= tx.now then out.Sweep = true end
  for i, e in ipairs(tx.dueEntries('tick ', MAX_TICKS)) do out.Periodic[i] = tx.resolvePeriodic(e) end
  for i, e in ipairs(tx.misdated('plan ', MAX_TICKS)) do out.MisdatedTicks[i] = tx.resolvePeriodic(e) end
  return out
end

function Queue:lastTickWaits(p)
  local m = p.LastID ~= '' and selected(self:slot(p.LastID), p.LastGeneration)[1]
  return m and not tx.late(m) and (m.Attempts == 0 or m.Returned == 'released' or m.Returned == 'unhandled')
end

-- enqueuePeriodic returns p with its latest message, and the result of the enqueue.
function Queue:enqueuePeriodic(p, id)
  if not p.KeepAll and self:lastTickWaits(p) then
    return p, self:kept(p.LastID, p.LastGeneration, self:findStored(p.LastID, p.LastGeneration))
  end
  local m = with(p.Meta or NONE, {ID = p.ID ~= '' and p.ID or id, Key = p.Key, Payload = p.Payload, IfExists = 'keep'})
  m.Retention = m.Retention and m.Retention * 1000
  m.TTL = m.TTL and m.TTL * 1000
  tx.uncapped = true
  local e = tx.enqueue(self.name, m)
  local at = selected(self:slot(e.ID), e.Generation)[1].EnqueuedAt
  return with(p, {LastID = e.ID, LastGeneration = e.Generation, LastAt = at}), e
end

function calls.runPeriodic(queue, name)
  local q = tx.writable(queue)
  local old = q:periodic(name)
  if old == NONE then refuse('notFound', queue, name) end
  local p, e = q:enqueuePeriodic(old, name .. '-manual-' .. decimal(tx.now))
  if not equal(old, p) then q:putPeriodic(name, p) end
  return e
end

function tx.tick(t)
  local q = tx.writable(t.Queue)
  local p = q:periodic(t.Name)
  if p.Next ~= t.Due or not equal(p.Timing, t.Timing) then return end
  p = with(p, {Next = t.Next, PlannedAt = t.PlannedAt})
  if t.ID ~= '' then
    local e
    p, e = q:enqueuePeriodic(p, t.ID)
    if e.Kept then p.Skipped = p.Skipped + 1 end
  end
  q:putPeriodic(t.Name, p)
end

function calls.tick(ticks)
  for _, t in ipairs(ticks) do tx.tick(t) end
end
