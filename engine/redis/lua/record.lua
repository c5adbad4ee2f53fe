-- Records are MessagePack arrays. Slots, messages and leases are immutable: a
-- transition stores a changed copy. Times are Unix milliseconds, 0 means none.

local STATES = {
  ready = true, scheduled = true, blocked = true, processing = true, failed = true,
  completed = true, cancelled = true, expired = true,
}

local function copyMessage(m)
  return {
    Generation = m.Generation, Seq = m.Seq, State = m.State, Payload = m.Payload, Size = m.Size,
    EnqueuedAt = m.EnqueuedAt, NotBefore = m.NotBefore, Key = m.Key, Attempts = m.Attempts,
    Uncounted = m.Uncounted, Expiries = m.Expiries, LastError = m.LastError, Returned = m.Returned,
    DelayedAt = m.DelayedAt, Lease = m.Lease, Meta = m.Meta,
  }
end

local function leased(m)
  return m.Lease ~= nil and m.Returned == ''
end

-- returnReason returns m.Returned as callers see it.
function tx.returnReason(m)
  return m.Returned == 'slept' and 'released' or m.Returned
end

local function failures(m)
  return m.Attempts - m.Uncounted - m.Expiries
end

local function recentFailures(m)
  return failures(m) - (m.Meta and m.Meta.EarlierFailures or 0)
end

local function encodeMessage(m)
  if not m then return false end
  local l = m.Lease
  return {
    m.Generation, m.Seq, m.State, m.Payload ~= m.Generation and m.Payload, m.Size,
    m.EnqueuedAt, m.NotBefore, m.Key, m.Attempts, m.Uncounted, m.Expiries, m.LastError, m.Returned, m.DelayedAt,
    l and {l.Deadline, l.RenewedAt, l.Held, l.Label, l.Fence, l.Nonce, l.ClaimedAt, l.Progress or l.AdvancedAt and false, l.AdvancedAt}
      or m.Meta and false, m.Meta,
  }
end

-- encodeEnded encodes m in a final state, without its schedule and lease.
local function encodeEnded(m, state)
  local a = encodeMessage(m)
  a[3], a[7], a[13], a[14], a[15] = state, 0, '', 0, m.Meta and false
  return a
end

-- encodedSize returns the Size of an encoded message, or nil if it has none.
local function encodedSize(a)
  return type(a) == 'table' and type(a[5]) == 'number' and a[5] or nil
end

local function decodeMessage(a)
  if not a then return nil end
  local l = a[15]
  local m = {
    Generation = a[1], Seq = a[2], State = a[3], Payload = a[4] or a[1], Size = a[5],
    EnqueuedAt = a[6], NotBefore = a[7], Key = a[8], Attempts = a[9],
    Uncounted = a[10], Expiries = a[11], LastError = a[12], Returned = a[13], DelayedAt = a[14],
    Lease = l and {
      Deadline = l[1], RenewedAt = l[2], Held = l[3], Label = l[4], Fence = l[5], Nonce = l[6],
      ClaimedAt = l[7], Progress = l[8] or nil, AdvancedAt = l[9],
    } or nil,
    Meta = a[16],
  }
  assert(STATES[m.State] and m.DelayedAt and failures(m) >= 0 and leased(m) == (m.State == 'processing'))
  return m
end

local function newSlot(pending, claimed)
  return {Pending = pending, Claimed = claimed, front = claimed or pending, indexKeys = false}
end

local function replace(s, old, m)
  if s.Claimed == old then return newSlot(s.Pending, m) end
  return newSlot(m, s.Claimed)
end

-- messages returns the generations of a slot in delivery order.
local function messages(s)
  return {s.front, s.Claimed and s.Pending}
end

-- Each kind of record converts to and from an array. decode raises an error
-- for an array that the transitions could not use. tables.lua explains cached.

local slotRecord = {
  cached = true,
  encode = function(s) return {encodeMessage(s.Pending), encodeMessage(s.Claimed)} end,
  decode = function(a)
    assert(a[1] or a[2])
    return newSlot(decodeMessage(a[1]), decodeMessage(a[2]))
  end,
}

-- plainRecord is for tables that are stored as they are.
local function checkTable(a) return assert(type(a) == 'table') and a end
local function asItIs(a) return a end
local plainRecord = {encode = asItIs, decode = checkTable}

-- A queue is buffered as its array. Operations change a decoded working copy.
-- The array has more elements once the queue needs any of them.
local EMPTY_QUEUE = {0, 0, false, '', '', '', '', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}

local NO_GROUPS = {LastTurn = 0, UngroupedTurn = 0, Review = '', ReviewBefore = 0}
local NO_PAUSE = {At = 0, Until = 0}
local NO_PAUSES = {Since = 0, RenewedUntil = 0}

local queueRecord = {
  cached = true,
  encode = asItIs,
  decode = function(a)
    local extra = #checkTable(a) - #EMPTY_QUEUE
    return assert(extra == 0 or extra == 16 or extra == 17 or extra == 19) and a
  end,
}

-- extendedFields returns the elements 28 to 43 of a queue's array, if it needs them.
local function extendedFields(q, n, c)
  if not q.Extended and c.Cancelled == 0 then return end
  local pause, groups = q.Pause, q.Groups
  return c.Cancelled, n.waiting, n.periodic, q.Extended, q.Settings, q.Window,
    pause.At, pause.Until, n.expiring, c.Expired,
    n.grouped, n.held, groups.LastTurn, groups.UngroupedTurn, groups.ReviewBefore, n.retainedBytes
end

local function encodeQueue(q)
  local n, c = q.Counts, q.Counters
  local a = {
    q.Revision, q.Next, q.Paused, q.Cursor, q.Groups.Review, q.Namespace, q.Removal,
    n.ready, n.scheduled, n.blocked, n.processing, n.failed,
    c.Enqueued, c.Superseded, c.Claimed, c.Completed, c.Retried, c.Released,
    c.Reaped, c.Failed, c.Reprocessed, c.Cleared, c.Purged, c.Damaged,
    q.WaitingSince, n.bytes, n.failedBytes,
    extendedFields(q, n, c),
  }
  if a[28] then
    if n.damaged ~= 0 then a[44] = n.damaged end
    if q.Pauses.Since ~= 0 then a[44], a[45], a[46] = n.damaged, q.Pauses.Since, q.Pauses.RenewedUntil end
  end
  return a
end

local function decodeQueue(a)
  return {
    Revision = a[1], Next = a[2], Paused = a[3], Cursor = a[4], Namespace = a[6], Removal = a[7],
    WaitingSince = a[25], Extended = a[31] or false, Settings = a[32] or NONE, Window = a[33] or false,
    Pause = a[35] and {At = a[34], Until = a[35]} or NO_PAUSE,
    Pauses = a[45] and {Since = a[45], RenewedUntil = a[46]} or NO_PAUSES,
    Groups = a[40] and {LastTurn = a[40], UngroupedTurn = a[41], Review = a[5], ReviewBefore = a[42]} or NO_GROUPS,
    Counts = {
      ready = a[8], scheduled = a[9], blocked = a[10], processing = a[11], failed = a[12],
      bytes = a[26], failedBytes = a[27], waiting = a[29] or 0, periodic = a[30] or 0,
      expiring = a[36] or 0, grouped = a[38] or 0, held = a[39] or 0, retainedBytes = a[43] or 0,
      damaged = a[44] or 0,
    },
    Counters = {
      Enqueued = a[13], Superseded = a[14], Claimed = a[15], Completed = a[16], Retried = a[17], Released = a[18],
      Reaped = a[19], Failed = a[20], Reprocessed = a[21], Cleared = a[22], Purged = a[23], Damaged = a[24],
      Cancelled = a[28] or 0, Expired = a[37] or 0,
    },
    name = nil, stored = nil, touched = nil, -- space for the fields of a working copy
  }
end

-- restartsWait reports whether the change from the array a to q sets WaitingSince.
local function restartsWait(q, a)
  local paused, claimable, claimed = a[3], a[8] - (a[39] or 0), a[15]
  local resumed = not q.Paused and (paused or (a[35] or 0) ~= 0 and q.Pause.Until == 0)
  return q.Counters.Claimed ~= claimed or resumed or claimable == 0 and q.Counts.ready > q.Counts.held
end

-- mayAddWork reports whether the change from the array a to q may concern a
-- consumer that waits. It is false for the claims and acks of a plain queue.
local function mayAddWork(q, a)
  local paused, removal, ready = a[3], a[7], a[8]
  return q.Extended or q.Counts.scheduled > 0 or q.Counts.ready > ready or paused or removal ~= ''
end
