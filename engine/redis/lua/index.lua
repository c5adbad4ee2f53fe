-- All indexes share one sorted set that is ordered by bytes. An Index is the
-- part of it with one prefix, seen together with the buffered writes. A member
-- is the rest of the key, a tab and an ID.

local INDEX -- its key
local LAST = '\255' -- sorts after every member

-- less compares bytes. Lua's < follows the server's locale.
local function less(a, b)
  for i = 1, #a < #b and #a or #b do
    local x, y = byte(a, i), byte(b, i)
    if x ~= y then return x < y end
  end
  return #a < #b
end

-- search returns the position of the first item that is not less than member.
local function search(sorted, member)
  local low, high = 1, #sorted + 1
  while low < high do
    local middle = (low + high - (low + high) % 2) / 2
    if less(sorted[middle], member) then low = middle + 1 else high = middle end
  end
  return low
end

local Index = {}
Index.__index = Index

-- An Index outlives its run, but what it has read and buffered does not.
local indexes, indexCount = {a = nil, b = nil, c = nil}, 0 -- by prefix
local scanned = {nil} -- the indexes that the current run has read
local changed, changedTop = newList(16), 0 -- an Index and a member for each that it has changed

local function index(prefix)
  local x = indexes[prefix]
  if not x then
    x = setmetatable({prefix = prefix, changes = {nil, _ = nil}, sorted = false, countedTo = false}, Index)
    indexes[prefix], indexCount = x, indexCount + 1
  end
  return x
end

local function resetIndexes()
  local list = changed
  for i = changedTop, 2, -2 do
    local changes = list[i - 1].changes
    changes[list[i]] = nil
    changes[#changes] = nil
  end
  changedTop = 0
  for i = #scanned, 1, -1 do
    local x = scanned[i]
    x.sorted, x.ranges, x.countedTo, scanned[i] = false, nil, false, nil
  end
end

-- The table changes lists members in the order of their first change, and maps
-- each to a state. A stored member that comes back is restored and not unchanged,
-- so that a scan of the stored members needs to skip it only once.
local AFTER_ADD = {unchanged = 'added', added = 'added', removed = 'restored', restored = 'restored'}
local AFTER_REMOVE = {unchanged = 'removed', added = 'unchanged', removed = 'removed', restored = 'removed'}

-- updateScans applies a change to what the run has read from x.
local function updateScans(x, member, present, old)
  if x.sorted and present then
    table.insert(x.sorted, search(x.sorted, member), member)
  elseif x.sorted and (old == 'added' or old == 'restored') then
    table.remove(x.sorted, search(x.sorted, member))
  end
  if x.countedTo and less(member, x.countedTo) then x.counted = x.counted + (present and 1 or -1) end
end

-- set adds a member that is absent, or removes one that is present.
function Index:set(member, present)
  work = work + 1
  local changes = self.changes
  local old = changes[member]
  if not old then
    local list, top = changed, changedTop + 2
    list[top - 1] = self
    list[top] = member
    changedTop = top
    changes[#changes + 1] = member
    old = 'unchanged'
  end
  changes[member] = (present and AFTER_ADD or AFTER_REMOVE)[old]
  if self.sorted or self.countedTo then updateScans(self, member, present, old) end
  local log, top = undo, undoTop + 4
  log[top - 3] = Index.set
  log[top - 2] = self
  log[top - 1] = member
  log[top] = not present
  undoTop = top
end

-- count returns the number of members before to.
function Index:count(to)
  if self.countedTo ~= to then
    local n = redis.call('ZLEXCOUNT', INDEX, '[' .. self.prefix, '(' .. self.prefix .. to)
    for _, member in ipairs(self.changes) do
      local state = less(member, to) and self.changes[member]
      if state == 'added' then n = n + 1 end
      if state == 'removed' then n = n - 1 end
    end
    scanned[#scanned + 1] = self
    self.countedTo, self.counted = to, n
  end
  return self.counted
end

-- stored returns the first limit stored members in [from, to) that are not
-- removed. It remembers what it has read for the next scan of the same range.
function Index:stored(from, to, limit)
  local prefix, name = self.prefix, from .. '\0' .. to
  local range = self.ranges[name] or {nil, first = 1, resume = '[' .. prefix .. from}
  self.ranges[name] = range
  local list, i = {nil}, range.first
  while #list < limit do
    if not range[i] and range.resume then
      local want = max(limit - #list, #range)
      local keys = redis.call('ZRANGEBYLEX', INDEX, range.resume, '(' .. prefix .. to, 'LIMIT', '0', want == 1 and '1' or decimal(want))
      for j = 1, #keys do range[i + j - 1] = sub(keys[j], #prefix + 1) end
      range.resume = #keys == want and '(' .. keys[want]
    end
    if not range[i] then break end
    spend(1)
    local state = self.changes[range[i]]
    if state ~= 'removed' and state ~= 'restored' then
      list[#list + 1] = range[i]
    elseif i == range.first then
      range.first = i + 1
    end
    i = i + 1
  end
  return list
end

function Index:entry(member)
  local tab = find(member, '\t', 1, true) or refuse('inconsistent', 'malformed index entry', self.prefix .. member)
  return {index = self, member = member, key = sub(member, 1, tab - 1), id = sub(member, tab + 1)}
end

-- sortAdded returns the added members in order.
function Index:sortAdded()
  -- Members are mostly added in order, which needs one comparison each.
  local changes, sorted, ordered = self.changes, {}, true
  for i = 1, #changes do
    local member, n = changes[i], #sorted
    if changes[member] == 'added' or changes[member] == 'restored' then
      ordered = ordered and (n == 0 or less(sorted[n], member))
      sorted[n + 1] = member
    end
  end
  if not ordered then table.sort(sorted, less) end
  return sorted
end

-- entries returns the first limit entries in [from, to).
function Index:entries(from, to, limit)
  if not self.sorted then
    scanned[#scanned + 1] = self
    self.sorted, self.ranges = self.changes[1] and self:sortAdded() or {}, {_ = nil}
  end
  local list, stored, added = {nil}, self:stored(from, to, limit), self.sorted
  local i, j = 1, search(added, from)
  for n = 1, limit do
    if added[j] and less(added[j], stored[i] or to) then
      spend(1)
      list[n], j = self:entry(added[j]), j + 1
    elseif stored[i] then
      list[n], i = self:entry(stored[i]), i + 1
    else
      break
    end
  end
  return list
end

function Index:first(from, to)
  return self:entries(from, to, 1)[1]
end

-- after returns the start of the range that follows the entry with this key.
local function after(key)
  return key .. '\n'
end

-- indexChanges returns the arguments of ZADD and of ZREM.
local function indexChanges()
  local add, remove, list, n = newList(changedTop > 10 and 16 or 8), {nil, nil, nil, nil}, changed, 0
  for i = 2, changedTop, 2 do
    local x, member = list[i - 1], list[i]
    local state = x.changes[member]
    if state == 'added' then
      n = n + 2
      add[n - 1] = '0'
      add[n] = x.prefix .. member
    elseif state == 'removed' then
      remove[#remove + 1] = x.prefix .. member
    end
  end
  return add, remove
end
