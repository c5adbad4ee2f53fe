function tx.cancel(ref)
  local q = tx.writable(ref.Queue)
  local failed = q:cancelFailedParent(ref.ID, ref.Generation)
  local live, running = q:cancel(ref.ID, ref.Generation)
  if not failed and not live then refuse('notLive', ref.Queue, ref.ID) end
  return running
end

function Queue:cancelFailedParent(id, generation)
  local m, failure = self:findFailed(id, generation)
  if not m or not meta(m).Children then return false end
  local n = {State = 'cancelled', Error = 'cancelled', EndedAt = tx.now}
  self:endFailed(failure.Namespace or '', failure.FailedName, tx.failedOf(failure), n)
  return true
end

function Queue:cancel(id, generation)
  local found, running = false, false
  for _, each in ipairs(selected(self:slot(id), generation)) do
    local s = self:slot(id) -- ending the other generation has changed it
    for _, m in ipairs(selected(s, each.Generation)) do
      found, running = true, leased(m)
      if m.Lease then tx.announce('interrupted ' .. self.name, m.Generation) end
      if not running then
        self:finish(id, s, m, 'Cancelled', {State = 'cancelled', Error = 'cancelled'})
      elseif not meta(m).Cancelled then
        self:writeSlot(id, s, replace(s, m, edited(m, {Cancelled = true})))
        self:releaseUnique(id, m)
      end
    end
  end
  return found, running
end

function Queue:finishIfCancelled(id, s, cause)
  local m = s.front
  if not meta(m).Cancelled then return false end
  self:finish(id, s, m, 'Cancelled', {State = 'cancelled', Error = 'cancelled'})
  if cause ~= '' and self:findRetained(id, m.Generation) then self:recordAttempt(id, m, 'cancelled', cause) end
  return true
end

function calls.interrupted(receipts)
  local out = {}
  for _, r in ipairs(receipts) do
    local s = tx.queue(r.Queue):visibleSlot(r.ID)
    if catchAbort(tx.checkReceipt, r, s) or meta(s.Claimed).Cancelled then out[#out + 1] = r end
  end
  return out
end

function tx.runNow(ref)
  local q = tx.writable(ref.Queue)
  local old = q:slot(ref.ID)
  local s, list = old, selected(old, ref.Generation)
  if not list[1] then refuse('notLive', ref.Queue, ref.ID) end
  for _, m in ipairs(list) do
    if m.NotBefore > tx.now then s = replace(s, m, with(m, {NotBefore = tx.now, DelayedAt = tx.now})) end
  end
  if s ~= old then q:putSlot(ref.ID, old, s) end
end
