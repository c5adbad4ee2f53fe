-- The parts of core/clock.go that a plain claim needs are in schedule.lua.

function calls.acceptClock()
  if tx.header.Created > max(1, tx.now) then assign(tx.header, 'Created', max(1, tx.now)) end
end

-- resolveDelay returns the queue, slot and message for an entry of the delay or
-- notafter index.
function tx.resolveDelay(e)
  local q = tx.queue(string.match(e.key, ' (.*) ') or mismatch(e))
  return q, q:resolve(e)
end

function calls.correct(ticks)
  for _, e in ipairs(tx.misdated('delay ', MAX_PROMOTE)) do
    local q, s, old = tx.resolveDelay(e)
    q:awaitRemoval()
    local m = with(old, {DelayedAt = tx.now, NotBefore = tx.now + old.NotBefore - old.DelayedAt})
    q:putSlot(e.id, s, replace(s, old, m))
  end
  calls.tick(ticks)
end
