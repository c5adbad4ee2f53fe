local MAX_REFRESH = 64

function Queue:newTurn()
  local old = self.Groups
  local turn = increment(old.LastTurn, 'the turn number')
  self.Groups = {LastTurn = turn, UngroupedTurn = old.UngroupedTurn, Review = old.Review, ReviewBefore = old.ReviewBefore}
  return turn
end

-- takeTurn changes g, which must be a copy.
function Queue:takeTurn(g)
  g.Turn = self:newTurn()
  g.Window = tx.countedWindow(self:groupLimit(), g.Window)
end

function Queue:ungroupedCount()
  return self:pending() + self.Counts.processing - self.Counts.grouped
end

-- inTurn is candidates for a queue that has messages in groups.
function Queue:inTurn(limit)
  local name, g = self:firstGroup()
  if not name then return self:ungrouped(limit) end
  local list = self:ungroupedCount() > 0 and self:ungrouped(1) or NONE
  if list[1] then
    local _, m = self:resolve(list[1])
    local priority = meta(m).Priority or 0
    if priority > g.Priority or priority == g.Priority and self.Groups.UngroupedTurn < g.Turn then return list end
  end
  return {self:firstMember(name)}
end

function Queue:firstGroup()
  while self.foundHeld < MAX_REFRESH do
    local e = self:index('turn'):first('', LAST)
    if not e then return nil end
    local g = self:resolveGroup(e)
    if self:heldUntil(g) == 0 then return e.id, g end
    self:putGroup(e.id, g)
    self.foundHeld = self.foundHeld + 1
  end
end

function Queue:firstMember(name)
  local x = self:memberIndex(name)
  return x:first('', LAST) or refuse('inconsistent', 'missing index entry in', x.prefix)
end

function Queue:refreshGroups(n)
  local refreshed = self:needsReview()
  self.foundHeld = 0
  if refreshed then self:reviewGroups(MAX_REFRESH) end
  if self.Counts.held == 0 then return refreshed end
  for _, e in ipairs(self:index('hold'):entries('', number(tx.now + 1), max(n, MAX_REFRESH))) do
    self:putGroup(e.id, self:resolveGroup(e))
    refreshed = true
  end
  return refreshed
end

-- nextHoldEnd returns the earliest time in the hold index, or nil.
function Queue:nextHoldEnd()
  local e = self.Counts.held > 0 and self:index('hold'):first('', LAST)
  return e and self:resolveGroup(e).HeldUntil or nil
end

function Queue:reviewIfSetBack(at, length)
  local before = at - min(length, MAX_STEP_BACK)
  if before > self.Groups.ReviewBefore then self.Groups = with(self.Groups, {ReviewBefore = before}) end
end

function Queue:needsReview()
  return self.Groups.Review ~= '' or tx.now < self.Groups.ReviewBefore
end

function Queue:startReview()
  self.Groups = with(self.Groups, {Review = ' ', ReviewBefore = 0})
end

function Queue:reviewGroups(limit)
  if tx.now < self.Groups.ReviewBefore then self:startReview() end
  if self.Groups.Review == '' then return true end
  local list = self:index('group'):entries(self.Groups.Review, LAST, limit + 1)
  local following = list[limit + 1]
  list[limit + 1] = nil
  self.Groups = with(self.Groups, {Review = following and following.key or ''})
  for _, e in ipairs(list) do self:putGroup(e.key, self:group(e.key)) end
  return not following
end

function calls.reviewGroups(name)
  return tx.writable(name):reviewGroups(REMOVE_STEP)
end
