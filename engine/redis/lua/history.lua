local MAX_HISTORY, MAX_HISTORY_BYTES, MAX_ATTEMPT_ERROR_BYTES = 16, 2048, 256
local RELEASES = {released = true, snoozed = true, unhandled = true}

-- attempts returns a copy of the history of m without the attempt number except.
function Queue:attempts(m, except)
  local list = {}
  if m.Attempts == 0 then return list end
  for _, a in ipairs(self:storedNote('history:' .. m.Generation).Attempts or NONE) do
    if a.Number ~= except then list[#list + 1] = a end
  end
  return list
end

local function textBytes(list)
  local n = 0
  for _, a in ipairs(list) do n = n + #(a.Worker or '') + #(a.Error or '') end
  return n
end

-- leastImportant returns the position of the attempt to drop first.
local function leastImportant(list)
  for i = 1, #list - 1 do
    if RELEASES[list[i].Ended] then return i end
  end
  return 1
end

function Queue:historyWith(id, m, ended, cause, endedAt)
  local l = m.Lease
  local list = self:attempts(m, m.Attempts)
  list[#list + 1] = {
    Number = m.Attempts, StartedAt = l.ClaimedAt, Millis = max(0, endedAt - l.ClaimedAt), Ended = ended,
    Worker = l.Label ~= '' and l.Label or nil, Error = cause ~= '' and cutText(cause, MAX_ATTEMPT_ERROR_BYTES) or nil,
  }
  while #list > MAX_HISTORY or textBytes(list) > MAX_HISTORY_BYTES do table.remove(list, leastImportant(list)) end
  return {ID = id, Attempts = list}
end

function Queue:recordAttempt(id, m, ended, cause)
  local endedAt = tx.now
  if ended == 'reaped' and m.Lease.Deadline ~= 0 then endedAt = min(endedAt, m.Lease.Deadline) end
  self:putNote('history:' .. m.Generation, self:historyWith(id, m, ended, cause, endedAt))
end

function tx.reapError(cause)
  return cause == 'deadline' and 'the lease expired' or 'an operator ended the lease'
end

function Queue:recordReap(id, m, cause)
  self:recordAttempt(id, m, 'reaped', tx.reapError(cause))
end

function Queue:history(m)
  local out = {}
  for i, a in ipairs(self:attempts(m, leased(m) and m.Attempts)) do
    out[i] = {
      Number = a.Number, StartedAt = a.StartedAt, Duration = (a.Millis or 0) * 1000,
      Worker = a.Worker, Ended = a.Ended, Error = a.Error,
    }
    if a.Ended == 'snoozed' then out[i].Ended, out[i].Delayed = 'released', true end
  end
  if leased(m) then out[#out + 1] = {Number = m.Attempts, StartedAt = m.Lease.ClaimedAt, Worker = m.Lease.Label} end
  return out
end
