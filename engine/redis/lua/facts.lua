local SAMPLE_SIZE = 100

local function timeOf(e)
  return tonumber(string.match(e.key, '^%l(%d+) ') or mismatch(e))
end

function calls.storeFacts()
  local out, seen = {Now = tx.now, Created = tx.header.Created, Ahead = 0, Ticks = {}}, {}
  for _, prefix in ipairs({'delay ', 'plan '}) do
    local e = index(prefix):first(number(tx.now + CLOCK_TOLERANCE + 1), LAST)
    if e then out.Ahead = max(out.Ahead, timeOf(e)) end
  end
  for _, e in ipairs(tx.dueEntries('tick ', MAX_CLAIM)) do
    local name = string.match(e.key, ' (.*)') or mismatch(e)
    if not seen[name] then
      seen[name] = true
      out.Ticks[#out.Ticks + 1] = {Queue = name, Name = e.id, Due = timeOf(e)}
    end
  end
  return out
end

function Queue:addLeaseFacts(out)
  local leases = self:index('lease')
  local first = leases:first('', number(tx.now + 1))
  out.OverdueSince = first and timeOf(first)
  if tx.now < tx.header.Created then return end
  for _, margin in ipairs({MAX_STEP_BACK, CLOCK_TOLERANCE}) do
    for _, e in ipairs(leases:entries(number(tx.now + margin), NEVER, SAMPLE_SIZE)) do
      local _, m = self:resolve(e)
      if m.Lease.RenewedAt > tx.now + margin then
        out.LeaseAhead, out.LeasedAt = e.id, m.Lease.RenewedAt
        return
      end
    end
  end
end

function Queue:addUnhandledFacts(out)
  local x, seen = self:index('unhandled'), {}
  out.Unhandled, out.Kinds = x:count(LAST), {}
  for _, e in ipairs(x:entries('', LAST, min(out.Unhandled, SAMPLE_SIZE))) do
    local _, m = self:resolve(e)
    local kind, since = meta(m).Kind or '', meta(m).UnhandledSince or 0
    if since > 0 then out.UnhandledSince = min(out.UnhandledSince or since, since) end
    if not seen[kind] then
      seen[kind] = true
      out.Kinds[#out.Kinds + 1] = kind
    end
  end
end

function Queue:facts()
  local n = self.Counts
  local out = {Name = self.name, WaitingSince = self.WaitingSince, Bytes = n.bytes, FailedBytes = n.failedBytes}
  out.RetainedBytes = n.retainedBytes
  if n.ready == n.held then
    local m, due = self:nextDue(), self:nextHoldEnd()
    if m then due = min(due or m.NotBefore, m.NotBefore) end
    if due and (out.WaitingSince < due or out.WaitingSince > tx.now) then out.WaitingSince = due end
  end
  if self.Pause.Until <= tx.now then out.WaitingSince = max(out.WaitingSince, self.Pause.Until) end
  local _, refill = tx.allowance(self.Settings, 0, self.Window, self.WaitingSince)
  if refill and refill <= tx.now then out.WaitingSince = max(out.WaitingSince, refill) end
  tx.promoted = 0
  out.Status = self:status()
  self:refreshGroups(0)
  out.GroupsHeld = n.held > 0 and out.Status.Ready == n.held
  out.HasPauses = out.Status.Ready > 0 and (n.grouped > 0 or tx.tooLong(self.Pause) or self.Pauses.RenewedUntil ~= 0)
  out.HasHolders = out.Status.Processing > 0 and out.Status.Blocked + n.held > 0
  out.RateLimited = select(2, self:allowance()) ~= nil
  if out.Status.Processing > 0 then self:addLeaseFacts(out) end
  if out.Status.Pending > 0 then self:addUnhandledFacts(out) end
  if out.Status.Failed > 0 then out.Damaged = n.damaged end -- otherwise the queue's deletion may hide them
  return out
end

function calls.queueFacts(names)
  local out = {}
  for i, name in ipairs(names) do out[i] = tx.queue(name):facts() end
  return out
end
