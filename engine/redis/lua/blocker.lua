function Queue:blockedBy(reason, e)
  if not e then refuse('inconsistent', 'missing index entry for the blocker of a message in', self.name) end
  local _, m = self:resolve(e)
  return {Reason = reason, Message = {Queue = self.name, ID = e.id, Generation = m.Generation}}
end

function Queue:firstLiveChild(parent)
  for i = 0, parent.Meta.Children - 1 do
    local n = self:storedNote(childName(parent.Generation, i))
    if not n.State then return {Queue = n.Queue, ID = n.ID, Generation = n.Generation} end
  end
end

function Queue:claimBlocker(m)
  local allowed, refill = self:allowance()
  if self:paused() then return {Reason = 'paused', Until = tx.pauseEnd(self.Pause)} end
  if refill then return {Reason = 'rate', Until = refill} end
  if allowed == 0 then return self:blockedBy('concurrency', self:index('processing'):first('', LAST)) end
  local name = meta(m).Group or ''
  local group = self:groupStatus(name, self:group(name))
  if group.Paused then return {Reason = 'group_paused', Until = group.PausedUntil} end
  if group.LimitedUntil then return {Reason = 'group_rate', Until = group.LimitedUntil} end
  if group.Limited then return {Reason = 'group_concurrency'} end
  local first = self:candidates(1)[1]
  if first then
    local _, other = self:resolve(first)
    if (meta(other).Priority or 0) > (meta(m).Priority or 0) then return self:blockedBy('priority', first) end
  end
  return {Reason = 'workers'}
end

-- blocker returns the queue.Blocker of the message m of s, or nil if it is leased.
function Queue:blocker(id, s, m)
  if leased(m) then
    return nil
  elseif tx.late(m) then
    return {Reason = 'expired'}
  elseif m ~= s.front then
    return {Reason = 'generation', Message = {Queue = self.name, ID = id, Generation = s.front.Generation}}
  elseif tx.waiting(m) then
    return {Reason = 'children', Message = self:firstLiveChild(m)}
  elseif tx.stateOf(m) == 'scheduled' then
    local reasons = {[''] = 'schedule', unhandled = 'unhandled_kind'}
    return {Reason = reasons[m.Returned] or 'backoff', Until = m.NotBefore}
  elseif m.State == 'blocked' then
    return self:blockedBy('key', self:keyIndex(m.Key):first('', RANK_ABSENT))
  end
  return self:claimBlocker(m)
end
