function tx.waiting(m)
  return m.Attempts == 0 and (meta(m).LiveChildren or 0) > 0
end

function tx.isRoot(x)
  return x.Children and not x.Parent
end

function tx.enqueueFlow(f, parent, position, out)
  local n = f.Children[1] and #f.Children
  local x = {Children = n, LiveChildren = n, Parent = parent, Position = position, Optional = f.Optional or nil}
  local e = tx.enqueue(f.Queue, f.Message, (n or parent) and x)
  out[#out + 1] = e
  if e.Kept then return out end
  local ref = {Queue = e.Queue, ID = e.ID, Generation = e.Generation}
  if parent then tx.queue(parent.Queue):putNote(childName(parent.Generation, position), ref) end
  for i, child in ipairs(f.Children) do tx.enqueueFlow(child, ref, i - 1, out) end
  return out
end

-- find returns a live message, or a failed one and its outcome, or nil.
function Queue:find(id, generation)
  local m = selected(self:visibleSlot(id), generation)[1]
  if m then return m end
  if not self:hides('failed') then return self:findFailed(id, generation) end
end

-- findStored returns a live or failed message, even if a removal hides it.
function Queue:findStored(id, generation)
  return selected(self:slot(id), generation)[1] or self:findFailed(id, generation)
end

function Queue:findFailed(id, generation)
  local n = self:outcomeNote(id, generation)
  if n.FailedName then return tx.failedOf(n).Message, n end
end

function Queue:checkFailedRoot(id, generation)
  local m, n = self:findFailed(id, generation)
  if m and tx.isRoot(meta(m)) then
    refuse('flowFailed', {Queue = self.name, ID = id, Generation = m.Generation}, n.Namespace or '', n.FailedName)
  end
end

function Queue:checkFailedRootID(id)
  self:checkFailedRoot(id, '')
  local f = get(failedRecord, failedKey(self.Namespace, id))
  if f and f.Queue == self.name and f.ID == id then self:checkFailedRoot(id, f.Message.Generation) end
end

-- updateParent stores n as the note of child and adds live to the parent's count.
-- failed and lost apply only to a required child. It returns what find does.
function Queue:updateParent(child, n, live, failed, lost)
  local ref = meta(child).Parent
  if not ref then return end
  local pq = tx.queue(ref.Queue)
  local name = childName(ref.Generation, child.Meta.Position)
  if pq:storedNote(name) ~= NONE then pq:putNote(name, with(n, {Queue = self.name})) end
  local old, failure = pq:find(ref.ID, ref.Generation)
  if not old then return end
  local parent = edited(old, {LiveChildren = (old.Meta.LiveChildren or 0) + live})
  local x = parent.Meta
  if not child.Meta.Optional then x.FailedChildren, x.LostChild = (x.FailedChildren or 0) + failed, lost or x.LostChild end
  if failure then
    local f, key = tx.failedOf(failure)
    set(failedRecord, key, with(f, {Message = parent}))
  else
    local s = pq:slot(ref.ID)
    pq:putSlot(ref.ID, s, replace(s, old, parent))
  end
  return parent, failure
end

function Queue:childEnded(m, n)
  local failed = n.State == 'failed'
  local parent, failure = self:updateParent(m, n, -1, failed and 1 or 0, not failed and n.State ~= 'completed')
  if not parent or failure or n.State == 'completed' or m.Meta.Optional or parent.Attempts > 0 then return end
  local reason = 'child ' .. self.name .. '/' .. n.ID .. (failed and ' failed: ' or n.State == 'expired' and ' ' or ' was ') .. n.Error
  local pq, id = tx.queue(m.Meta.Parent.Queue), m.Meta.Parent.ID
  pq:giveUp(id, pq:slot(id), with(parent, {LastError = cutError(reason)}))
end

function Queue:childReprocessed(id, m)
  local parent, failure = self:updateParent(m, {ID = id, Generation = m.Generation}, 1, -1, false)
  if failure and not m.Meta.Optional and parent.Attempts == 0 and not parent.Meta.LostChild and not parent.Meta.Doubtful then
    local err = catchAbort(tx.reprocess, meta(m).Parent, {})
    -- These refusals come before any change, and leave the parent failed.
    if err and err[1] ~= 'inFlight' and err[1] ~= 'childrenFailed' and err[1] ~= 'uniqueHeld' then error(err) end
  end
end

function Queue:childPurged(m, n)
  self:updateParent(m, n, 0, -1, true)
end

function Queue:dropChildren(m, kept, cancel)
  if not meta(m).Children then return end
  cancel = cancel or tx.cancelPending(m)
  if kept and not cancel then return end
  self:putNote('flow:' .. m.Generation, {
    Generation = m.Generation, Expires = AT_ONCE, State = cancel and 'cancelled' or nil, Retained = kept or nil,
  })
end

function tx.cancelPending(m)
  local ref = meta(m).Parent
  if meta(m).Cancelled or not ref then return meta(m).Cancelled end
  local q = tx.queue(ref.Queue)
  local parent = q:findStored(ref.ID, ref.Generation)
  if parent then return tx.cancelPending(parent) end
  return q:storedNote('flow:' .. ref.Generation).State == 'cancelled'
end

function Queue:cancelDoomed(message)
  local owner = self:uniqueOwner(message.Unique)
  if not owner and not self:slot(message.ID).front then return end
  for _, id in ipairs(owner and {owner.ID, message.ID} or {message.ID}) do
    for _, m in ipairs(messages(self:slot(id))) do
      if tx.cancelPending(m) then tx.cancelWithAncestors({Queue = self.name, ID = id, Generation = m.Generation}) end
    end
  end
end

function tx.cancelWithAncestors(ref)
  local m = tx.queue(ref.Queue):findStored(ref.ID, ref.Generation)
  if not m or meta(m).Cancelled then return end
  tx.cancelWithAncestors(m.Meta.Parent)
  tx.cancelChild(ref)
end

function Queue:dropChild(name)
  local marker = self:storedNote(name)
  if marker.Retained then return self:cancelNextChild(name, marker) end
  local prefix = 'child:' .. (marker.Generation or refuse('inconsistent', 'missing note', name)) .. ':'
  local e = self:index('note'):first(prefix, prefix .. LAST)
  if not e then return self:putNote(name, NONE) end
  local child = self:storedNote(e.key)
  if child == NONE then mismatch(e) end
  self:putNote(e.key, NONE)
  if marker.State == 'cancelled' then tx.cancelChild(child) end
end

function Queue:cancelNextChild(name, marker)
  local child = self:storedNote(childName(marker.Generation, marker.Next))
  if child == NONE then return self:putNote(name, NONE) end
  self:putNote(name, with(marker, {Next = (marker.Next or 0) + 1}))
  tx.cancelChild(child)
end

function tx.cancelChild(child)
  local q = tx.queue(child.Queue)
  if not tx.removing then q:awaitRemoval() end
  local m = q:findStored(child.ID, child.Generation)
  if not m then return end
  if m.State ~= 'failed' and not q:hides(m.State) then return q:cancel(child.ID, child.Generation) end
  for i = 1, meta(m).Children or 0 do tx.cancelChild(q:storedNote(childName(m.Generation, i - 1))) end
end

function calls.children(ref, from)
  local q, out = tx.queue(ref.Queue), {}
  local parent = q:find(ref.ID, ref.Generation) or q:findRetained(ref.ID, ref.Generation)
    or refuse('notFound', ref.Queue, ref.ID)
  local total = meta(parent).Children or 0
  local caughtUp = {}
  for i = from, min(total, from + REMOVE_STEP) - 1 do
    local name = childName(parent.Generation, i)
    local n = q:storedNote(name)
    if not n.ID then refuse('inconsistent', 'missing note', name) end
    if not n.State and not caughtUp[n.Queue] then
      caughtUp[n.Queue] = true
      tx.queue(n.Queue):catchUp(0)
    end
    out[#out + 1] = n.State and outcomeOf(n, n) or tx.outcome(n)
  end
  return {Generation = parent.Generation, Total = total, Outcomes = out}
end
