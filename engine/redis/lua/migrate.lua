-- The two operations of Store.Migrate. The nonce of a payload's version is its
-- name, which is never reused and changes only in a migration.

function calls.beginMigration(r)
  local s = tx.queue(r.Queue):visibleSlot(r.ID)
  tx.checkReceipt(r, s)
  local m = s.Claimed
  local payload, damage = tx.payload(m)
  if damage then refuse('cannotMigrate', r.Queue, r.ID, damage) end
  return {Payload = payload, Version = {Migrations = meta(m).Migrations, Nonce = m.Payload}}
end

function calls.commitMigration(r, read, payload)
  local q, s = tx.claimed(r)
  local migrations = meta(s.Claimed).Migrations or 0
  if migrations ~= read.Migrations or s.Claimed.Payload ~= read.Nonce then refuse('migrated', r.Queue, r.ID) end
  local m = edited(s.Claimed, {Migrations = increment(migrations, 'the number of migrations')})
  removePayload(m.Payload)
  m.Payload, m.Size = tx.newToken(), #payload
  addPayload(m.Payload, payload)
  q:putSlot(r.ID, s, newSlot(s.Pending, m))
end
