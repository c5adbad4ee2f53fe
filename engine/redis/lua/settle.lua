function tx.checkReceipt(r, s)
  local m = s.Claimed
  if r.Store ~= tx.header.ID then
    refuse('otherStore', r, tx.header.ID)
  elseif not s.front then
    refuse('gone', r, 'already completed, failed or removed')
  elseif s.Pending and s.Pending.Generation == r.Generation then
    refuse('stale', r, s.Pending.Attempts, 'not claimed')
  elseif not m or m.Generation ~= r.Generation then
    refuse('gone', r, 'already completed, failed or removed; another message now has this ID')
  elseif m.Attempts ~= r.Attempt then
    refuse('stale', r, m.Attempts, 'claimed again')
  elseif not m.Lease then
    refuse('stale', r, m.Attempts, tx.returnReason(m))
  elseif m.Lease.Nonce ~= r.Nonce then -- a failover undid the claim of r
    refuse('stale', r, m.Attempts, 'claimed again')
  end
end

-- claimed returns the queue and the slot whose current claim r proves. Every
-- transition that takes a receipt starts here.
function tx.claimed(r)
  local q = tx.writable(r.Queue)
  local s = q:slot(r.ID)
  tx.checkReceipt(r, s)
  return q, s
end

-- finish removes the generation m from its slot and increments counter. n is a
-- new Note that says how it ended.
function Queue:finish(id, s, m, counter, n)
  self:count(counter)
  self:putSlot(id, s, replace(s, m, nil))
  if self.Extended or counter == 'Failed' then self:ended(id, m, n) else tx.removeContents(m) end
end

function tx.ack(r, result)
  local q, s = tx.claimed(r)
  local m, n = s.Claimed, nil
  if q.Extended then
    local notes = 'note ' .. q.name
    q:prefetchWith(m.Meta or NONE, {notes .. ' last:' .. r.ID, notes .. ' history:' .. m.Generation, nil, nil})
    q:endPauseSeries(m.Meta and m.Meta.Group)
    n = {State = 'completed', Result = result, ID = nil, Generation = nil, EndedAt = nil}
  end
  q:finish(r.ID, s, m, 'Completed', n)
  tx.acked = r.Generation
end

-- unreaped returns a copy of m as it was before a reap.
local function unreaped(m)
  m = copyMessage(m)
  if m.Returned == 'reaped' then m.Expiries, m.Returned = m.Expiries - 1, '' end
  return m
end

function tx.release(r, o)
  local q, s = tx.claimed(r)
  if q:finishIfCancelled(r.ID, s, o.Error) then return {Cancelled = true} end
  q:recordAttempt(r.ID, s.Claimed, o.Unhandled and 'unhandled' or o.Delay > 0 and 'snoozed' or 'released', o.Error)
  local m = unreaped(s.Claimed)
  m.Returned, m.Lease, m.Uncounted = o.Unhandled and 'unhandled' or 'released', nil, m.Uncounted + 1
  if o.Snooze then q:countSnooze(m, s) end
  if o.Sleep then m.Returned = 'slept' end
  tx.trackUnhandled(m)
  tx.setDelay(m, o.Delay)
  q:count('Released')
  q:putSlot(r.ID, s, newSlot(s.Pending, m))
  return q:endIfLate(r.ID, {})
end

function tx.retry(r, o)
  local q, s = tx.claimed(r)
  local m, out = unreaped(s.Claimed), {Queue = r.Queue, ID = r.ID, Attempt = r.Attempt}
  out.Cancelled = q:finishIfCancelled(r.ID, s, o.Error)
  if out.Cancelled then return out end
  if o.Error ~= '' then m.LastError = o.Error end
  out.Failures = recentFailures(m)
  if tx.tooMany(failures(m), failures(m) - out.Failures, o.MaxFailures) then
    if out.Failures < o.MaxFailures then m.LastError = tx.totalFailuresError(failures(m), m.LastError) end
    q:recordAttempt(r.ID, s.Claimed, 'failed', o.Error)
    out.FailedName = q:giveUp(r.ID, s, m)
    return out
  end
  q:recordAttempt(r.ID, s.Claimed, 'retried', o.Error)
  m.Returned, m.Lease = 'retried', nil
  tx.trackUnhandled(m)
  tx.setDelay(m, out.Failures == 1 and o.FirstDelay > 0 and o.FirstDelay or o.Delay)
  q:count('Retried')
  q:putSlot(r.ID, s, newSlot(s.Pending, m))
  out.NotBefore = m.NotBefore
  return q:endIfLate(r.ID, out)
end

function tx.extend(r, length, progress)
  local q, s = tx.claimed(r)
  if not leased(s.Claimed) and q:keyLeased(s.Claimed.Key) then
    refuse('stale', r, r.Attempt, 'reaped, and another message with the same key is processing')
  elseif not leased(s.Claimed) and tx.freeSlots(q.Settings, q.Counts.processing) == 0 then
    refuse('stale', r, r.Attempt, 'reaped, and the queue is at its concurrency limit')
  elseif not leased(s.Claimed) and tx.freeSlots(q:groupLimit(), q:group(s.Claimed.Meta and s.Claimed.Meta.Group or '').Processing) == 0 then
    refuse('stale', r, r.Attempt, 'reaped, and its group is at its concurrency limit')
  end
  local m = unreaped(s.Claimed)
  local old = m.Lease
  m.Lease = renewed(old, length, progress)
  if m.Lease.Progress ~= old.Progress or advancedAt(old) > tx.now + CLOCK_TOLERANCE then m.Lease = advanced(m.Lease) end
  q:putSlot(r.ID, s, newSlot(s.Pending, m))
  return {Deadline = m.Lease.Deadline, Cancelling = m.Meta and m.Meta.Cancelled}
end
