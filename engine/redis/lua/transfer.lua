local EXPORT_BYTES = 4 * 2 ^ 20 -- core.ExportBytes

-- An export follows these indexes, because the order of a hash does not survive
-- a restart.
local EXPORTED = {'failed', 'blocked', 'grouped', 'ready', 'scheduled', 'processing', 'note', 'periodic', 'group', 'queue'}

local function exportMessage(m)
  if not m then return nil end
  local out = copyMessage(m)
  out.Payload, out.Size, out.Lease = {Size = m.Size, Data = tx.payload(m)}, nil, nil
  local c = tx.checkpointOf(m)
  return c and edited(out, {Checkpoint = {Size = c.Size, Data = tx.payload(c)}}) or out
end

-- visibleRecord returns the core.Record for an index entry, or nil. The
-- history of a leased message comes with its slot, as a second result.
function tx.visibleRecord(kind, e)
  if kind == 'failed' then
    local _, _, f = tx.resolveFailed(e)
    if tx.queue(f.Queue):hides('failed') then return nil end
    local value = {Queue = f.Queue, ID = f.ID, FailedAt = f.FailedAt, Message = exportMessage(f.Message)}
    return {Key = 'failed ' .. e.key, Value = {'Failed', value}}
  elseif kind == 'note' or kind == 'periodic' then
    local key = kind .. ' ' .. e.key
    local _, queue, name = splitKey(key)
    local recordType = kind == 'note' and tx.noteType(name) or 'Periodic'
    if recordType == 'RemovalNote' then refuse('unfinishedRemoval', queue) end
    local r = get(plainRecord, key) or mismatch(e)
    local owner = recordType == 'HistoryNote' and tx.queue(queue):slot(r.ID).Claimed
    if owner and leased(owner) and name == 'history:' .. owner.Generation then return nil end
    tx.bytes = tx.bytes + #(r.Result or '') + #(r.Error or '') + #(r.Payload or '')
    tx.bytes = tx.bytes + textBytes(r.Attempts or NONE)
    if r.Message then r = with(r, {Message = exportMessage(tx.retainedMessage(r))}) end
    return {Key = key, Value = {recordType, r}}
  elseif kind == 'group' then
    return {Key = 'group ' .. e.key, Value = {'Group', get(groupRecord, 'group ' .. e.key) or mismatch(e)}}
  elseif kind == 'queue' then
    if tx.queue(e.id).Removal == 'queue' then return nil end
    local r = decodeQueue(encodeQueue((tx.queue(e.id):visible())))
    local n = r.Counts
    r.Counts = {
      Ready = n.ready, Scheduled = n.scheduled, Blocked = n.blocked, Processing = n.processing, Failed = n.failed,
      Waiting = n.waiting, Periodic = n.periodic, Expiring = n.expiring,
    }
    r.Revision, r.Removal = nil, nil
    return {Key = 'queue ' .. e.id, Value = {'Queue', r}}
  end
  local name, member = string.match(e.member, '^([^ ]*) (.*)')
  local q = tx.queue(name)
  local _, m = q:resolve(q:index(kind):entry(member))
  local s = q:visibleSlot(e.id)
  if m ~= s.front then return nil end
  local value = {Pending = exportMessage(s.Pending), Claimed = exportMessage(s.Claimed)}
  local history = leased(m) and {
    Key = 'note ' .. name .. ' history:' .. m.Generation, Value = {'HistoryNote', q:historyWith(e.id, m, 'released', '', 0)},
  }
  return {Key = 'slot ' .. name .. ' ' .. e.id, Value = {'Slot', value}}, history
end

function calls.exportRecords(cursor, limit)
  local records, h = {}, tx.header
  local out = {Records = records, Revision = h.Revision, Marker = h.Marker}
  local first, last = string.match(cursor, '^(%d+) (.*)')
  limit = max(1, min(limit, MAX_CLAIM))
  for i = tonumber(first or 1), #EXPORTED do
    for _, e in ipairs(index(EXPORTED[i] .. ' '):entries(last and last .. '\0' or '', LAST, limit)) do
      local record, history = tx.visibleRecord(EXPORTED[i], e)
      records[#records + 1], limit = record, limit - 1
      if history then records[#records + 1] = history end
      if limit == 0 or tx.bytes >= EXPORT_BYTES or work > STEP_WORK then
        out.Next = i .. ' ' .. e.member
        return out
      end
    end
    last = nil
  end
  if h.Fence > 0 then records[#records + 1] = {Key = 'fence', Value = {'uint64', h.Fence}} end
  return out
end

local function importMessage(m)
  if not m then return nil end
  local data = m.Payload.Data
  m.Payload, m.Size, m.Lease, m.Meta = tx.newToken(), #data, nil, m.Meta or nil
  addPayload(m.Payload, data)
  if tx.checkpointOf(m) then m.Meta.Checkpoint = tx.newCheckpoint(m.Meta.Checkpoint.Data) end
  return m
end

-- importRecord stores r, or deletes the record if r is false.
function tx.importRecord(key, r)
  local kind, name, rest = splitKey(key)
  if kind == 'slot' then
    local q = tx.queue(name)
    local old = q:slot(rest)
    for _, m in ipairs(messages(old)) do tx.removeContents(m) end
    q:putSlot(rest, old, r and newSlot(importMessage(r.Pending), importMessage(r.Claimed)) or EMPTY_SLOT)
  elseif kind == 'failed' then
    local old = get(failedRecord, key)
    if old then
      tx.queue(old.Queue):writeFailed(name, rest, old, false)
      tx.removeContents(old.Message)
    end
    if r then tx.queue(r.Queue):addFailed(name, rest, r.ID, importMessage(r.Message), r.FailedAt) end
  elseif kind == 'note' then
    if r and r.Message then r.Message = encodeMessage(importMessage(r.Message)) end
    tx.queue(name):deleteNote(rest)
    tx.queue(name):putNote(rest, r or NONE)
  elseif kind == 'periodic' then
    tx.queue(name):putPeriodic(rest, r or NONE)
  elseif kind == 'group' then
    tx.queue(name):importGroup(rest, r)
  elseif kind == 'queue' then
    local q = tx.queue(name)
    for field, value in pairs(r or {}) do
      if field ~= 'Counts' and field ~= 'WaitingSince' then q[field] = value end
    end
    q.touched, q.deleted = true, not r
  elseif kind == 'fence' then
    assign(tx.header, 'Fence', r or 0)
  else
    error('cannot import ' .. key)
  end
end

function calls.importRecords(old, new, records)
  local h = tx.header
  if (h.Marker or '') ~= old or old == '' and (h.Fence > 0 or index('queue '):first('', LAST)) then refuse('marker') end
  assign(h, 'Marker', new ~= '' and new or nil)
  for _, r in ipairs(records) do tx.importRecord(r.Key, r.Value and r.Value[2]) end
end

-- dropSkipped fails a message as a claim would for its damage, purges it, and
-- keeps only its outcome. It does nothing if the message is gone.
function Queue:dropSkipped(skipped)
  local id, generation, namespace, name = skipped.ID, skipped.Generation, skipped.Namespace, skipped.FailedName
  local s = self:slot(id)
  local live = selected(s, generation)[1]
  local failure = self:outcomeNote(id, generation)
  if live then
    local m = copyMessage(live)
    m.LastError = 'damaged payload: skipped by a backup, restore or copy'
    self:count('Damaged')
    namespace, name = self.Namespace, self:giveUp(id, s, m)
  elseif failure.FailedName then -- a skipped child may have failed it
    namespace, name = failure.Namespace or '', failure.FailedName
  end
  local f = get(failedRecord, failedKey(namespace, name))
  if f and f.Message.Generation == generation then self:purge(namespace, name, f) end
  local n, note = self:outcomeNote(id, generation)
  if n.Message then
    self:dropNote(note)
    n = with(n, {})
    n.Message = nil
    self:putNote(note, n)
  end
end

function calls.dropSkipped(marker, list)
  if tx.header.Marker ~= marker then refuse('marker') end
  for _, skipped in ipairs(list) do tx.queue(skipped.Queue):dropSkipped(skipped) end
end
