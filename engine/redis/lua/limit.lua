local WINDOW_SLICES = 16

local function publicRate(count, per)
  return count and {Count = count, Per = per * 1000}
end

local function publicSettings(s)
  return s ~= NONE and {
    Retention = s.Retention and s.Retention * 1000, MaxPending = s.MaxPending,
    Concurrency = s.Concurrency, Rate = publicRate(s.Rate, s.Per),
    GroupConcurrency = s.GroupConcurrency, GroupRate = publicRate(s.GroupRate, s.GroupPer),
  }
end

-- A field of edit, or namespace, is false to leave that setting as it is.
function calls.setSettings(name, edit, namespace)
  local q = tx.writable(name)
  local settings, before = with(q.Settings, {}), q:groupLimit()
  if namespace then q.Namespace = namespace end
  for field, value in pairs(edit) do
    if value == 0 then
      settings[field] = nil
    elseif value then
      settings[field] = value
    end
  end
  if not equal(q.Settings, settings) then
    q.Settings, q.Extended, q.Window = settings, true, settings.Rate ~= nil and q.Window
  end
  if not equal(before, q:groupLimit()) then q:startReview() end
  return q:reviewGroups(REMOVE_STEP)
end

function Queue:pending()
  return self.Counts.ready + self.Counts.scheduled + self.Counts.blocked
end

-- A limit has the fields Concurrency, Rate and Per. A queue's own is its Settings.
function Queue:groupLimit()
  local s = self.Settings
  if not (s.GroupConcurrency or s.GroupRate or s.GroupPer) then return NONE end
  return {Concurrency = s.GroupConcurrency, Rate = s.GroupRate, Per = s.GroupPer}
end

-- The time defaults to tx.now, also in allowance.
function tx.currentWindow(limit, window, time)
  local list, per, at = {}, limit.Per or 0, time or tx.now
  for _, c in ipairs(window or NONE) do
    if at - per < c.At and c.At <= at + min(per, MAX_STEP_BACK) then list[#list + 1] = c end
  end
  return list
end

function tx.countedWindow(limit, window)
  if not limit.Rate then return false end
  local list, slice = tx.currentWindow(limit, window), math.floor(limit.Per / WINDOW_SLICES) + 1
  local last = list[#list]
  if last and math.floor(last.At / slice) >= math.floor(tx.now / slice) then
    list[#list] = {At = max(tx.now, last.At), Count = last.Count + 1}
  else
    list[#list + 1] = {At = tx.now, Count = 1}
  end
  return list
end

function tx.freeSlots(limit, processing)
  return max(0, (limit.Concurrency or MAX_NUMBER) - processing)
end

-- allowance returns how many messages a claim may take now. If only the rate
-- makes that none, it also returns when it allows one again.
function tx.allowance(limit, processing, window, time)
  local free, left = tx.freeSlots(limit, processing), limit.Rate
  if free == 0 or not left then return free end
  local list = tx.currentWindow(limit, window, time)
  for i = #list, 1, -1 do
    left = left - list[i].Count
    if left <= 0 then return 0, list[i].At + limit.Per end
  end
  return min(free, left)
end

function Queue:allowance()
  return tx.allowance(self.Settings, self.Counts.processing, self.Window)
end
