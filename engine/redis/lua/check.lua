-- Each check compares a few records and index entries within one script, so the
-- store may be in use between the steps.

local CHECK_STEP = 200

local function check(ok, problem, key)
  if not ok then refuse('inconsistent', problem, key) end
end

local function checkIndexed(x, member)
  check(redis.call('ZSCORE', INDEX, x.prefix .. member), 'missing index entry', x.prefix .. member)
end

local function checkContents(key, m)
  if redis.call('HSTRLEN', PAYLOADS, m.Payload) ~= m.Size then refuse('wrongSize', 'payload', key) end
  local c = tx.checkpointOf(m)
  if c and redis.call('HSTRLEN', PAYLOADS, c.Payload) ~= c.Size then refuse('wrongSize', 'checkpoint', key) end
end

function Queue:checkMessage(key, id, m)
  check(m.Seq < self.Next and (not m.Lease or m.Lease.Fence <= tx.header.Fence), 'number that was never issued in', key)
  checkContents(key, m)
  check((meta(m).UncountedExpiries or 0) <= m.Expiries, 'too many uncounted expiries of', key)
  check(recentFailures(m) >= (leased(m) and 1 or 0), 'too many earlier failures of', key)
  check((meta(m).Snoozes or 0) <= m.Uncounted, 'too many snoozes of', key)
  if m.Meta then self:checkMeta(key, id, m) end
end

-- liveMeta returns the Meta of the message in a note, or NONE unless it is live.
local function liveMeta(name, n)
  return meta(n.ID and selected(tx.queue(name):slot(n.ID), n.Generation)[1] or NONE)
end

function Queue:checkMeta(key, id, m)
  local x, live, failed = m.Meta, 0, 0
  check(self.Extended, 'queue not marked for the optional fields of', key)
  if x.Group and m.State ~= 'failed' then
    check(self:group(x.Group)[m.State == 'processing' and 'Processing' or 'Pending'] > 0, 'group that does not count', key)
  end
  local owner = self:uniqueOwner(x.Unique) or NONE
  check(not x.Unique or x.Cancelled or m.State == 'failed' or owner.ID == id and not owner.Expires, 'unique key not held by', key)
  if self:hides(m.State) then return end -- its children no longer update it
  for i = 0, (x.Children or 0) - 1 do
    local n = self:storedNote(childName(m.Generation, i))
    if not n.State then
      check((liveMeta(n.Queue, n).Parent or NONE).Generation == m.Generation, 'missing child of', key)
      live = live + 1
    elseif n.FailedName and not meta(tx.failedOf(n).Message).Optional then
      failed = failed + 1
    end
  end
  check(live == (x.LiveChildren or 0), 'wrong number of live children in', key)
  check(failed == (x.FailedChildren or 0), 'wrong number of failed children in', key)
end

function Queue:checkRetained(key, m)
  checkContents(key, m)
  if self.Removal == 'queue' then return end
  for i = 0, (meta(m).Children or 0) - 1 do
    check(self:storedNote(childName(m.Generation, i)).ID, 'missing child of', key)
  end
end

local function checkNote(key, queue, name)
  local q = tx.queue(queue)
  local n = q:storedNote(name)
  checkIndexed(q:index('note'), name .. '\t')
  local kind = tx.noteType(name)
  local keys = q:finishedKeys(name, n)
  for i = 1, #keys, 2 do checkIndexed(keys[i], keys[i + 1]) end
  local retained = tx.retainedMessage(n)
  if retained then q:checkRetained(key, retained) end
  if n.Expires then
    checkIndexed(index('expiry '), timeKey(n.Expires, queue, name))
  elseif kind == 'HistoryNote' then
    check(q.Removal == 'queue' or n.ID and q:stores(n.ID, sub(name, #'history:' + 1)), 'no message has the history', key)
  elseif kind == 'UniqueNote' then
    local m = n.ID and q:findStored(n.ID, n.Generation)
    local holds = needsUnique(m, sub(name, #'unique:' + 1)) and (m.State ~= 'failed' or tx.keepsUniqueIfFailed(m.Meta))
    check(holds, 'no stored message keeps', key)
  elseif kind ~= 'ChildNote' then
    tx.failedOf(n)
  end
end

local function checkPeriodic(key, queue, name)
  local q = tx.queue(queue)
  local p = q:periodic(name)
  check(p.Next and p.PlannedAt and p.Timing and p.Payload, 'unreadable record', key)
  checkIndexed(q:index('periodic'), name .. '\t')
  checkIndexed(index('tick '), timeKey(p.Next, queue, name))
  if p.PlannedAt > 0 then checkIndexed(index('plan '), timeKey(p.PlannedAt, queue, name)) end
end

-- checkHead checks the rule that updateHead maintains.
function Queue:checkHead(key)
  local head, ready, x = self:head(key), self:readyOf(key), self:keyIndex(key)
  local ok = (head and head.id) == (ready and ready.id) or not ready and select(2, self:resolve(head)).State == 'scheduled'
  check(ok and x:count(RANK_QUEUED) <= 1, 'messages out of order in', x.prefix)
end

local function checkGroup(key, queue, name)
  local q = tx.queue(queue)
  local g, members = q:group(name), q:memberIndex(name)
  checkIndexed(q:index('group'), name .. '\t')
  local x, member = q:groupIndexKey(name, g)
  if x then checkIndexed(x, member) end
  if pausedMember(name, g) then checkIndexed(q:index('paused'), pausedMember(name, g)) end
  check(g.Ready == members:count(LAST) and g.Ready <= g.Pending and g.Processing >= 0, 'wrong counts in', key)
  local priority = g.Ready > 0 and select(2, q:resolve(q:firstMember(name))).Meta.Priority or 0
  check(q.Extended and g.Turn <= q.Groups.LastTurn and g.Priority == priority, 'wrong turn or priority in', key)
  check(g.HeldUntil ~= INDEFINITELY or q:heldUntil(g) == INDEFINITELY or q.Groups.Review ~= '', 'no reason to hold', key)
  check((g.Expires > 0) == (g.Pending + g.Processing == 0 and not g.Paused), 'wrong expiry in', key)
end

local function checkQueue(key, name)
  local q = tx.queue(name)
  local n, c = q.Counts, q.Counters
  local function size(of) return q:index(of):count(LAST) end
  checkIndexed(index('queue '), number(q.Revision) .. '\t' .. name)
  check(n.ready == size('ready') + size('grouped') and n.scheduled == size('scheduled') and n.blocked == size('blocked')
    and n.processing == size('processing') and n.failed == size('origin') and n.damaged == size('damaged')
    and n.periodic == size('periodic') and n.waiting == size('waiting') and n.expiring == size('expiring'), 'wrong counts in', key)
  check(n.failed == c.Failed - c.Reprocessed - c.Purged and n.ready + n.scheduled + n.blocked + n.processing
    == c.Enqueued + c.Reprocessed - c.Superseded - c.Completed - c.Failed - c.Cleared - c.Cancelled - c.Expired, 'wrong counters in', key)
end

local function checkSlot(key, name, id)
  local q = tx.queue(name)
  local s = q:slot(id)
  local keys = q:indexKeys(id, s)
  for i = 1, #keys, 2 do checkIndexed(keys[i], keys[i + 1]) end
  for _, m in ipairs(messages(s)) do
    q:checkMessage(key, id, m)
    if m == s.front and m.Key ~= '' then
      q:checkHead(m.Key)
    else
      check((m.State == 'blocked') == (m ~= s.front or tx.waiting(m)), 'wrong state in', key)
    end
  end
end

local function checkFailed(key, namespace, name)
  local f = get(failedRecord, key)
  local q, member = tx.queue(f.Queue), namespace .. ' ' .. name .. '\t' .. f.ID
  checkIndexed(index('failed '), member)
  checkIndexed(q:index('origin'), member)
  if meta(f.Message).Damaged then checkIndexed(q:index('damaged'), member) end
  q:checkMessage(key, f.ID, f.Message)
  local n = q:outcomeNote(f.ID, f.Message.Generation)
  check(n.FailedName == name and (n.Namespace or '') == namespace, 'an outcome does not match', key)
end

-- checkRecords and checkIndex take and return a cursor, which is empty at the
-- start and at the end.
function calls.checkRecords(cursor)
  local checkRecord = {queue = checkQueue, group = checkGroup, slot = checkSlot, failed = checkFailed, note = checkNote, periodic = checkPeriodic}
  local server, position = string.match(cursor, '(.*) (.*)')
  local page = redis.call('HSCAN', RECORDS, server == tx.server() and position or '0', 'COUNT', CHECK_STEP)
  for i = 1, #page[2], 2 do
    local key = page[2][i]
    local kind, first, rest = splitKey(key)
    if checkRecord[kind] then
      checkRecord[kind](key, first, rest)
    else
      check(kind == 'deleted' or key == 'format' or key == 'header', 'unknown record', key)
    end
  end
  if page[1] ~= '0' then return tx.server() .. ' ' .. page[1] end
  check(redis.call('HLEN', PAYLOADS) == tx.header.Payloads, 'wrong number of payloads in', PAYLOADS)
  return ''
end

local function checkEntry(key)
  local kind, name, rest = splitKey(key)
  local prefix = kind .. ' '
  local spansQueues = {queue = true, failed = true, expiry = true, tick = true, plan = true, delay = true, notafter = true, drained = true}
  if not spansQueues[kind] then prefix = prefix .. name .. ' ' end
  if kind == 'ended' then prefix = prefix .. string.match(rest, '^[^ ]* ?') end
  if kind == 'key' or kind == 'member' then prefix = prefix .. string.match(rest, '^[^\t]*\t?') end
  local e = index(prefix):entry(sub(key, #prefix + 1))
  if kind == 'queue' then
    if not tx.queue(e.id).stored or number(tx.queue(e.id).Revision) ~= e.key then mismatch(e) end
  elseif kind == 'failed' or kind == 'origin' or kind == 'damaged' then
    local _, _, f = tx.resolveFailed(e)
    if kind ~= 'failed' and f.Queue ~= name then mismatch(e) end
    if kind == 'damaged' and not meta(f.Message).Damaged then mismatch(e) end
  elseif kind == 'note' or kind == 'periodic' then
    if e.id ~= '' or not get(plainRecord, prefix .. e.key) then mismatch(e) end
  elseif kind == 'ended' or kind == 'recent' then
    tx.resolveFinished(kind == 'ended' and name or '', e)
  elseif kind == 'group' then
    if e.id ~= '' or not get(groupRecord, prefix .. e.key) then mismatch(e) end
  elseif kind == 'turn' or kind == 'hold' or kind == 'paused' then
    tx.queue(name):resolveGroup(e)
  elseif kind == 'drained' then
    queueOf(e):resolveGroup(e)
  elseif kind == 'expiry' then
    tx.resolveNote(e)
  elseif kind == 'tick' or kind == 'plan' then
    tx.resolvePeriodic(e)
  elseif kind == 'delay' or kind == 'notafter' then
    tx.resolveDelay(e)
  else
    tx.queue(name):resolve(e)
  end
end

-- These indexes are ordered by sequence number, which no two messages share.
local bySequence = {ready = true, grouped = true, scheduled = true, blocked = true, processing = true}

local function checkDistinct(previous, key)
  if not bySequence[(splitKey(key))] then return end
  check(string.match(previous, '^[^\t]*') ~= string.match(key, '^[^\t]*'), 'sequence number of another message in', key)
end

function calls.checkIndex(cursor)
  check(redis.call('ZCOUNT', INDEX, '0', '0') == tx.header.Entries, 'score other than 0 in', INDEX)
  local keys = redis.call('ZRANGEBYLEX', INDEX, '(' .. cursor, '+', 'LIMIT', '0', CHECK_STEP)
  for i, key in ipairs(keys) do
    if key ~= marker(tx.header.ID) then
      checkEntry(key)
      checkDistinct(keys[i - 1] or cursor, key)
    end
  end
  return keys[CHECK_STEP] or ''
end

-- These are the same checks, for a store that an unfinished transfer keeps closed.
function calls.checkCopiedRecords(cursor) return calls.checkRecords(cursor) end
function calls.checkCopiedIndex(cursor) return calls.checkIndex(cursor) end
