-- The entry point. The arguments are the expected store ID (empty when opening), random
-- text (empty for a read), a test's clock (normally empty), and
-- then the operations.
--
-- The reply has two arrays: the refusal and result of each operation that ran,
-- and the payloads that they refer to. now, once and notify come from package
-- conn.

local FIRST_OPERATION = 4

local inherit = {__index = tx}

local function dispatch(name, ...)
  if name == 'ticked' then -- core.Op.Ticked; the operation follows
    tx.ticked = true
    return dispatch(...)
  end
  if name == 'create' or sub(name, 1, 7) == 'salvage' then return calls[name](...) end
  if not tx.header then tx.begin() end
  if tx.header.Marker and name ~= 'open' and name ~= 'exportRecords' and name ~= 'importRecords' and name ~= 'dropSkipped'
    and name ~= 'checkCopiedRecords' and name ~= 'checkCopiedIndex' then
    refuse('copying')
  end
  return calls[name](...)
end

-- update runs one operation, and rolls back its changes if it is refused.
function tx.update(request)
  local mark, payloads = undoTop, #tx.payloads
  workBefore = work
  tx.previous = tx.queues or NONE -- merged calls mostly use the same queue
  tx.queues, tx.promoted, tx.delivered, tx.bytes = {_ = nil}, 0, 0, 0
  if tx.ticked or tx.removing then tx.ticked, tx.removing = nil, nil end
  tx.acked = nil
  if tx.lateChecked or tx.uncapped then tx.lateChecked, tx.moreLate, tx.uncapped = nil, nil, nil end
  local err, result = catchAbort(dispatch, cmsgpack.unpack(request))
  if err then
    tx.rollback(mark)
    tx.queues = nil
    for i = #tx.payloads, payloads + 1, -1 do tx.payloads[i], tx.payloadNames[i] = nil, nil end
  elseif tx.writing then
    for _, q in next, tx.queues do q:save() end
  end
  work = work + (#request + tx.bytes) / 1024
  return cmsgpack.pack(err, result or false)
end

local function run()
  local args, results = tx.args, {nil}
  for i = FIRST_OPERATION, #args do
    results[#results + 1] = tx.update(args[i])
    if work > STEP_WORK then break end -- the client sends the rest again
  end
  local changed = tx.writing and undoTop > 0
  if changed then
    tx.notifyWaiters()
    tx.commit()
  end
  return {results, tx.payloadNames}, changed
end

-- attach replaces the names of the payloads with their bytes. When a lost reply
-- is sent again, a payload that has been removed since is empty.
local function attach(reply, replayed)
  if replayed then
    for i, name in ipairs(reply[2]) do tx.payloads[i] = readPayload(name) or '' end
  end
  return {reply[1], tx.payloads}
end

return function(keys, args)
  if stored then trimCaches() end -- the previous run has raised an error
  RECORDS, INDEX, PAYLOADS = keys[1], keys[2], keys[3]
  tx = setmetatable({
    args = args, storeID = args[1], random = args[2], writing = args[2] ~= '',
    now = now, micros = 999, -- now is rounded down, and no delay may end early
    events = {_ = nil}, payloads = {}, payloadNames = {},
    -- Declaring these saves growing the table.
    format = nil, header = nil, previous = nil, queues = nil, tokens = nil, tokenPrefix = nil, acked = nil,
    promoted = 0, delivered = 0, bytes = 0,
  }, inherit)
  if args[3] ~= '' then tx.now, tx.micros = cmsgpack.unpack(args[3]) end
  undo, undoTop = undo or newList(64), 0
  stored, written, kinds = {a = nil, b = nil, c = nil}, {a = nil, b = nil, c = nil}, {a = nil, b = nil, c = nil}
  fetched, newPayloads = {a = nil, b = nil, c = nil}, {_ = nil}

  local reply = once(run, attach)

  -- A large run must not hold its memory until the next one.
  tx, fetched, stored, written, kinds, newPayloads = nil, nil, nil, nil, nil, nil
  trimCaches()
  return reply
end
