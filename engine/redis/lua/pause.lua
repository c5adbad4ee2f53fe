-- pauseEnd returns the end of a core.TimedPause that is in force, or nil.
function tx.pauseEnd(p)
  if tx.now < p.Until and p.At <= tx.now + min(p.Until - p.At, MAX_STEP_BACK) then return p.Until end
end

-- extendedPause returns a pause that lasts for at least length microseconds.
function tx.extendedPause(p, length)
  local ends = tx.after(length)
  return ends > (tx.pauseEnd(p) or 0) and {At = tx.now, Until = ends} or p
end

function Queue:paused()
  return self.Paused or tx.pauseEnd(self.Pause) ~= nil
end

function tx.pause(name, o)
  local q = tx.writable(name)
  if o.Group ~= '' then
    q:pauseGroup(o.Group, o.For)
  elseif o.For == 0 then
    q.Paused, q.Pause = true, NO_PAUSE
  elseif not q.Paused then
    q.Pause, q.Extended = tx.extendedPause(q.Pause, o.For), true
  end
end

function Queue:pauseGroup(name, length)
  local g = self:group(name)
  if length == 0 then
    g = with(g, {Paused = true, Pause = NO_PAUSE})
  elseif not g.Paused then
    g = with(g, {Pause = tx.extendedPause(g.Pause, length)})
  end
  self:putGroup(name, g)
end

function calls.resume(name, o)
  local q = tx.writable(name)
  if o.Group ~= '' then return q:putGroup(o.Group, with(q:group(o.Group), {Paused = false, Pause = NO_PAUSE})) end
  q.Paused, q.Pause = false, NO_PAUSE
end
