local INDEFINITELY = MAX_MILLIS + 1

local NO_GROUP = {
  Turn = 0, Paused = false, Pause = NO_PAUSE, Window = false, Pending = 0, Ready = 0, Processing = 0,
  Priority = 0, HeldUntil = 0, Expires = 0, Pauses = NO_PAUSES,
}

local function copyGroup(g)
  return {
    Turn = g.Turn, Paused = g.Paused, Pause = g.Pause, Window = g.Window, Pending = g.Pending, Ready = g.Ready,
    Processing = g.Processing, Priority = g.Priority, HeldUntil = g.HeldUntil, Expires = g.Expires, Pauses = g.Pauses,
  }
end

local groupRecord = {
  cached = true,
  encode = function(g)
    return {
      g.Turn, g.Paused, g.Pause.At, g.Pause.Until, g.Window, g.Pending, g.Ready, g.Processing, g.Priority, g.HeldUntil, g.Expires,
      g.Pauses.Since, g.Pauses.RenewedUntil,
    }
  end,
  decode = function(a)
    assert(#a == 11 or #a == 13) -- release 0.1.0 wrote 11
    return {
      Turn = a[1], Paused = a[2], Pause = {At = a[3], Until = a[4]}, Window = a[5], Pending = a[6], Ready = a[7],
      Processing = a[8], Priority = a[9], HeldUntil = a[10], Expires = a[11],
      Pauses = a[12] and {Since = a[12], RenewedUntil = a[13]} or NO_PAUSES,
    }
  end,
}

function Queue:group(name)
  return get(groupRecord, 'group ' .. self.name .. ' ' .. name) or NO_GROUP
end

function Queue:memberIndex(name)
  return index('member ' .. self.name .. ' ' .. name .. '\t')
end

-- pausedMember returns the member of a group in the index paused, or nil.
local function pausedMember(name, g)
  if g.Ready > 0 and g.Pauses.Since ~= 0 and (tx.endless(g) or g.Pauses.RenewedUntil ~= 0) then
    return number(g.Pauses.Since) .. '\t' .. name
  end
end

-- groupIndexKey returns the Index and the member of a group in turn, hold or
-- drained, or nil.
function Queue:groupIndexKey(name, g)
  if g.Ready == 0 and g.Expires > 0 then return index('drained '), timeKey(g.Expires, self.name, name) end
  if g.Ready == 0 or g.HeldUntil == INDEFINITELY then return nil end
  local place = number(MAX_PRIORITY - g.Priority) .. ' ' .. number(g.Turn) .. '\t' .. name
  if g.HeldUntil == 0 then return self:index('turn'), place end
  return self:index('hold'), number(g.HeldUntil) .. ' ' .. place
end

function Queue:resolveGroup(e)
  local g = self:group(e.id)
  local x, member = self:groupIndexKey(e.id, g)
  if e.index == self:index('paused') then x, member = e.index, pausedMember(e.id, g) end
  if x ~= e.index or member ~= e.member then mismatch(e) end
  return g
end

local function groupOf(m)
  return m.Meta and m.Meta.Group or ''
end

-- addToGroup counts m n times in g, if it is a message of that group. It never
-- lowers Priority, which is an upper bound until putGroup corrects it.
local function addToGroup(g, name, m, n)
  if groupOf(m) ~= name then return end
  local count = m.State == 'processing' and 'Processing' or 'Pending'
  g[count] = g[count] + n
  if m.State == 'ready' then
    g.Ready = g.Ready + n
    g.Priority = max(g.Priority, meta(m).Priority or 0)
  end
end

local function claimedFrom(name, old, s)
  local before, m = old.front, s.Claimed
  return before and m and m.Generation == before.Generation and m.Attempts > before.Attempts and groupOf(m) == name
end

function Queue:countInGroup(name, old, s)
  local before = name == '' and NO_GROUP or self:group(name)
  local g, claimed = copyGroup(before), claimedFrom(name, old, s)
  if old.Claimed then addToGroup(g, name, old.Claimed, -1) end
  if old.Pending then addToGroup(g, name, old.Pending, -1) end
  if s.Claimed then addToGroup(g, name, s.Claimed, 1) end
  if s.Pending then addToGroup(g, name, s.Pending, 1) end
  if name ~= '' then
    if before.Pending + before.Processing == 0 then g.Turn = self:newTurn() end
    if claimed then self:takeTurn(g) end
    self:putGroup(name, g, before)
  elseif claimed or g.Pending + g.Processing > 0 and g.Pending + g.Processing == self:ungroupedCount() then
    self.Groups = with(self.Groups, {UngroupedTurn = self.Groups.LastTurn})
  end
end

function Queue:countInGroups(old, s)
  local a, b = old.Claimed and groupOf(old.Claimed), old.Pending and groupOf(old.Pending)
  local c, d = s.Claimed and groupOf(s.Claimed), s.Pending and groupOf(s.Pending)
  if a then self:countInGroup(a, old, s) end
  if b and b ~= a then self:countInGroup(b, old, s) end
  if c and c ~= a and c ~= b then self:countInGroup(c, old, s) end
  if d and d ~= a and d ~= b and d ~= c then self:countInGroup(d, old, s) end
end

-- putGroup derives the other fields of g and stores it. g is the stored group, or
-- a changed copy that the caller no longer uses. Passing the stored group as old
-- saves looking it up.
function Queue:putGroup(name, g, old)
  old = old or self:group(name)
  if g == old then g = copyGroup(g) end
  if g.Pause.Until ~= 0 and tx.pauseEnd(g.Pause) then
    self:reviewIfSetBack(g.Pause.At, g.Pause.Until - g.Pause.At)
  else
    g.Pause = NO_PAUSE
  end
  local untimed = g.Pauses.Since == 0 and tx.endless(g)
  if untimed then g.Pauses = {Since = max(1, g.Pause.At), RenewedUntil = 0} end
  local limit, windowEnd = g.Window and self:groupLimit(), 0
  local window = limit and tx.currentWindow(limit, g.Window) or NONE
  if window[1] then
    windowEnd = window[#window].At + limit.Per
    self:reviewIfSetBack(window[#window].At, limit.Per)
  else
    g.Window = false
  end
  if g.Ready == 0 then
    g.Priority = 0
  elseif g.Priority > 0 or g.Pauses.Since ~= 0 then -- otherwise it need not read a message
    local _, m = self:resolve(self:firstMember(name))
    g.Priority = m.Meta.Priority or 0
    if untimed or g.Pauses.Since ~= 0 and old.Ready == 0 then
      g.Pauses = with(g.Pauses, {Since = max(g.Pauses.Since, min(tx.now, max(m.EnqueuedAt, m.NotBefore)))})
    end
  end
  g.HeldUntil, g.Expires = self:heldUntil(g), 0
  if g.Pending + g.Processing == 0 and not g.Paused then
    g.Expires = max(g.Pause.Until, windowEnd)
    if g.Expires == 0 then g = NO_GROUP end
  end
  self:writeGroup(name, g, old)
  self:mayWake() -- also if only the end of the hold has changed
end

local function held(g)
  return g.HeldUntil > 0 and g.Ready or 0
end

local function sameGroup(a, b)
  if a.Turn ~= b.Turn or a.Pending ~= b.Pending or a.Processing ~= b.Processing then return false end
  local x, y = groupRecord.encode(a), groupRecord.encode(b)
  for i = 1, #x do
    if x[i] ~= y[i] then return false end
  end
  return true
end

-- writeGroup stores g as it is, or deletes the group if g is NO_GROUP.
function Queue:writeGroup(name, g, old)
  old = old or self:group(name)
  if sameGroup(old, g) then return end
  set(groupRecord, 'group ' .. self.name .. ' ' .. name, g ~= NO_GROUP and g)
  if old == NO_GROUP or g == NO_GROUP then self:index('group'):set(name .. '\t', g ~= NO_GROUP) end
  local oldIndex, oldMember = self:groupIndexKey(name, old)
  local x, member = self:groupIndexKey(name, g)
  if oldIndex ~= x or oldMember ~= member then
    if oldIndex then oldIndex:set(oldMember, false) end
    if x then x:set(member, true) end
  end
  local wasPaused, paused = pausedMember(name, old), pausedMember(name, g)
  if wasPaused ~= paused then
    if wasPaused then self:index('paused'):set(wasPaused, false) end
    if paused then self:index('paused'):set(paused, true) end
  end
  if g.HeldUntil + old.HeldUntil > 0 then self.Counts.held = self.Counts.held + held(g) - held(old) end
  self.Extended, self.touched = true, true
end

function Queue:deleteGroup(name)
  self:writeGroup(name, NO_GROUP)
end

function Queue:groupAllowance(g)
  return tx.allowance(self:groupLimit(), g.Processing, g.Window)
end

function Queue:heldUntil(g)
  if not g.Paused and g.Pause.Until == 0 and self:groupLimit() == NONE then return 0 end
  local allowed, refill = self:groupAllowance(g)
  if g.Paused or allowed == 0 and not refill then return INDEFINITELY end
  return max(tx.pauseEnd(g.Pause) or 0, min(refill or 0, MAX_MILLIS))
end

function tx.sweepGroups()
  local due = tx.dueEntries('drained ', REMOVE_STEP)
  for _, e in ipairs(due) do
    local q = queueOf(e)
    q:putGroup(e.id, q:resolveGroup(e))
  end
  return #due < REMOVE_STEP
end

function Queue:importGroup(name, g)
  local counted = self:group(name)
  g = with(g or NO_GROUP, {Pending = counted.Pending, Ready = counted.Ready, Processing = counted.Processing, Priority = counted.Priority})
  self:writeGroup(name, sameGroup(g, NO_GROUP) and NO_GROUP or g)
end

function Queue:groupStatus(name, g)
  if self:hides('ready') then g = with(g, {Pending = 0, Ready = 0}) end
  if self:hides('processing') then g = with(g, {Processing = 0}) end
  local pausedUntil, allowed, refill = tx.pauseEnd(g.Pause), self:groupAllowance(g)
  return {
    Name = name, Pending = g.Pending, Ready = g.Ready, Processing = g.Processing,
    Paused = g.Paused or pausedUntil ~= nil, PausedUntil = pausedUntil, Limited = allowed == 0, LimitedUntil = refill,
  }
end

function calls.listGroups(name, o)
  local q, page = tx.queue(name), {Groups = {}}
  if q.Removal == 'queue' then return page end
  q:catchUp(0)
  for i, e in ipairs(q:index('group'):entries(after(o.After), LAST, o.Limit + 1)) do
    local g = q:group(e.key)
    if g == NO_GROUP then mismatch(e) end
    if i > o.Limit then page.Next = page.Groups[o.Limit].Name else page.Groups[i] = q:groupStatus(e.key, g) end
  end
  return page
end
