-- Reads for salvage.go. They run without tx.begin, and use neither the index nor
-- the header's counts.

local SALVAGE_STEP = 32 -- HSCAN also reads the values, which may be large

-- hashCall returns false if the key is not a hash.
local function hashCall(...)
  local reply = redis.pcall(...)
  if type(reply) ~= 'table' or not reply.err then return reply end
  if not find(reply.err, 'WRONGTYPE') then error(reply) end
  return false
end

local function storedMessage(m)
  if not m then return nil end
  local out, l, c = copyMessage(m), m.Lease, tx.checkpointOf(m)
  out.Payload, out.Size = {Object = m.Payload, Size = m.Size}, nil
  out.Lease = l and {Deadline = l.Deadline, Label = l.Label, Fence = l.Fence, ClaimedAt = l.ClaimedAt}
  return c and edited(out, {Checkpoint = {Object = c.Payload, Size = c.Size}}) or out
end

-- storedRecord returns the Value of a core.Record. It raises an error if data is
-- not such a record.
local function storedRecord(key, data)
  local kind, _, name = splitKey(key)
  if kind == 'slot' then
    local s = decodeWith(slotRecord, data)
    return {'Slot', {Pending = storedMessage(s.Pending), Claimed = storedMessage(s.Claimed)}}
  elseif kind == 'failed' then
    local f = decodeWith(failedRecord, data)
    return {'Failed', with(f, {Message = storedMessage(f.Message)})}
  elseif kind == 'note' then
    local n = decodeWith(plainRecord, data)
    return {tx.noteType(name), with(n, {Message = storedMessage(tx.retainedMessage(n))})}
  elseif kind == 'periodic' then
    return {'Periodic', decodeWith(plainRecord, data)}
  elseif kind == 'group' then
    return {'Group', decodeWith(groupRecord, data)}
  end
  assert(kind == 'queue')
  local q = decodeQueue(decodeWith(queueRecord, data))
  q.Counts, q.Revision = {Processing = max(0, q.Counts.processing)}, nil
  return {'Queue', q}
end

-- Each step returns the fields of a hash after a cursor, which is empty at the
-- start and at the end. After a failover the scan starts again.
local function scanStep(key, cursor)
  local server, position = string.match(cursor, '(.*) (.*)')
  local page = hashCall('HSCAN', key, server == tx.server() and position or '0', 'COUNT', SALVAGE_STEP) or {'0', {}}
  return page[2], page[1] ~= '0' and tx.server() .. ' ' .. page[1]
end

function calls.salvageState()
  local fields = hashCall('HMGET', RECORDS, 'format', 'header') or {}
  if not keysPresent() then refuse('noStore') end
  local versioned = fields[1] and find(fields[1], '^holdfast %d+$')
  if versioned and not READABLE[fields[1]] then refuse('unknownFormat', sub(fields[1], 1, 40), FORMAT) end
  local ok, h = pcall(decodeWith, plainRecord, fields[2])
  if not (ok and type(h.ID) == 'string' and type(h.Records) == 'number' and type(h.Fence) == 'number') then h = NONE end
  if not versioned and not h.ID and not hashCall('HLEN', PAYLOADS) then refuse('foreign') end
  if h.Marker then refuse('copying') end
  return {
    Header = fields[2], ID = h.ID, Fence = h.Fence, HasFormat = READABLE[fields[1]],
    Records = hashCall('HLEN', RECORDS), WantRecords = h.Records,
    IndexChanged = h.ID and redis.pcall('ZCARD', INDEX) ~= h.Entries,
  }
end

-- Each value is packed by itself, so that one that Go cannot decode spoils no other.
function calls.salvageRecords(cursor)
  local fields, more = scanStep(RECORDS, cursor)
  local values = {}
  for i = 1, #fields, 2 do
    local ok, record = pcall(storedRecord, fields[i], fields[i + 1])
    values[#values + 1] = {Name = fields[i], Packed = cmsgpack.pack(false, ok and record)}
  end
  return {Fields = values, Next = more}
end

function calls.salvagePayloads(cursor)
  local fields, more = scanStep(PAYLOADS, cursor)
  local names = {}
  for i = 1, #fields, 2 do
    if not find(fields[i], marker(''), 1, true) then names[#names + 1] = {Name = fields[i]} end
  end
  return {Fields = names, Next = more}
end

function calls.salvageRecord(key)
  return hashCall('HGET', RECORDS, key)
end

function calls.salvagePayload(name)
  return hashCall('HGET', PAYLOADS, name)
end
