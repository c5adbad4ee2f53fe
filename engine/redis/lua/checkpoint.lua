-- Meta.Checkpoint is {Payload = name, Size = bytes}, so that tx.payload reads it
-- like the payload of a message.

function tx.checkpointOf(m)
  return m.Meta and m.Meta.Checkpoint
end

-- removeContents removes the payload and the checkpoint of m.
function tx.removeContents(m)
  removePayload(m.Payload)
  if tx.checkpointOf(m) then removePayload(m.Meta.Checkpoint.Payload) end
end

function tx.newCheckpoint(data)
  local name = tx.newToken()
  addPayload(name, data)
  return {Payload = name, Size = #data}
end

-- isSteps is rules.IsSteps.
local function isSteps(data)
  return string.find(data, '^{"holdfast_steps":') ~= nil
end

function tx.saveCheckpoint(r, data)
  local q, s = tx.claimed(r)
  local old = tx.checkpointOf(s.Claimed)
  local stored = old and readPayload(old.Payload)
  if stored and #stored == old.Size then -- anything may replace a damaged one
    if stored == data then return end
    if isSteps(stored) ~= isSteps(data) then refuse('mixedCheckpoint') end
  end
  if old then removePayload(old.Payload) end
  local m = copyMessage(s.Claimed)
  m.Meta = {}
  for field, value in pairs(tx.withoutNotAfter(s.Claimed).Meta or NONE) do m.Meta[field] = value end
  m.Meta.Checkpoint = tx.newCheckpoint(data)
  -- Progress restarts the counts. The end of this attempt is the first to
  -- count, even if a reap has come before the save.
  local running = unreaped(m)
  m.Meta.UncountedExpiries, m.Meta.EarlierFailures, m.Meta.Snoozes = running.Expiries, failures(running) - 1, nil
  m.Lease = advanced(m.Lease)
  q:putSlot(r.ID, s, newSlot(s.Pending, m))
end
