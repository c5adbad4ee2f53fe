local DELETIONS_KEPT = 1000 -- names of deleted queues, for selectQueues

-- removals returns the states that the queue's removal empties, in order.
function Queue:removals()
  local count = ({pending = 3, live = 4, queue = 5})[self.Removal] or 0
  return {unpack({'blocked', 'scheduled', 'ready', 'processing', 'failed'}, 1, count)}
end

function Queue:hides(state)
  if self.Removal == '' then return false end
  for _, hidden in ipairs(self:removals()) do
    if hidden == state then return true end
  end
  return false
end

function Queue:visibleSlot(id)
  local s = self:slot(id)
  for _, m in ipairs(messages(s)) do
    if self:hides(m.State) then s = replace(s, m, nil) end
  end
  return s
end

-- visible returns the queue record as it will be after the removal, and the
-- number of messages that are still to be removed.
function Queue:visible()
  if self.Removal == '' then return self, 0 end
  local record, hidden = decodeQueue(encodeQueue(self)), 0
  for _, state in ipairs(self:removals()) do
    hidden, record.Counts[state] = hidden + record.Counts[state], 0
  end
  record.Counts.waiting = min(record.Counts.waiting, record.Counts.blocked)
  record.Counters.Cleared = record.Counters.Cleared + hidden
  return self.Removal == 'queue' and decodeQueue(EMPTY_QUEUE) or record, hidden
end

function calls.remove(name, removal)
  local q, h = tx.writable(name), tx.header
  if removal == 'queue' and q.stored then
    assign(h, 'Deletions', h.Deletions + 1)
    set(plainRecord, 'deleted ' .. h.Deletions % DELETIONS_KEPT, {name})
  end
  q.Removal = removal
  tx.announce('interrupted ' .. name, '*')
  local _, removed = q:visible()
  return {Removed = removed, Done = calls.continueRemoval(name)}
end

-- continueRemoval does one step and reports whether the removal is finished.
function calls.continueRemoval(name)
  local q, budget = tx.queue(name), REMOVE_STEP
  tx.removing = true
  repeat
    local n = q:removeSomeLive(budget)
    budget = budget - n
  until n == 0 or budget == 0
  if q:hides('failed') then budget = budget - q:removeSomeFailed(budget) end
  if q.Removal == 'queue' and q.Extended then
    while budget > 0 do
      local marker = q:index('note'):first('flow:', 'flow:' .. LAST)
      if not marker then break end
      q:dropChild(marker.key)
      budget = work > LONG_WORK and 0 or budget - 1
    end
    for _, e in ipairs(q:index('group'):entries('', LAST, budget)) do
      q:deleteGroup(e.key)
      budget = budget - 1
    end
    for _, e in ipairs(q:index('periodic'):entries('', LAST, budget)) do
      q:putPeriodic(e.key, NONE)
      budget = budget - 1
    end
    for _, e in ipairs(q:index('note'):entries('', LAST, budget)) do
      q:deleteNote(e.key)
      budget = budget - 1
    end
  end
  if q.Extended or q.Removal == 'queue' then
    q:putNote('removal', budget == 0 and {Expires = AT_ONCE} or NONE)
  end
  if budget == 0 then return false end
  q.deleted, q.Removal = q.Removal == 'queue', ''
  return true
end

function Queue:removeSomeLive(limit)
  for _, state in ipairs(self:removals()) do
    local list = tx.oldest(self:inStates({state}), 0, limit)
    for _, e in ipairs(list) do
      local s = self:slot(e.id)
      local m = s.Claimed and s.Claimed.Seq == seqOf(e) and s.Claimed or s.Pending
      if not m or m.Seq ~= seqOf(e) or leased(m) ~= (state == 'processing') then mismatch(e) end
      self:finish(e.id, s, m, 'Cleared', {State = 'cancelled', Error = 'cleared'})
      if work > LONG_WORK then return limit end -- each may fail a chain of parents
    end
    if list[1] then return #list end
  end
  return 0
end

function Queue:removeSomeFailed(limit)
  local list = self:index('origin'):entries('', LAST, limit)
  for _, e in ipairs(list) do
    self:purge(tx.resolveFailed(e))
  end
  return #list
end
