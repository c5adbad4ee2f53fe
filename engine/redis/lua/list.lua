function tx.entry(name, id, m)
  local e = {
    Queue = name, ID = id, Generation = m.Generation, State = tx.stateOf(m), Seq = m.Seq,
    EnqueuedAt = m.EnqueuedAt, NotBefore = m.NotBefore, Key = m.Key,
    Attempts = m.Attempts, Uncounted = m.Uncounted, Expiries = m.Expiries, Error = m.LastError,
    PayloadBytes = m.Size, Returned = m.Returned,
  }
  local x = m.Meta
  if x then
    e.Group = x.Group
    e.Kind, e.Headers, e.Priority, e.Cancelling = x.Kind, x.Headers, x.Priority, x.Cancelled
    e.NotAfter = x.NotAfter
    e.Parent, e.Children, e.LiveChildren, e.LostChild = x.Parent, x.Children, x.LiveChildren, x.LostChild
    e.UncountedExpiries, e.Doubtful = x.UncountedExpiries, x.Doubtful
  end
  if leased(m) then
    e.Receipt, e.Label, e.Fence = tx.receipt(name, id, m), m.Lease.Label, m.Lease.Fence
    e.Deadline, e.Overdue, e.Progress = m.Lease.Deadline, expired(m.Lease), m.Lease.Progress
  end
  return e
end

function tx.failedEntry(namespace, name, f)
  local e = tx.entry(f.Queue, f.ID, f.Message)
  e.Namespace, e.FailedName, e.FailedAt, e.EndedAt = namespace, name, f.FailedAt, f.FailedAt
  e.Damaged = meta(f.Message).Damaged
  return e
end

function tx.withPayload(e, m)
  local payload, checkpoint, part, damage = tx.contents(m)
  if damage then e.Error = 'damaged ' .. part .. ': ' .. damage end
  e.Payload, e.Checkpoint = payload, checkpoint
  e.History = tx.queue(e.Queue):history(m)
  return e
end

function calls.cursor(name)
  return tx.queue(name):visible().Cursor
end

function calls.peek(name, n)
  local q, out = tx.queue(name), {}
  if q:paused() or q:hides('ready') then return out end
  local mark = undoTop
  local err = catchAbort(function() q:expireFirst() end)
  if err and err[1] ~= 'removalPending' then error(err) end
  q:catchUpFor(n)
  q:refreshGroups(n)
  q:followClaim(n, out)
  tx.rollback(mark)
  tx.queues = {}
  return out
end

-- followClaim adds to out the entries that a claim of n messages would take. The
-- caller must roll back the leases that it takes.
function Queue:followClaim(n, out)
  repeat
    local list = self:candidates(n - #out)
    local last = #out + #list == n or #list == self.Counts.ready - self.Counts.held
    for _, e in ipairs(list) do
      local s, m = self:resolve(e)
      if not tx.fits(m) then return end
      out[#out + 1] = tx.withPayload(tx.entry(self.name, e.id, m), m)
      if not last then
        self:putClaimed(e.id, s, with(m, {State = 'processing', Attempts = m.Attempts + 1, Returned = '', Lease = {Deadline = 0}}))
      end
    end
  until last or not list[1]
end

function calls.show(name, id)
  local q, out = tx.queue(name), {}
  q:catchUp(0)
  q:refreshGroups(0)
  local s = q:visibleSlot(id)
  for i, m in ipairs(messages(s)) do
    out[i] = tx.withPayload(tx.entry(name, id, m), m)
    out[i].Blocker = q:blocker(id, s, m)
  end
  return out[1] and out or refuse('notFound', name, id)
end

local function matches(o, e)
  return (o.State == '' or e.State == o.State) and (o.Key == '' or e.Key == o.Key)
    and (o.Group == '' or e.Group == o.Group) and (o.Kind == '' or e.Kind == o.Kind)
end

-- list examines at most MAX_CLAIM messages that do not match the filter.
function calls.list(name, from, o)
  local q, entries, skipped = tx.queue(name), {}, 0
  local page = {Revision = tx.revision(), Confirmed = true, Entries = entries}
  local ranges = q:listRanges(o, q:catchUp(0) > 0)
  repeat
    local batch = tx.oldest(ranges, from, o.Limit + 1)
    for _, e in ipairs(batch) do
      local _, m = q:resolve(e)
      local entry = tx.entry(name, e.id, m)
      local match = not q:hides(m.State) and matches(o, entry)
      if match and #entries == o.Limit or skipped == MAX_CLAIM then
        page.Next = decimal(from - 1)
        return page
      end
      if match then entries[#entries + 1] = entry else skipped = skipped + 1 end
      from = m.Seq + 1
    end
  until #batch <= o.Limit
  return page
end

function Queue:listRanges(o, behind)
  local states = {o.State}
  if o.Key ~= '' then
    local x = self:keyIndex(o.Key)
    return {{x, RANK_LEASED}, {x, RANK_QUEUED}, {x, RANK_ABSENT}}
  elseif o.State == '' then
    states = {'ready', 'scheduled', 'blocked', 'processing'}
  elseif o.State == 'ready' and behind then
    states = {'ready', 'scheduled'}
  end
  for i = #states, 1, -1 do
    if self:hides(states[i]) then table.remove(states, i) end
  end
  return self:inStates(states)
end

function calls.listFailed(filter, o)
  local entries, last, skipped = {}, o.After, 0
  local page = {Revision = tx.revision(), Confirmed = true, Entries = entries}
  local x = filter.Queue == '' and index('failed ') or tx.queue(filter.Queue):index('origin')
  local prefix, to = filter.Namespace .. ' ', filter.Namespace .. '!'
  if filter.AllNamespaces then prefix, to = '', LAST end
  repeat
    local batch = x:entries(after(prefix .. last), to, o.Limit + 1)
    for _, e in ipairs(batch) do
      local namespace, name, f = tx.resolveFailed(e)
      local entry = tx.failedEntry(namespace, name, f)
      local match = not tx.queue(f.Queue):hides('failed') and matches(o, entry)
      if match and #entries == o.Limit or skipped == MAX_CLAIM then
        page.Next = last
        return page
      end
      if match then entries[#entries + 1] = entry else skipped = skipped + 1 end
      last = sub(e.key, #prefix + 1)
    end
  until #batch <= o.Limit
  return page
end

function calls.showFailed(namespace, name)
  local f = tx.failed(namespace, name)
  if tx.queue(f.Queue):hides('failed') then refuse('notFailed', name) end
  return tx.withPayload(tx.failedEntry(namespace, name, f), f.Message)
end
