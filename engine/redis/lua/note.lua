local AT_ONCE = 1
local REMOVE_STEP = 500

-- NOTE_TYPES maps the start of a note's name to its type in package core, which
-- lists the fields of each.
local NOTE_TYPES = {
  last = 'OutcomeNote', past = 'OutcomeNote', unique = 'UniqueNote', child = 'ChildNote', flow = 'FlowNote',
  removal = 'RemovalNote', history = 'HistoryNote',
}

function tx.noteType(name)
  return NOTE_TYPES[string.match(name, '^%l*')] or refuse('inconsistent', 'unknown kind of note', name)
end

local function childName(parent, position)
  return string.format('child:%s:%04d', parent, position or 0)
end

-- timeKey returns a member of the expiry or tick index, or nil if at is nil.
local function timeKey(at, queue, name)
  return at and number(at) .. ' ' .. queue .. '\t' .. name
end

function tx.dueEntries(prefix, limit)
  return index(prefix):entries('', number(tx.now + 1), limit)
end

local function queueOf(e)
  return tx.queue(string.match(e.key, ' (.*)') or mismatch(e))
end

-- putNamed replaces old, a note or a periodic record, with r. Either may be NONE.
-- It is indexed by name, and under prefix by the time in r[field].
function Queue:putNamed(kind, name, old, r, prefix, field)
  if old == r then return end
  set(plainRecord, kind .. ' ' .. self.name .. ' ' .. name, r ~= NONE and r)
  if old == NONE or r == NONE then self:index(kind):set(name .. '\t', r ~= NONE) end
  if old[field] then index(prefix):set(timeKey(old[field], self.name, name), false) end
  if r[field] then index(prefix):set(timeKey(r[field], self.name, name), true) end
  self.Extended = self.Extended or r ~= NONE
end

function Queue:storedNote(name)
  return get(plainRecord, 'note ' .. self.name .. ' ' .. name) or NONE
end

-- note returns a note that has not expired, or false.
function Queue:note(name)
  local n = self:storedNote(name)
  return n ~= NONE and (not n.Expires or n.Expires > tx.now) and n
end

-- accountNote adds (sign 1) or removes (-1) what an outcome counts and indexes.
local function accountNote(q, name, n, sign)
  if n.Message then
    local size = encodedSize(n.Message) or refuse('inconsistent', 'unreadable retained message', n.ID or '')
    q.Counts.retainedBytes = q.Counts.retainedBytes + sign * size
  end
  local keys = q:finishedKeys(name, n)
  for i = 1, #keys, 2 do keys[i]:set(keys[i + 1], sign > 0) end
end

function Queue:putNote(name, n)
  if n.Result then spend(#n.Result / 1024) end
  local old = self:storedNote(name)
  if old == n then return end
  if old ~= NONE then accountNote(self, name, old, -1) end
  if n ~= NONE then accountNote(self, name, n, 1) end
  self:putNamed('note', name, old, n, 'expiry ', 'Expires')
end

function tx.resolveNote(e)
  local q = queueOf(e)
  local n = q:storedNote(e.id)
  if timeKey(n.Expires, q.name, e.id) ~= e.member then mismatch(e) end
  return q
end

function calls.sweep()
  if tx.expireSome() then return false end
  for _ = 1, REMOVE_STEP do
    local e = tx.dueEntries('expiry ', 1)[1]
    if not e then return tx.sweepGroups() end
    local q = tx.resolveNote(e)
    local kind = tx.noteType(e.id)
    if kind == 'RemovalNote' then
      calls.continueRemoval(q.name)
      break
    end
    if kind == 'FlowNote' then q:dropChild(e.id) else q:dropNote(e.id) end
    if work > STEP_WORK then break end
  end
  return false
end
