-- uniqueOwner returns the note of the generation that holds a key, if one does.
function Queue:uniqueOwner(digest)
  return digest and self:note('unique:' .. digest)
end

function Queue:takeUnique(id, m)
  local digest = meta(m).Unique
  if digest then self:putNote('unique:' .. digest, {ID = id, Generation = m.Generation}) end
end

function Queue:releaseUnique(m, n)
  local x = meta(m)
  local owner = self:uniqueOwner(x.Unique)
  if owner and owner.Generation == m.Generation then
    self:putNote('unique:' .. x.Unique, n.State == 'completed' and with(owner, {Expires = n.EndedAt + x.UniqueFor}) or NONE)
  end
end
