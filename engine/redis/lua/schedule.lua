local MAX_PROMOTE = 256
local MAX_STEP_BACK = 3 * 3600 * 1000
local MAX_MILLIS = 253402300799999

-- after returns the time at which a delay in microseconds ends, or 0 for none.
function tx.after(delay)
  if delay <= 0 then return 0 end
  return min(tx.now + math.ceil((tx.micros + delay) / 1000), MAX_MILLIS)
end

-- setDelay makes m, which must be a copy, due after a delay in microseconds.
function tx.setDelay(m, delay)
  m.NotBefore, m.DelayedAt = tx.after(delay), delay > 0 and tx.now or 0
end

function tx.tooFarAhead(at)
  return at > tx.now + MAX_STEP_BACK and tx.now >= tx.header.Created
end

-- misdated returns the first entries of the delay or plan index that must be
-- computed again.
function tx.misdated(prefix, limit)
  if tx.now < tx.header.Created then return NONE end
  return index(prefix):entries(number(tx.now + MAX_STEP_BACK + 1), LAST, limit)
end

function Queue:needsCorrection()
  local n = self.Counts
  return n.scheduled > 0 and tx.misdated('delay ', 1)[1] or n.periodic > 0 and tx.misdated('plan ', 1)[1]
end

-- stateOf returns the state that reads report for m.
function tx.stateOf(m)
  return m.State == 'scheduled' and m.NotBefore <= tx.now and 'ready' or m.State
end

-- catchUp promotes every due message if there are few, and otherwise the first
-- need of them. It returns the number of due messages that are left.
function Queue:catchUp(need)
  if self.Counts.scheduled == 0 then return 0 end
  local x = self:index('due')
  local due = x:count(number(tx.now + 1))
  if tx.promoted + due <= MAX_PROMOTE or due < need then need = due end
  if need == 0 then return due end
  for _, e in ipairs(x:entries('', LAST, need)) do
    local s = self:resolve(e)
    self:putSlot(e.id, s, s)
  end
  tx.promoted = tx.promoted + need
  return due - need
end

function Queue:catchUpFor(n)
  return self:catchUp(self.Counts.grouped > 0 and max(n, MAX_PROMOTE - tx.promoted) or n)
end

-- promoteBefore promotes the oldest due message of m's key that was enqueued
-- before m. It returns whether there was one, and false if it gave up.
function Queue:promoteBefore(m)
  local x, from = self:keyIndex(m.Key), RANK_ABSENT
  for _ = 1, MAX_PROMOTE do
    local e = x:first(from, RANK_ABSENT .. number(m.Seq))
    if not e then return false, true end
    local s, older = self:resolve(e)
    if tx.stateOf(older) == 'ready' then
      self:putSlot(e.id, s, s)
      return true, true
    end
    from = after(e.key)
  end
  return false, false
end

-- nextDue returns the scheduled message with the earliest time, or nil.
function Queue:nextDue()
  local e = self.Counts.scheduled > 0 and self:index('due'):first('', LAST)
  return e and select(2, self:resolve(e)) or nil
end

local function dueAfter(m, other)
  local at = max(m.EnqueuedAt, m.NotBefore)
  return at > other.NotBefore or at == other.NotBefore and m.Seq > other.Seq
end
