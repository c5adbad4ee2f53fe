local SAMPLE_SIZE = 100
local HOLDERS_PER_READ = 200
local MAX_COUNTED = 1000

function Queue:pausedGroups()
  local names, sample, seen = {}, {}, {}
  for i, e in ipairs(self:index('paused'):entries('', LAST, SAMPLE_SIZE)) do
    self:resolveGroup(e)
    names[i] = e.id
  end
  if self.Counts.held == 0 then return names end
  for i, e in ipairs(self:index('group'):entries('', LAST, SAMPLE_SIZE)) do sample[i], seen[e.key] = e.key, true end
  local oldest = self:index('grouped'):first('', LAST)
  local group = oldest and select(2, self:resolve(oldest)).Meta.Group
  if group and not seen[group] then sample[#sample + 1] = group end
  for _, name in ipairs(sample) do
    local g = self:group(name)
    if g.Ready > 0 and tx.endless(g) and g.Pauses.Since == 0 then names[#names + 1] = name end
  end
  return names
end

function calls.pauseFacts(name)
  local q, list = tx.queue(name), {}
  q:catchUp(0)
  if q.Counts.ready == 0 or q.Removal ~= '' then return list end
  local function add(f, first)
    local _, m = q:resolve(first)
    f.First, f.DueFrom = first.id, max(m.EnqueuedAt, m.NotBefore)
    list[#list + 1] = f
  end
  if tx.tooLong(q.Pause) or q.Pauses.RenewedUntil ~= 0 then
    for _, e in ipairs(tx.oldest(q:inStates({'ready'}), 0, 1)) do
      add({Pause = q.Pause, Pauses = q.Pauses, Ready = q.Counts.ready}, e)
    end
  end
  for _, group in ipairs(q:pausedGroups()) do
    local g = q:group(group)
    add({Group = group, Paused = g.Paused, Pause = g.Pause, Pauses = g.Pauses, Ready = g.Ready}, q:firstMember(group))
  end
  return list
end

function Queue:holder(id, s)
  local m, newer = s.Claimed, s.Pending
  local h = {ID = id, Key = m.Key, Group = meta(m).Group, AdvancedAt = advancedAt(m.Lease), ForKey = 0, ForSlot = 0}
  if newer then h.ForID = newer.NotBefore <= tx.now and not tx.waiting(newer) end
  local first = m.Key ~= '' and self:keyIndex(m.Key):first(RANK_QUEUED, RANK_ABSENT)
  if first and tx.stateOf(select(2, self:resolve(first))) ~= 'scheduled' then
    h.ForKey = min(self:keyIndex(m.Key):count(RANK_ABSENT) - 1, MAX_COUNTED) -- m is the first entry
  end
  local g = h.Group and self:group(h.Group)
  if g and not (g.Paused or tx.pauseEnd(g.Pause)) and tx.freeSlots(self:groupLimit(), g.Processing) == 0 then
    h.ForSlot, h.Slots = g.Ready, g.Processing
  end
  return h
end

function calls.holderFacts(name, from, idleSince)
  local q, page = tx.queue(name), {Holders = {}}
  if q.Removal ~= '' then return page end
  q:catchUp(0)
  for i, e in ipairs(tx.oldest(q:inStates({'processing'}), from, HOLDERS_PER_READ + 1)) do
    local s, m = q:resolve(e)
    if i > HOLDERS_PER_READ then
      page.Next = m.Seq
    elseif advancedAt(m.Lease) <= idleSince and not expired(m.Lease) then
      local h = q:holder(e.id, s)
      if h.ForKey > 0 or h.ForID or h.ForSlot > 0 then page.Holders[#page.Holders + 1] = h end
    end
  end
  return page
end
