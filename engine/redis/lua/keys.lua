-- Index keys. doc.go lists them.

local RANK_LEASED, RANK_QUEUED, RANK_ABSENT = '0 ', '1 ', '2 '
local NEVER = 'z' -- sorts after every number

-- number encodes n so that byte order is numeric order: a7, b42, c100.
-- Formatting is slow, and the next runs need many of the same numbers.
local numbers, numberCount = {}, 0
local function number(n)
  local text = numbers[n]
  if not text then
    text = format(INTEGER, n)
    text = char(96 + #text) .. text
    if numberCount == 256 then numbers, numberCount = {}, 0 end
    numbers[n], numberCount = text, numberCount + 1
  end
  return text
end

-- seqOf returns the sequence number at the end of an entry's key.
local function seqOf(e)
  e.seq = e.seq or tonumber(string.match(e.key, '%l(%d+)$'))
  return e.seq
end

-- firstBySeq sorts entries and keeps the first limit.
local function firstBySeq(list, limit)
  table.sort(list, function(a, b) return seqOf(a) < seqOf(b) end)
  for i = #list, limit + 1, -1 do list[i] = nil end
  return list
end

-- oldest merges ranges, each an Index and the text before the sequence number.
function tx.oldest(ranges, from, limit)
  local list
  for _, r in ipairs(ranges) do
    local more = r[1]:entries(r[2] .. number(from), r[2] .. NEVER, limit)
    if not list or not list[1] then
      list = more
    elseif more[1] then
      for _, e in ipairs(more) do list[#list + 1] = e end
      firstBySeq(list, limit)
    end
  end
  return list or {}
end

function Queue:index(name)
  local prefix = name .. ' ' .. self.name .. ' '
  return indexes[prefix] or index(prefix)
end

function Queue:keyIndex(key)
  return index('key ' .. self.name .. ' ' .. key .. '\t')
end

local function addIndexKeys(keys, q, id, s, m)
  local seq, byState, rank = number(m.Seq) .. '\t' .. id, m.State, RANK_QUEUED
  local n, x, member = #keys, nil, nil
  if m.State == 'processing' then
    local deadline = m.Lease.Deadline
    x, member, rank = q:index('lease'), (deadline == 0 and NEVER or number(deadline)) .. ' ' .. seq, RANK_LEASED
  elseif m.State == 'scheduled' then
    x, member = q:index('due'), number(m.NotBefore) .. ' ' .. seq
  elseif m.State == 'ready' and m.Key ~= '' then
    x, member = q:index('head'), m.Key .. '\t' .. id
  end
  if m.State == 'ready' and m.Meta and m.Meta.Group then byState = 'grouped' end
  if x then keys[n + 1], keys[n + 2], n = x, member, n + 2 end
  keys[n + 1], keys[n + 2] = q:index(byState), seq
  if m.Key ~= '' then
    local neverDue = m.State == 'scheduled' and (m == s.Pending or m.Attempts == 0)
    if neverDue or m == s.Pending and s.Claimed or m.Meta and tx.waiting(m) then rank = RANK_ABSENT end
    keys[n + 3], keys[n + 4] = q:keyIndex(m.Key), rank .. seq
  end
  if m.State == 'scheduled' and m.DelayedAt ~= 0 then
    n = #keys
    keys[n + 1], keys[n + 2] = index('delay '), number(m.DelayedAt) .. ' ' .. q.name .. ' ' .. seq
  end
  if m.Returned == 'unhandled' then
    n = #keys
    keys[n + 1], keys[n + 2] = q:index('unhandled'), seq
  end
  if m.Meta then q:addMetaKeys(keys, m, seq) end
end

-- indexKeys returns a slot's entries: an Index, a member, an Index, and so on.
function Queue:indexKeys(id, s)
  if not s.front then return NONE end
  if not s.indexKeys then
    s.indexKeys = newList(6)
    if s.Claimed then addIndexKeys(s.indexKeys, self, id, s, s.Claimed) end
    if s.Pending then addIndexKeys(s.indexKeys, self, id, s, s.Pending) end
  end
  return s.indexKeys
end

local function contains(keys, x, member)
  for i = 1, #keys, 2 do
    if keys[i] == x and keys[i + 1] == member then return true end
  end
  return false
end

-- splitKey returns the table of a key, its first field and the rest.
local function splitKey(key)
  return string.match(key, '^([^ ]*) ?([^ ]*) ?(.*)')
end
