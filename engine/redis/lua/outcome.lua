local WAIT_RETENTION = 60000
local EXPIRED_RETENTION = 3600000

local function announced(m)
  return (meta(m).Awaited or meta(m).Retention) and true or false
end

-- ended is the part of finish that a queue needs once it is Extended.
function Queue:ended(id, m, n)
  n.ID, n.Generation, n.EndedAt = id, m.Generation, tx.now
  local kept = self:recordOutcome(m, n)
  if kept and (n.State == 'completed' or n.State == 'cancelled' and leased(m)) then self:recordAttempt(id, m, n.State, '') end
  if not kept and n.State ~= 'failed' then self:discard(m) end
  if not m.Meta then return end
  if announced(m) then tx.announce('ended ' .. m.Generation, '') end
  if n.State == 'completed' then
    self:startUniqueWindow(id, m)
  elseif n.State ~= 'failed' or not tx.keepsUniqueIfFailed(m.Meta) or self:olderWithUnique(id, m) then
    self:releaseUnique(id, m)
  end
  if m.Meta.Children and n.State ~= 'failed' then self:dropChildren(m, kept, n.Error == 'cancelled') end
  if m.Meta.Parent then self:childEnded(m, n) end
end

function Queue:recordOutcome(m, n)
  local name = 'last:' .. n.ID
  local earlier = self:note(name)
  if earlier then self:putNote('past:' .. earlier.Generation, earlier) else self:dropNote(name) end
  n = n.State == 'failed' and with(n, {Error = false, Seq = m.Seq}) or self:retained(m, n)
  self:putNote(name, n)
  return n.Message ~= nil
end

-- retained returns a copy of n with its expiry time, or NONE if that has passed.
function Queue:retained(m, n)
  local x = meta(m)
  local retention = max(x.Retention or self.Settings.Retention or 0, x.Awaited and WAIT_RETENTION or 0)
  if n.State == 'expired' then retention = max(retention, EXPIRED_RETENTION) end
  if retention == 0 or n.EndedAt + retention <= tx.now or self.Removal == 'queue' then return NONE end
  local kept = n.State ~= 'failed' and tx.keep(m, n.State) or nil
  return with(n, {Expires = n.EndedAt + retention, Seq = m.Seq, Message = kept, ID = n.ID, State = n.State})
end

-- outcomeNote returns an outcome and its name, or NONE.
function Queue:outcomeNote(id, generation)
  for _, name in ipairs({'last:' .. id, 'past:' .. generation}) do
    local n = self:note(name)
    if n and n.ID == id and (generation == '' or n.Generation == generation) then return n, name end
  end
  return NONE
end

-- failedOf returns the failed record that an outcome points to, and its key.
function tx.failedOf(n)
  local key = failedKey(n.Namespace or '', n.FailedName or '')
  local f = get(failedRecord, key)
  if not f or f.Message.Generation ~= n.Generation then refuse('inconsistent', 'an outcome does not match', key) end
  return f, key
end

local function outcomeOf(n, ref)
  return {
    Ref = {Queue = ref.Queue, ID = ref.ID, Generation = n.Generation or ref.Generation},
    State = n.State or 'unknown', Result = n.Result, Progress = n.Progress, Error = n.Error,
    FailedName = n.FailedName, Namespace = n.Namespace, EndedAt = n.EndedAt,
  }
end

function tx.outcome(ref)
  local q, n = tx.queue(ref.Queue), nil
  local m, hidden = selected(q:visibleSlot(ref.ID), ref.Generation)[1], selected(q:slot(ref.ID), ref.Generation)[1]
  if q.Removal == 'queue' then
    n = NONE
  elseif m then
    n = {Generation = m.Generation, State = tx.stateOf(m), Progress = leased(m) and m.Lease.Progress}
  elseif hidden then
    n = q:retained(hidden, {Generation = hidden.Generation, State = 'cancelled', Error = 'cleared', EndedAt = tx.now})
  else
    n = q:outcomeNote(ref.ID, ref.Generation)
    if n.FailedName then n = with(n, {Error = tx.failedOf(n).Message.LastError}) end
  end
  return outcomeOf(n, ref)
end

function calls.outcome(ref)
  tx.queue(ref.Queue):catchUp(0)
  return tx.outcome(ref)
end

-- watchOutcome returns an outcome, and what its waiter needs to know about when to
-- check again. Any message that expires may be a descendant of a parent.
function calls.watchOutcome(ref)
  local out = {Outcome = calls.outcome(ref), Now = tx.now}
  local m = selected(tx.queue(ref.Queue):slot(ref.ID), ref.Generation)[1]
  if not m then return out end
  out.Announced = announced(m)
  if tx.waiting(m) then
    out.Expiry = tx.nextExpiry()
  elseif tx.expiring(m) or not tx.late(m) then
    out.Expiry = meta(m).NotAfter
  end
  return out
end

function calls.await(ref)
  local q = tx.queue(ref.Queue)
  local s, m = q:slot(ref.ID), selected(q:visibleSlot(ref.ID), ref.Generation)[1]
  if m and not meta(m).Awaited and (meta(m).Retention or 0) < WAIT_RETENTION then
    q:writeSlot(ref.ID, s, replace(s, m, edited(m, {Awaited = true})))
  end
  if m then
    tx.expireSome()
    ref = with(ref, {Generation = m.Generation})
  end
  return tx.outcome(ref)
end
