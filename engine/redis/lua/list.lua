function tx.entry(name, id, m)
  local e = {
    Queue = name, ID = id, Generation = m.Generation, State = tx.stateOf(m), Seq = m.Seq,
    EnqueuedAt = m.EnqueuedAt, NotBefore = m.NotBefore, Key = m.Key,
    Attempts = m.Attempts, Uncounted = m.Uncounted, Expiries = m.Expiries, Error = m.LastError,
    PayloadBytes = m.Size, Returned = tx.returnReason(m),
  }
  local x = m.Meta
  if x then
    e.Group = x.Group
    e.Kind, e.Headers, e.Priority, e.Cancelling = x.Kind, x.Headers, x.Priority, x.Cancelled
    e.NotAfter = x.NotAfter
    e.Parent, e.Children, e.LiveChildren, e.LostChild = x.Parent, x.Children, x.LiveChildren, x.LostChild
    e.UncountedExpiries, e.Doubtful = x.UncountedExpiries, x.Doubtful
    e.EarlierFailures, e.Snoozes = x.EarlierFailures, x.Snoozes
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

function calls.show(ref)
  local q = tx.queue(ref.Queue)
  q:catchUp(0)
  q:refreshGroups(0)
  local s = q:visibleSlot(ref.ID)
  local live = selected(s, ref.Generation)[1]
  if live then
    local e = tx.withPayload(tx.entry(ref.Queue, ref.ID, live), live)
    e.Blocker = q:blocker(ref.ID, s, live)
    return e
  end
  local n = q:outcomeNote(ref.ID, ref.Generation)
  if not n.Message and not n.FailedName then n = q:findFailure(ref.ID, ref.Generation) end
  local e, m = q:finishedEntry(n)
  if not e then q:notStored(ref.ID) end
  return tx.withPayload(e, m)
end

-- notStored refuses a message that a retention could have kept.
function Queue:notStored(id)
  refuse((self.Settings.Retention or 0) == 0 and 'notRetained' or 'notFound', self.name, id)
end

local function inState(filter, state)
  if filter == 'pending' then return state ~= 'processing' end
  return filter == 'live' or filter == 'finished' or filter == state
end

local function matches(o, e)
  return inState(o.State, e.State) and (o.ID == '' or e.ID == o.ID) and (o.Key == '' or e.Key == o.Key)
    and (o.Group == '' or e.Group == o.Group) and (o.Kind == '' or e.Kind == o.Kind)
end

-- listID is list for the generations of o.ID, which are in one slot.
function Queue:listID(page, from, o)
  local live = selected(self:visibleSlot(o.ID), '')
  table.sort(live, function(a, b) return a.Seq < b.Seq end)
  for _, m in ipairs(live) do
    local e = tx.entry(self.name, o.ID, m)
    if m.Seq >= from and matches(o, e) then
      if #page.Entries == o.Limit then page.Next = decimal(m.Seq - 1) else table.insert(page.Entries, e) end
    end
  end
  return page
end

-- list examines at most MAX_CLAIM messages that do not match the filter.
function calls.list(name, from, o)
  local q, entries, skipped = tx.queue(name), {}, 0
  local page = {Revision = tx.revision(), Confirmed = true, Entries = entries}
  local ranges = q:listRanges(o, q:catchUp(0) > 0)
  if o.ID ~= '' then return q:listID(page, from, o) end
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
  elseif o.State == 'pending' then
    states = {'ready', 'scheduled', 'blocked'}
  elseif o.State == 'live' then
    states = {'ready', 'scheduled', 'blocked', 'processing'}
  elseif o.State == 'ready' and behind then
    states = {'ready', 'scheduled'}
  end
  for i = #states, 1, -1 do
    if self:hides(states[i]) then table.remove(states, i) end
  end
  return self:inStates(states)
end

function calls.listFailed(r, o)
  local entries, last, skipped = {}, o.After, 0
  local page = {Revision = tx.revision(), Confirmed = true, Entries = entries}
  local x = tx.nameIndex(r.Queue)
  local prefix, to = r.Namespace .. ' ', r.Namespace .. '!'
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

-- listNamed lists the messages that have failed as o.FailedName.
function calls.listNamed(r, o)
  local entries, last = {}, nil
  local page = {Revision = tx.revision(), Confirmed = true, Entries = entries}
  for _, namespace in ipairs(r.AllNamespaces and tx.namespaces(r.Queue) or {r.Namespace}) do
    local cursor = r.AllNamespaces and namespace .. ' ' .. o.FailedName or o.FailedName
    local f = get(failedRecord, failedKey(namespace, o.FailedName))
    if f and less(o.After, cursor) and (r.Queue == '' or f.Queue == r.Queue) then
      local entry = tx.failedEntry(namespace, o.FailedName, f)
      if not tx.queue(f.Queue):hides('failed') and matches(o, entry) then
        if #entries == o.Limit then
          page.Next = last
          return page
        end
        entries[#entries + 1] = entry
        last = cursor
      end
    end
  end
  return page
end
