local MAX_PROMOTE = 256
local MAX_MILLIS = 253402300799999

-- after returns the time at which a delay in microseconds ends, or 0 for none.
function tx.after(delay)
  if delay <= 0 then return 0 end
  return min(tx.now + math.ceil((tx.micros + delay) / 1000), MAX_MILLIS)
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
