-- A lease ends only by its deadline. Held records that the claim was made with a
-- holder, which keeps load from taking over a lease without a deadline.
function tx.newLease(o)
  local fence = increment(tx.header.Fence, 'the fence')
  assign(tx.header, 'Fence', fence)
  return {
    Deadline = tx.after(o.Lease), RenewedAt = tx.now, Held = not o.WithoutHolder, Label = o.Label, Fence = fence,
    Nonce = tx.newToken(), ClaimedAt = tx.now,
  }
end

local CLOCK_TOLERANCE = 60000

local function advancedAt(l)
  return (l.AdvancedAt or 0) ~= 0 and l.AdvancedAt or l.ClaimedAt
end

local function advanced(l)
  local copy = {}
  for field, value in pairs(l) do copy[field] = value end
  copy.AdvancedAt = tx.now
  return copy
end

local function renewed(l, length, progress)
  return {
    Deadline = tx.after(length), RenewedAt = tx.now, Held = l.Held, Label = l.Label, Fence = l.Fence, Nonce = l.Nonce,
    ClaimedAt = l.ClaimedAt, Progress = progress ~= '' and progress or l.Progress, AdvancedAt = l.AdvancedAt,
  }
end

local function expired(l)
  return l.Deadline ~= 0 and tx.now >= l.Deadline
end

function tx.receipt(name, id, m)
  return {
    Store = tx.header.ID, Queue = name, ID = id,
    Generation = m.Generation, Attempt = m.Attempts, Nonce = m.Lease.Nonce,
  }
end

function Queue:overdue()
  return self.Counts.processing > 0 and self:index('lease'):count(number(tx.now + 1)) or 0
end
