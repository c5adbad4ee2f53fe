local MAX_DAMAGED = 1000

-- claim returns a queue.Claimed, and whether it stopped at a work limit.
function tx.claim(name, o)
  local q, out = tx.writable(name), {Deliveries = {nil}, Damaged = {}}
  local want = min(o.Max, MAX_CLAIM - tx.delivered)
  if not tx.ticked and q:needsCorrection() then refuse('tickPending') end
  if q.Extended then
    q:awaitTick()
    q:expireFirst()
    want = q:paused() and 0 or min(want, (q:allowance()))
  end
  if q.Paused or want <= 0 then return out, false end
  local n = q.Counts
  local mark, touched, groups = undoTop, q.touched, q.Groups
  local ready, scheduled, blocked, held = n.ready, n.scheduled, n.blocked, n.held

  local more = q:catchUpFor(want) > 0
  local horizon = more and q:nextDue()
  local refreshed = q.Extended and q:refreshGroups(want)
  local size, batch, candidates, i = 0, want, NONE, 1
  while #out.Deliveries < want do
    if not candidates[i] then
      candidates, i = q:candidates(min(batch, want - #out.Deliveries)), 1
      if not candidates[1] then break end
      batch = min(2 * batch, want)
    end
    local s, m = q:resolve(candidates[i])
    if m.Meta and q:finishIfCancelled(candidates[i].id, s, '') then return out, true end
    if m.Meta and tx.late(m) then
      q:endLate(candidates[i].id, s, m)
      return out, true
    end
    local promoted, ok, prioritized = false, true, m.Meta and m.Meta.Priority
    if more and dueAfter(m, horizon) then
      if n.grouped == 0 and not prioritized then break end
      promoted, ok = q:promoteBefore(m) -- turns and priority keep only the order within a key
    end
    if promoted then
      candidates, batch = {}, 1
    elseif not ok or not tx.fits(m) or size > 0 and o.MaxBytes > 0 and size + tx.contentBytes(m) > o.MaxBytes then
      break
    elseif q:deliver(candidates[i].id, s, o, out) then
      i, size = i + 1, size + tx.contentBytes(m)
    elseif #out.Damaged >= MAX_DAMAGED and #out.Deliveries + #out.Damaged >= want then
      return out, true
    else
      candidates, batch = {}, 1 -- failing it may have unblocked an older message
    end
  end

  if #out.Deliveries + #out.Damaged > 0 then return out, more end
  if more then
    q:catchUp(MAX_PROMOTE) -- those promoted so far were all blocked
  elseif refreshed or q.Extended and q.foundHeld > 0 then
    more = true
  else
    tx.rollback(mark) -- an empty claim commits nothing
    q.touched, q.Groups = touched, groups
    n.ready, n.scheduled, n.blocked, n.held = ready, scheduled, blocked, held
  end
  return out, more
end

function calls.claim(name, o)
  local out, more = tx.claim(name, o)
  return {Claimed = out, More = more or tx.moreLate}
end

-- load claims one message whatever its schedule and position.
function tx.load(name, id, o)
  local q, out = tx.writable(name), {Deliveries = {}, Damaged = {}}
  local s = q:slot(id)
  local m = s.front or refuse('notFound', name, id)
  if m.Meta and m.Meta.Cancelled then
    refuse('notFound', name, id)
  elseif tx.late(m) and not leased(m) then
    refuse('tooLate', name, id, m.Meta.NotAfter)
  elseif tx.waiting(m) then
    refuse('childrenLive', name, id, m.Meta.LiveChildren)
  elseif leased(m) then
    local l = m.Lease
    if not expired(l) and (l.Deadline ~= 0 or l.Held) then
      refuse('messageLeased', name, id, m.Attempts, {Deadline = l.Deadline, Label = l.Label})
    end
    if tx.late(m) then refuse('tooLate', name, id, m.Meta.NotAfter) end
    q:recordReap(id, m, expired(l) and 'deadline' or 'operator')
  elseif q:keyLeased(m.Key) then
    refuse('keyBusy', name, id, m.Key)
  end
  if not tx.fits(m) then refuse('tooMuchWork') end
  q:deliver(id, s, o, out)
  return out
end

-- deliver leases the front message of s and adds it to out. If its payload or
-- checkpoint is damaged, it fails the message instead and returns false.
function Queue:deliver(id, s, o, out)
  local m = copyMessage(s.front)
  if m.Lease then tx.announce('interrupted ' .. self.name, m.Generation) end
  local payload, checkpoint, part, damage = tx.contents(m)
  if damage then
    m.LastError = 'damaged ' .. part .. ': ' .. damage
    out.Damaged[#out.Damaged + 1] = {Queue = self.name, ID = id, FailedName = self:failDamaged(id, s, m), Reason = damage}
    return false
  end
  if leased(m) then -- a takeover is a reap and a claim in one
    m.Expiries = m.Expiries + 1
    self:count('Reaped')
  end
  local failed = recentFailures(m)
  m.Attempts = increment(m.Attempts, 'the attempt number')
  m.State, m.NotBefore, m.DelayedAt, m.Returned, m.Lease = 'processing', 0, 0, '', tx.newLease(o)
  self:count('Claimed')
  if self.Settings.Rate then self.Window = tx.countedWindow(self.Settings, self.Window) end
  if self.Extended and not tx.pauseEnd(self.Pause) then self.Pause = NO_PAUSE end
  self:putClaimed(id, s, m)

  local d = {
    Receipt = tx.receipt(self.name, id, m), Payload = payload,
    Fence = m.Lease.Fence, Deadline = m.Lease.Deadline, EnqueuedAt = m.EnqueuedAt,
  }
  -- The reply is stored too, so leave out what is usually empty.
  if m.Key ~= '' then d.Key = m.Key end
  if m.Meta then d.Group, d.NotAfter = m.Meta.Group, m.Meta.NotAfter end
  if m.Meta then d.Kind, d.Headers, d.Children = m.Meta.Kind, m.Meta.Headers, m.Meta.Children end
  if m.Meta then d.EarlierFailures, d.Snoozes = m.Meta.EarlierFailures, m.Meta.Snoozes end
  if checkpoint then d.Checkpoint, d.UncountedExpiries = checkpoint, m.Meta.UncountedExpiries end
  if m.Attempts > 1 or m.LastError ~= '' then d.Error, d.Failures, d.Expiries = m.LastError, failed, m.Expiries end
  out.Deliveries[#out.Deliveries + 1], tx.delivered = d, tx.delivered + 1
  return true
end

function Queue:putClaimed(id, s, m)
  self:putSlot(id, s, newSlot(s.Claimed and s.Pending, m))
end

-- candidates returns up to limit ready entries in claim order.
function Queue:candidates(limit)
  if self.Counts.grouped > 0 then return self:inTurn(limit) end
  return self:ungrouped(limit)
end

function Queue:ungrouped(limit)
  if self.Counts.ready == self.Counts.held then return NONE end
  local first = self.Extended and self:index('priority'):entries('', LAST, limit)
  return first and first[1] and first or self:index('ready'):entries('', LAST, limit)
end

function tx.contentBytes(m)
  local c = tx.checkpointOf(m)
  return c and m.Size + c.Size or m.Size
end

-- contents is tx.payload for the payload and the checkpoint of m. If one of them
-- is damaged, it also returns the name of that part and the reason.
function tx.contents(m)
  local payload, damage = tx.payload(m)
  if damage then return nil, nil, 'payload', damage end
  if not tx.checkpointOf(m) then return payload end
  local checkpoint, reason = tx.payload(tx.checkpointOf(m))
  return payload, checkpoint, 'checkpoint', reason
end

-- fits reports whether the operation may return the payload of m too.
function tx.fits(m)
  return tx.bytes == 0 or tx.bytes + tx.contentBytes(m) <= MAX_BYTES
end

-- payload attaches the payload of m to the reply and returns its position there,
-- or nil and the reason why it is damaged.
function tx.payload(m)
  local data = readPayload(m.Payload)
  if not data then return nil, 'it is missing' end
  if #data ~= m.Size then return nil, 'it has ' .. #data .. ' bytes instead of ' .. m.Size end
  local n = #tx.payloads + 1
  tx.payloadNames[n], tx.payloads[n], tx.bytes = m.Payload, data, tx.bytes + m.Size
  return n
end
