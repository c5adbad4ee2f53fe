-- pauseEnd returns the end of a core.TimedPause that is in force, or nil.
function tx.pauseEnd(p)
  if tx.now < p.Until and p.At <= tx.now + min(p.Until - p.At, MAX_STEP_BACK) then return p.Until end
end

-- extendedPause returns a pause that lasts for at least length microseconds.
function tx.extendedPause(p, length)
  local ends = tx.after(length)
  return ends > (tx.pauseEnd(p) or 0) and {At = tx.now, Until = ends} or p
end

local LONGEST_PLAUSIBLE_PAUSE = 25 * 60 * 60 * 1000
local SAME_REFUSAL = 60000

function tx.tooLong(p)
  return p.Until - p.At > LONGEST_PLAUSIBLE_PAUSE
end

function tx.endless(g)
  return g.Paused or tx.tooLong(g.Pause)
end

-- continued returns a core.PauseSeries after the pause old was replaced with p.
local function continued(s, old, p)
  local timed, ended = p.Until ~= 0 and not tx.tooLong(p), not tx.pauseEnd(old)
  if s.Since == 0 or s.Since > tx.now or ended and not timed then return {Since = max(1, tx.now), RenewedUntil = 0} end
  if timed and p ~= old and (ended or tx.now - s.Since >= min(SAME_REFUSAL, math.floor((p.Until - p.At) / 2))) then
    return {Since = s.Since, RenewedUntil = p.Until}
  end
  return s
end

function Queue:endPauseSeries(group)
  if not tx.tooLong(self.Pause) then self.Pauses = NO_PAUSES end
  local g = group and self:group(group)
  if g and g.Pauses.Since ~= 0 and not tx.endless(g) then self:writeGroup(group, with(g, {Pauses = NO_PAUSES})) end
end

function Queue:paused()
  return self.Paused or tx.pauseEnd(self.Pause) ~= nil
end

function tx.pause(name, o)
  local q = tx.writable(name)
  if o.Group ~= '' then
    q:pauseGroup(o.Group, o.For)
  elseif o.For == 0 then
    q.Paused, q.Pause, q.Pauses = true, NO_PAUSE, NO_PAUSES
  elseif not q.Paused then
    local old = q.Pause
    q.Pause, q.Extended = tx.extendedPause(old, o.For), true
    q.Pauses = continued(q.Pauses, old, q.Pause)
  end
end

function Queue:pauseGroup(name, length)
  local g = self:group(name)
  if not g.Paused then
    local pause = length == 0 and NO_PAUSE or tx.extendedPause(g.Pause, length)
    g = with(g, {Paused = length == 0, Pause = pause, Pauses = continued(g.Pauses, g.Pause, pause)})
  end
  self:putGroup(name, g)
end

function calls.resume(name, o)
  local q = tx.writable(name)
  if o.Group ~= '' then
    return q:putGroup(o.Group, with(q:group(o.Group), {Paused = false, Pause = NO_PAUSE, Pauses = NO_PAUSES}))
  end
  q.Paused, q.Pause, q.Pauses = false, NO_PAUSE, NO_PAUSES
end
