-- A Meta, a Note and Settings are stored as maps. A zero field is normally nil.

local MAX_PRIORITY = 1000

local function meta(m)
  return m.Meta or NONE
end

-- with adds to changes the other fields of t, and returns it.
local function with(t, changes)
  for field, value in next, t do
    if changes[field] == nil then changes[field] = value end
  end
  return changes
end

local function equal(a, b)
  if type(a) ~= 'table' or type(b) ~= 'table' then return a == b end
  for field in pairs(with(a, with(b, {}))) do
    if not equal(a[field], b[field]) then return false end
  end
  return true
end

local function edited(m, changes)
  m = copyMessage(m)
  m.Meta = with(meta(m), changes)
  return m
end

function tx.trackUnhandled(m)
  local old = meta(m).UnhandledSince or 0
  local since = 0
  if m.Returned == 'unhandled' then since = old > 0 and min(old, tx.now) or tx.now end
  if since ~= old then m.Meta = with(meta(m), {UnhandledSince = since}) end
end

-- countSnooze changes m, a copy of the claimed message of s. From the second
-- snooze without progress, m goes to the back of the queue, unless others of its
-- key or ID may be waiting for it.
function Queue:countSnooze(m, s)
  m.Meta = with(meta(m), {Snoozes = (meta(m).Snoozes or 0) + 1})
  if m.Meta.Snoozes > 1 and m.Key == '' and not s.Pending then m.Seq = self:takeSeq() end
end

local function millis(micros)
  return micros and math.ceil(micros / 1000)
end

function tx.newMeta(message, x)
  x.Kind, x.Headers, x.Priority, x.Retention = message.Kind, message.Headers, message.Priority, millis(message.Retention)
  x.Group = message.Group
  x.Unique, x.UniqueFor = message.Unique, millis(message.UniqueFor)
  x.NotAfter = message.TTL and tx.after(message.TTL) or message.NotAfter
  return x
end

-- prefetchWith reads the records under keys, and those of the group and the unique
-- key in x, a Meta.
function Queue:prefetchWith(x, keys)
  if x.Group then keys[#keys + 1] = 'group ' .. self.name .. ' ' .. x.Group end
  if x.Unique then keys[#keys + 1] = 'note ' .. self.name .. ' unique:' .. x.Unique end
  if keys[2] then prefetch(keys) end
end

-- selected returns the slot's messages of a generation, or all if it is empty.
-- The one that is delivered last comes first.
local function selected(s, generation)
  local list = {}
  for _, m in ipairs({s.Pending or s.Claimed, s.Pending and s.Claimed}) do
    if generation == '' or m.Generation == generation then list[#list + 1] = m end
  end
  return list
end

-- accountMeta and addMetaKeys continue countMessage and addIndexKeys.
function Queue:accountMeta(m, sign)
  self.Extended = true
  if m.Meta.LiveChildren and tx.waiting(m) then self.Counts.waiting = self.Counts.waiting + sign end
  if m.Meta.NotAfter and tx.expiring(m) then self.Counts.expiring = self.Counts.expiring + sign end
  if m.Meta.Group then self.Counts.grouped = self.Counts.grouped + sign end
end

function Queue:addMetaKeys(keys, m, seq)
  local n, priority = #keys, m.Meta.Priority
  if m.Meta.Group and m.State == 'ready' then
    keys[n + 1], keys[n + 2] = self:memberIndex(m.Meta.Group), number(MAX_PRIORITY - (priority or 0)) .. ' ' .. seq
  elseif priority and m.State == 'ready' then
    keys[n + 1], keys[n + 2] = self:index('priority'), number(MAX_PRIORITY - priority) .. ' ' .. seq
  elseif tx.waiting(m) then -- lets Verify check the count in one step
    keys[n + 1], keys[n + 2] = self:index('waiting'), seq
  end
  if tx.expiring(m) then
    n = #keys
    keys[n + 1], keys[n + 2] = index('notafter '), number(m.Meta.NotAfter) .. ' ' .. self.name .. ' ' .. seq
    keys[n + 3], keys[n + 4] = self:index('expiring'), seq -- for Verify, like waiting
  end
end
