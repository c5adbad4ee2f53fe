local MAX_EXPIRE = 256
local MAX_LATENESS = 30 * 24 * 3600 * 1000

-- expiring reports whether m is in the notafter index.
function tx.expiring(m)
  return meta(m).NotAfter and m.State ~= 'processing' and m.State ~= 'failed'
end

function tx.late(m)
  return meta(m).NotAfter and m.Meta.NotAfter <= tx.now
end

function tx.withoutNotAfter(m)
  if not meta(m).NotAfter then return m end
  m = edited(m, {})
  m.Meta.NotAfter, m.Meta.BootID, m.Meta.BootNotAfter = nil, nil, nil
  return m
end

-- endLate ends m as expired or, if the clock is in doubt, fails it and returns
-- the failed name. A script has no boot clock.
function Queue:endLate(id, s, m)
  local lastError = m.LastError ~= '' and '; last error: ' .. m.LastError or ''
  if tx.now - max(m.Meta.NotAfter, m.EnqueuedAt) > MAX_LATENESS then
    return self:giveUp(id, s, with(m, {LastError = cutError('expired, but the clock may be wrong' .. lastError)}))
  end
  self:finish(id, s, m, 'Expired', {State = 'expired', Error = cutError('expired' .. lastError)})
end

-- endIfLate ends a message that its worker has just returned, if it is late, and
-- returns out.
function Queue:endIfLate(id, out)
  local s = self:slot(id)
  if tx.late(s.Claimed) then
    out.FailedName, out.NotBefore = self:endLate(id, s, s.Claimed), nil
    out.Expired = not out.FailedName
  end
  return out
end

function tx.expireSome()
  local limit = work + STEP_WORK
  for _ = 1, MAX_EXPIRE do
    local e = tx.dueEntries('notafter ', 1)[1]
    if not e then return false end
    local q, s, m = tx.resolveDelay(e)
    q:awaitRemoval()
    q:endLate(e.id, s, m)
    if work > limit then break end -- each may fail a chain of parents
  end
  return true
end

function Queue:expireFirst()
  if self.Counts.expiring > 0 and not tx.lateChecked then
    tx.lateChecked = true
    tx.moreLate = tx.expireSome()
  end
end

function Queue:firstLate(id)
  for _, m in ipairs(messages(self:slot(id))) do
    if tx.expiring(m) and tx.late(m) then return m end
  end
end

function Queue:expireBefore(message)
  self:expireFirst()
  if self.Counts.expiring == 0 then return end
  local owner = self:uniqueOwner(message.Unique)
  for _, id in ipairs(owner and {owner.ID, message.ID} or {message.ID}) do
    while self:firstLate(id) do self:endLate(id, self:slot(id), self:firstLate(id)) end
  end
end

function tx.expireBeforeFlow(f)
  tx.writable(f.Queue):expireBefore(f.Message)
  for _, child in ipairs(f.Children) do tx.expireBeforeFlow(child) end
end

function tx.nextExpiry()
  local e = index('notafter '):first('', LAST)
  return e and select(3, tx.resolveDelay(e)).Meta.NotAfter
end
