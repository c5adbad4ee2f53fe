local MAX_PERIODIC = 1000
local MAX_TICKS = 256

function Queue:periodic(name)
  return get(plainRecord, 'periodic ' .. self.name .. ' ' .. name) or NONE
end

function Queue:putPeriodic(name, p)
  self.Counts.periodic = self.Counts.periodic + (p.Next and 1 or 0) - (self:periodic(name).Next and 1 or 0)
  self:putNamed('periodic', name, p, 'tick ', 'Next')
  tx.announce('+', self.name)
end

function calls.setPeriodic(queue, name, p)
  local q = tx.writable(queue)
  local old = q:periodic(name)
  if old == NONE and q.Counts.periodic >= MAX_PERIODIC then refuse('tooManyPeriodic', queue) end
  if equal(old.Timing, p.Timing) then p.Next = old.Next end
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
  for i, e in ipairs(q:index('periodic'):entries('', LAST, MAX_PERIODIC)) do
    list[i] = {Queue = queue, Name = e.key, Record = q:periodic(e.key)}
    if list[i].Record == NONE then mismatch(e) end
  end
  return list
end

function tx.resolvePeriodic(e)
  local q = queueOf(e)
  local p = q:periodic(e.id)
  if timeKey(p.Next, q.name, e.id) ~= e.member then mismatch(e) end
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
  local due = {}
  for i, e in ipairs(tx.dueEntries('tick ', MAX_TICKS)) do due[i] = tx.resolvePeriodic(e) end
  return {Now = tx.now, Next = tx.nextTick() or 0, Sweep = tx.dueEntries('expiry ', 1)[1] ~= nil, Periodic = due}
end

function tx.tick(t)
  local q = tx.writable(t.Queue)
  local p = q:periodic(t.Name)
  if p.Next ~= t.Due or not equal(p.Timing, t.Timing) then return end
  if t.ID ~= '' then
    local m = with(p.Meta or NONE, {ID = p.ID ~= '' and p.ID or t.ID, Key = p.Key, Payload = p.Payload, IfExists = 'keep'})
    m.Retention = m.Retention and m.Retention * 1000
    tx.enqueue(t.Queue, m)
  end
  q:putPeriodic(t.Name, with(p, {Next = t.Next}))
end

function calls.tick(ticks)
  for _, t in ipairs(ticks) do tx.tick(t) end
end
