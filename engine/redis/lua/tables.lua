-- Records and payloads, and the commit. doc.go describes the three keys.

local RECORDS, PAYLOADS -- their keys

-- Commits write FORMAT. The records of every format since release 0.1.0 are readable.
local FORMAT = 'holdfast 5'
local READABLE = {['holdfast 4'] = true, [FORMAT] = true}

-- In these tables, false means that there is no value.
local stored, written, kinds -- records by key
local fetched -- encoded records by key, read before get needs them
local newPayloads -- by name

local function decodeWith(kind, data)
  return kind.decode(cmsgpack.unpack(data))
end

-- A run mostly reads records that recent commits wrote. A library keeps those of
-- the kinds that are marked as cached, and skips decoding while the server has the
-- same bytes. So an entry cannot be stale. Reads, such as Verify, always decode.
local MAX_CACHED, MAX_CACHED_BYTES = 256, 1024 -- records, indexes or work; size of a record
local lastData, lastRecords, lastCount = {a = nil, b = nil, c = nil}, {a = nil, b = nil, c = nil}, 0 -- by key
local lastQueues = {} -- the working copies of the last commit's last operation, by name
local lastQueueKey = 'queue ' -- begin fetches this record along with the header

-- remember adds a record to the cache, or removes it if data is nil.
local function remember(key, data, record)
  lastCount = lastCount + (data and 1 or 0) - (lastData[key] and 1 or 0)
  lastData[key], lastRecords[key] = data, record
end

-- trimCaches runs between two runs. A cached slot refers to its indexes, so both
-- caches are emptied together. A large run must not hold its memory until the next.
local function trimCaches()
  if lastCount > MAX_CACHED or indexCount > MAX_CACHED or work > MAX_CACHED then
    lastData, lastRecords, lastCount = {}, {}, 0
    indexes, indexCount, scanned, changed, changedTop, undo = {}, 0, {}, {}, 0, nil
  end
  work = 0
  resetIndexes()
end

local function decode(kind, key, data)
  if data and lastData[key] == data and tx.writing then
    -- Other records are immutable, but this run may change the header and then fail.
    if key == 'header' then lastData[key] = true end
    return lastRecords[key]
  end
  local ok, record = pcall(decodeWith, kind, data)
  return ok and record or refuse('inconsistent', 'unreadable record', key)
end

-- get returns the record under key, or false.
local function get(kind, key)
  work = work + 1 -- spend(1), without the cost of a call
  if work - workBefore > MAX_WORK then refuse('tooMuchWork') end
  local record = written[key]
  if record == nil then record = stored[key] end
  if record == nil then
    local data = fetched[key]
    if data == nil then data = redis.call('HGET', RECORDS, key) end
    if data then work = work + #data / 1024 end
    record = data and decode(kind, key, data)
    stored[key] = record
  end
  return record
end

-- prefetch reads records with one command, which is cheaper than one for each.
local function prefetch(keys)
  local values = redis.call('HMGET', RECORDS, unpack(keys))
  for i = 1, #keys do fetched[keys[i]] = values[i] end
end

-- set stores a record, or deletes it if record is false.
local function set(kind, key, record)
  if stored[key] == nil then get(kind, key) end
  kinds[key] = kind
  assign(written, key, record)
end

-- A payload's name is never reused, so it always means the same bytes.
local function addPayload(name, data)
  assign(newPayloads, name, data)
end

local function removePayload(name)
  if newPayloads[name] then assign(newPayloads, name, nil) else assign(newPayloads, name, false) end
end

local function readPayload(name)
  return newPayloads[name] or redis.call('HGET', PAYLOADS, name)
end

-- marker keeps the index and the payloads from becoming empty, which would
-- delete their keys. It is longer than 64 bytes so that the server does not use
-- its compact encoding for small keys, which is searched linearly.
local function marker(id)
  return '# Do not change this key. It is part of the Holdfast store ' .. id
end

local function keysPresent()
  return redis.call('EXISTS', RECORDS, INDEX, PAYLOADS) > 0
end

local function expect(want, command, key, ...)
  local got = redis.pcall(command, key, ...)
  if got == want then return end
  if type(got) == 'table' and not find(got.err, 'WRONGTYPE') then error(got) end
  refuse('inconsistent', 'something else has changed or deleted the key', key)
end

-- begin reads the header and checks that the keys are as the last commit left
-- them. A store that has lost a key or an entry must not look empty.
function tx.begin()
  local fields = redis.pcall('HMGET', RECORDS, 'format', 'header', lastQueueKey)
  if fields.err and not find(fields.err, 'WRONGTYPE') then error(fields) end
  if not fields[1] then
    if tx.storeID ~= '' then refuse('vanished') end
    refuse(keysPresent() and 'foreign' or 'noStore')
  end
  if not READABLE[fields[1]] then refuse('unknownFormat', sub(fields[1], 1, 40), FORMAT) end
  local h = decode(plainRecord, 'header', fields[2])
  if tx.storeID ~= '' and tx.storeID ~= h.ID then refuse('vanished') end
  expect(h.Records, 'HLEN', RECORDS)
  expect(h.Entries, 'ZCARD', INDEX)
  expect(1, 'HEXISTS', PAYLOADS, marker(h.ID)) -- one lost payload fails only its message
  tx.format, tx.header, fetched[lastQueueKey] = fields[1], h, fields[3]
end

-- create takes the place of begin for a new store.
function calls.create(id, copyMarker)
  if keysPresent() then
    tx.begin()
    refuse('exists')
  end
  tx.header = {
    ID = id, Created = max(1, tx.now), Revision = -1, Fence = 0, Deletions = 0, Records = 2, Entries = 0, Payloads = 0,
    Marker = copyMarker ~= '' and copyMarker or nil,
  }
  index(''):set(marker(id), true)
  addPayload(marker(id), '')
end

function calls.open()
  return tx.header.ID
end

local function requirePermission(command, key)
  if not redis.acl_check_cmd(command, key, '0', '0') then
    error(redis.error_reply('NOPERM this user may not run ' .. command .. ' on ' .. key))
  end
end

local function write(command, key, list)
  local n = #list
  for i = 1, n, 2000 do -- unpack fails near 8,000 values
    redis.call(command, key, unpack(list, i, n < i + 1999 and n or i + 1999))
  end
end

-- commit writes the buffered changes. The server does not roll a script back, so
-- everything that can fail comes before the first write.
function tx.commit()
  local h, put, delete, putPayloads, deletePayloads = tx.header, newList(undoTop > 32 and 16 or 8), {nil, nil}, {nil, nil}, {}
  lastQueues = tx.queues or {}
  for key, record in next, written do
    if record then
      local kind = kinds[key]
      local data = cmsgpack.pack(kind.encode(record))
      append(put, key, data)
      if kind.cached and #data <= MAX_CACHED_BYTES and lastCount <= MAX_CACHED then remember(key, data, record) end
      if kind == queueRecord then lastQueueKey = key end
      if not stored[key] then h.Records = h.Records + 1 end
    elseif stored[key] then
      delete[#delete + 1] = key
      if lastData[key] then remember(key, nil, nil) end
    end
  end
  for name, data in next, newPayloads do
    if data then append(putPayloads, name, data) else deletePayloads[#deletePayloads + 1] = name end
  end
  local add, remove = indexChanges()
  h.Revision, h.Records = h.Revision + 1, h.Records - #delete
  h.Entries, h.Payloads = h.Entries + #add / 2 - #remove, h.Payloads + #putPayloads / 2 - #deletePayloads
  remember('header', cmsgpack.pack(h), h)
  append(put, 'header', lastData.header)
  if tx.format ~= FORMAT then append(put, 'format', FORMAT) end -- creates or upgrades the store

  if putPayloads[1] then requirePermission('HSET', PAYLOADS) end
  if add[1] then requirePermission('ZADD', INDEX) end
  if remove[1] then requirePermission('ZREM', INDEX) end
  if delete[1] then requirePermission('HDEL', RECORDS) end
  if deletePayloads[1] then requirePermission('HDEL', PAYLOADS) end
  write('HSET', RECORDS, put) -- if this is denied, nothing has been written
  if putPayloads[1] then write('HSET', PAYLOADS, putPayloads) end
  write('ZADD', INDEX, add)
  write('ZREM', INDEX, remove)
  if delete[1] then write('HDEL', RECORDS, delete) end
  if deletePayloads[1] then write('HDEL', PAYLOADS, deletePayloads) end
end
