local REAP_WINDOW = 1000
local MAX_ERROR_BYTES = 1024
local TOTAL_FACTOR = 100

-- reap needs the queues by name and in order. Store.Reap finds them, and
-- converts StartBy to the server's clock.
function calls.reap(o)
  if o.Receipt then return {tx.reapOne(o.Receipt, o.MaxExpiries)} end
  local out = {}
  if o.StartBy > 0 and tx.now > o.StartBy then return out end
  for _, name in ipairs(o.Queues) do
    local q = tx.writable(name)
    for _, e in ipairs(q:endedLeases(o.Limit - #out)) do
      out[#out + 1] = q:expire(e.id, (q:resolve(e)), 'deadline', o.MaxExpiries)
      if work > LONG_WORK then return out end
    end
    if #out == o.Limit then break end
  end
  return out
end

-- overdueQueues examines up to limit queues with leases, from the name after
-- last on. It returns those that have an expired one, and where to continue.
function calls.overdueQueues(last, limit)
  local names = {}
  for _ = 1, limit do
    local e = index('lease '):first(last .. '!', LAST)
    if not e then return {Queues = names} end
    local name, deadline = string.match(e.key, '^([^ ]+) ([^ ]+)')
    if less(deadline, number(tx.now + 1)) then names[#names + 1] = name end
    last = name
  end
  return {Queues = names, Last = last}
end

-- overdueAmong returns the time, and the named queues that have an expired lease.
function calls.overdueAmong(names)
  local overdue = {}
  for _, name in ipairs(names) do
    if tx.queue(name):index('lease'):first('', number(tx.now + 1)) then overdue[#overdue + 1] = name end
  end
  return {Now = tx.now, Queues = overdue}
end

function Queue:endedLeases(limit)
  if self.Counts.processing == 0 then return {} end
  return firstBySeq(self:index('lease'):entries('', number(tx.now + 1), max(limit, REAP_WINDOW)), limit)
end

function tx.reapOne(r, maxExpiries)
  local q, s = tx.claimed(r)
  if not leased(s.Claimed) then refuse('stale', r, r.Attempt, 'reaped') end
  return q:expire(r.ID, s, 'operator', maxExpiries)
end

-- cutText shortens text to n bytes without splitting a character.
local function cutText(text, n)
  while n < #text and bit.band(byte(text, n + 1), 0xc0) == 0x80 do n = n - 1 end
  return sub(text, 1, n)
end

local function cutError(text)
  return cutText(text, MAX_ERROR_BYTES)
end

-- The functions up to expire are those of package rules.

function tx.tooMany(total, earlier, limit)
  return total - earlier >= limit or total >= TOTAL_FACTOR * limit
end

function tx.totalLimitText(option)
  return ' in total; even with progress, the limit is ' .. decimal(TOTAL_FACTOR) .. ' times ' .. option
end

function tx.withLastError(reason, last)
  return cutError(last ~= '' and reason .. '; last error: ' .. last or reason)
end

function tx.totalFailuresError(total, last)
  return tx.withLastError('failed ' .. decimal(total) .. ' times' .. tx.totalLimitText('MaxFailures'), last)
end

function tx.expiriesError(total, earlier, limit, last)
  local reason = 'lease expired ' .. decimal(total) .. ' times'
  if total - earlier < limit then
    reason = reason .. tx.totalLimitText('MaxExpiries')
  elseif earlier > 0 then
    reason = reason .. ', ' .. decimal(total - earlier) .. ' of them since the checkpoint last changed'
  end
  return tx.withLastError(reason, last)
end

-- expire returns a leased message to the queue, or fails it after maxExpiries.
function Queue:expire(id, s, cause, maxExpiries)
  local m = copyMessage(s.Claimed)
  m.Returned, m.Expiries = 'reaped', m.Expiries + 1
  self:count('Reaped')
  local out = {Queue = self.name, ID = id, Attempt = m.Attempts, Cause = cause, Expiries = m.Expiries}
  local uncounted = meta(m).UncountedExpiries or 0
  out.UncountedExpiries = uncounted
  tx.announce('interrupted ' .. self.name, m.Generation)
  out.Cancelled = self:finishIfCancelled(id, s, tx.reapError(cause))
  if out.Cancelled then return out end
  self:recordReap(id, s.Claimed, cause)
  if not tx.tooMany(m.Expiries, uncounted, maxExpiries) then
    self:putSlot(id, s, newSlot(s.Pending, m))
    return out
  end
  m.LastError = tx.expiriesError(m.Expiries, uncounted, maxExpiries, m.LastError)
  out.FailedName = self:giveUp(id, s, m)
  return out
end
