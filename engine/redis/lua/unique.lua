function tx.uniqueForever(x)
  return x.UniqueFor == 100 * 365 * 24 * 3600 * 1000 -- queue.UniqueForever
end

function tx.keepsUniqueIfFailed(x)
  return tx.uniqueForever(x) or tx.isRoot(x)
end

-- uniqueOwner returns the note of the generation that holds a key, if one does.
function Queue:uniqueOwner(digest)
  return digest and self:note('unique:' .. digest)
end

local function needsUnique(m, digest)
  return m and meta(m).Unique == digest and not meta(m).Cancelled
end

function Queue:takeUnique(id, m)
  local digest = meta(m).Unique
  if digest then self:putNote('unique:' .. digest, {ID = id, Generation = m.Generation}) end
end

-- olderWithUnique returns the claimed generation of id if it needs the key of m.
function Queue:olderWithUnique(id, m)
  local older = self:slot(id).Claimed
  return needsUnique(older, meta(m).Unique) and older
end

function Queue:releaseUnique(id, m)
  local digest = meta(m).Unique
  local owner = self:uniqueOwner(digest)
  if not owner or owner.Generation ~= m.Generation then return end
  local older = self:olderWithUnique(id, m)
  if older then self:takeUnique(id, older) else self:putNote('unique:' .. digest, NONE) end
end

function Queue:startUniqueWindow(id, m)
  local x = meta(m)
  if (x.UniqueFor or 0) == 0 then return self:releaseUnique(id, m) end
  local window = {ID = id, Generation = m.Generation, Expires = tx.now + x.UniqueFor}
  local owner = self:uniqueOwner(x.Unique)
  if not owner or owner.Generation == m.Generation or owner.Expires and owner.Expires < window.Expires then
    self:putNote('unique:' .. x.Unique, window)
  end
end

-- replaceOwner prepares a Replace of the live owner of the message's unique key,
-- and returns the ID that the new message must have.
function Queue:replaceOwner(owner, message)
  if owner.ID == message.ID then return message.ID end
  local s = self:slot(owner.ID)
  if not needsUnique(s.Claimed, message.Unique) then
    self:finish(owner.ID, s, s.Pending, 'Superseded', {State = 'cancelled', Error = 'replaced'})
    return message.ID
  end
  if self:slot(message.ID).front or s.Pending and not needsUnique(s.Pending, message.Unique) then
    refuse('uniqueHeld', self.name, owner.ID)
  end
  return owner.ID
end

function tx.freeUnique(name, digest)
  local q = tx.writable(name)
  local owner = q:uniqueOwner(digest)
  if not owner then refuse('uniqueFree', name) end
  if selected(q:slot(owner.ID), owner.Generation)[1] then refuse('uniqueLive', name, owner.ID) end
  q:putNote('unique:' .. digest, NONE)
end
