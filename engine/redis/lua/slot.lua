local EMPTY_SLOT = newSlot()

-- queue returns the working copy of a queue. tx.update stores or discards it.
function tx.queue(name)
  local q = tx.queues[name] or tx.previous[name]
  if not q then
    local record = get(queueRecord, 'queue ' .. name)
    q, lastQueues[name] = lastQueues[name], nil
    if not q or q.stored ~= record then
      q = setmetatable(decodeQueue(record or EMPTY_QUEUE), Queue)
      q.name, q.stored = name, record
    end
  end
  tx.queues[name] = q
  return q
end

function Queue:awaitRemoval()
  if self.Removal ~= '' then refuse('removalPending', self.name) end
end

function tx.writable(name)
  local q = tx.queue(name)
  q:awaitRemoval()
  return q
end

function Queue:changed()
  if self.deleted then return self.stored end
  if self.touched then return true end
  local before = self.stored or EMPTY_QUEUE
  local now = encodeQueue(self)
  for i, value in ipairs(now) do
    if value ~= before[i] then return true end
  end
  return #now ~= #before
end

-- save stores the queue if it changed, moves it to the end of the queue index
-- (see selectQueues) and prepares its notification (see wait.go).
function Queue:save()
  if self.deleted then tx.queues[self.name] = nil end
  if not self:changed() then return end
  local revision = tx.header.Revision + 1
  if self.deleted or self.Revision ~= revision then
    if self.stored then index('queue '):set(number(self.Revision) .. '\t' .. self.name, false) end
    if not self.deleted then index('queue '):set(number(revision) .. '\t' .. self.name, true) end
  end
  self.Revision = revision
  if restartsWait(self, self.stored or EMPTY_QUEUE) then self.WaitingSince = tx.now end
  local hasWork = self.Removal == '' and self.Counts.ready + self.Counts.scheduled > 0
  tx.events[self.name] = hasWork and '+' or '='
  if mayAddWork(self, self.stored or EMPTY_QUEUE) then self:mayWake() end
  self.stored, self.touched = not self.deleted and encodeQueue(self), false
  set(queueRecord, 'queue ' .. self.name, self.stored)
end

-- mayWake has the commit look for waiters of the queue. See wake.lua.
function Queue:mayWake()
  local queues = tx.toWake or {_ = nil}
  if not queues[self.name] then tx.toWake, queues[self.name] = queues, self.stored or EMPTY_QUEUE end
end

-- count increments one of the queue's counters.
function Queue:count(counter)
  self.Counters[counter] = self.Counters[counter] + 1
end

function Queue:slot(id)
  return get(slotRecord, 'slot ' .. self.name .. ' ' .. id) or EMPTY_SLOT
end

local function mismatch(e)
  refuse('inconsistent', 'no record matches the index entry', e.index.prefix .. e.member)
end

-- resolve returns the slot and the message that an index entry points to.
function Queue:resolve(e)
  local s = self:slot(e.id)
  if not contains(self:indexKeys(e.id, s), e.index, e.member) then mismatch(e) end
  if s.Pending and s.Claimed and e.index ~= self:index('head') and s.Pending.Seq == seqOf(e) then
    return s, s.Pending
  end
  return s, s.front
end

-- inStates returns the ranges for tx.oldest that hold the given states.
function Queue:inStates(states)
  local ranges = {}
  for _, state in ipairs(states) do
    if self.Counts[state] > 0 and state ~= 'failed' then
      ranges[#ranges + 1] = {self:index(state), ''}
      if state == 'ready' and self.Counts.grouped > 0 then ranges[#ranges + 1] = {self:index('grouped'), ''} end
    end
  end
  return ranges
end

local function withState(s, m, state)
  if m.State == state then return s end
  local changed = copyMessage(m)
  changed.State = state
  return replace(s, m, changed)
end

local function deriveState(s, m)
  if leased(m) then return 'processing' end
  if m ~= s.front or m.Meta and tx.waiting(m) then return 'blocked' end
  if m.NotBefore > tx.now then return 'scheduled' end
  return m.Key == '' and 'ready' or 'blocked' -- until updateHead finds that it is first
end

-- putSlot replaces the slot old with s. It derives the state of each message,
-- and unblocks or blocks another message of the same key if necessary.
function Queue:putSlot(id, old, s)
  if s.Claimed then s = withState(s, s.Claimed, deriveState(s, s.Claimed)) end
  if s.Pending then s = withState(s, s.Pending, deriveState(s, s.Pending)) end
  self:writeSlot(id, old, s)
  -- Claiming the head of a key leaves the others blocked.
  if old.front and old.front.State == 'ready' and s.front and s.front.State == 'processing' then return end

  local before, key = old.front and old.front.Key or '', s.front and s.front.Key or ''
  if before ~= '' then self:updateHead(before) end
  if key ~= '' and key ~= before then self:updateHead(key) end
end

local function countMessage(q, m, sign)
  local counts = q.Counts
  counts[m.State] = counts[m.State] + sign
  counts.bytes = counts.bytes + sign * m.Size
  if m.Meta then q:accountMeta(m, sign) end
end

-- account adds (sign 1) or removes (-1) the counts of s, and those of its index
-- keys that are not in kept.
local function account(q, s, keys, kept, sign)
  for i = 1, #keys, 2 do
    if kept == NONE or not contains(kept, keys[i], keys[i + 1]) then keys[i]:set(keys[i + 1], sign > 0) end
  end
  if s.Claimed then countMessage(q, s.Claimed, sign) end
  if s.Pending then countMessage(q, s.Pending, sign) end
end

-- writeSlot stores s as it is, and updates the indexes and counts.
function Queue:writeSlot(id, old, s)
  set(slotRecord, 'slot ' .. self.name .. ' ' .. id, s.front and s or false)
  local oldKeys, keys = self:indexKeys(id, old), self:indexKeys(id, s)
  if old.front then account(self, old, oldKeys, keys, -1) end
  if s.front then account(self, s, keys, oldKeys, 1) end
  if self.Counts.grouped > 0 or self.Groups.LastTurn > 0 then self:countInGroups(old, s) end
  self.touched = true
end

-- head returns the entry of a key's first queued message, or nil and whether a
-- message of the key is leased.
function Queue:head(key)
  local e = self:keyIndex(key):first('', RANK_ABSENT)
  if e and sub(e.key, 1, 2) == RANK_LEASED then return nil, true end
  return e, false
end

function Queue:keyLeased(key)
  return key ~= '' and select(2, self:head(key))
end

-- readyOf returns the entry of a key's ready message, or nil.
function Queue:readyOf(key)
  return self:index('head'):first(key, after(key))
end

-- updateHead makes the head of a key ready if it is due, and blocks any other.
function Queue:updateHead(key)
  local head, ready = self:head(key), self:readyOf(key)
  if head and ready and head.id == ready.id then return end
  if ready then
    local s, m = self:resolve(ready)
    self:writeSlot(ready.id, s, withState(s, m, 'blocked'))
  end
  if head then
    local s, m = self:resolve(head)
    if m.State == 'blocked' then self:writeSlot(head.id, s, withState(s, m, 'ready')) end
  end
end

function Queue:waitsForTime(m)
  local head = m.State == 'blocked' and not tx.waiting(m) and self:head(m.Key)
  if head then m = select(2, self:resolve(head)) end
  return tx.stateOf(m) == 'scheduled'
end
