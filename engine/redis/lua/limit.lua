local WINDOW_SLICES = 16

local function publicSettings(s)
  return s ~= NONE and with(s, {Retention = s.Retention and s.Retention * 1000, Per = s.Per and s.Per * 1000})
end

function calls.setSettings(name, s, only)
  local q = tx.writable(name)
  local settings = with(q.Settings, {})
  for _, setting in ipairs(only) do
    if setting == 'retention' then settings.Retention = s.Retention end
    if setting == 'max_pending' then settings.MaxPending = s.MaxPending end
    if setting == 'concurrency' then settings.Concurrency = s.Concurrency end
    if setting == 'rate' then settings.Rate, settings.Per = s.Rate, s.Per end
  end
  if equal(q.Settings, settings) then return end
  q.Settings, q.Extended, q.Window = settings, true, settings.Rate ~= nil and q.Window
end

function Queue:pending()
  return self.Counts.ready + self.Counts.scheduled + self.Counts.blocked
end

function Queue:window()
  local list, per = {}, self.Settings.Per
  for _, c in ipairs(self.Window or NONE) do
    if tx.now - per < c.At and c.At <= tx.now + min(per, MAX_STEP_BACK) then list[#list + 1] = c end
  end
  return list
end

function Queue:countClaim()
  local list, slice = self:window(), math.floor(self.Settings.Per / WINDOW_SLICES) + 1
  local last = list[#list]
  if last and math.floor(last.At / slice) >= math.floor(tx.now / slice) then
    list[#list] = {At = max(tx.now, last.At), Count = last.Count + 1}
  else
    list[#list + 1] = {At = tx.now, Count = 1}
  end
  self.Window = list
end

function Queue:freeSlots()
  return max(0, (self.Settings.Concurrency or MAX_NUMBER) - self.Counts.processing)
end

-- allowance returns how many messages a claim may take now. If only the rate
-- limit makes that none, it also returns when that may change.
function Queue:allowance()
  local free, left = self:freeSlots(), self.Settings.Rate
  if free == 0 or not left then return free end
  local list = self:window()
  for _, c in ipairs(list) do left = left - c.Count end
  if left <= 0 then return 0, list[1].At + self.Settings.Per end
  return min(free, left)
end

-- stillLimited reports whether the operation need not wake consumers: no slot is
-- free, or they already wait for the time at which the rate allows more.
function Queue:stillLimited()
  local allowed, refill = self:allowance()
  if not refill then return allowed == 0 end
  local old = setmetatable(decodeQueue(self.stored or EMPTY_QUEUE), Queue)
  return not old:paused() and old.Counts.ready > 0 and select(2, old:allowance()) == refill
end
