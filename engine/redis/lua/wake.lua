-- Notifications for waiting calls. docs/internals/waiting.md explains the design,
-- and internal/conn/line.go is the other side.
--
-- The handles that wait for a queue form its line, ordered by their seats. A seat
-- is three hexadecimal digits. A handle subscribes to the line's channel and to
-- that channel followed by one, two and three digits of its seat. So the server's
-- subscriber counts form a tree, in which a few commands find any position.

local SEAT_DIGITS = 3
local BACKUP_DELAY = 1000 -- how long a handle has before another one checks too
local POLL_INTERVAL = 10000 -- every waiting handle checks at least this often

-- Stores in different databases may have one name, but they share all channels.
local function channelOf(topic)
  return sub(RECORDS, 1, -#'records' - 1) .. tx.header.ID .. ' ' .. topic
end

-- lineOf returns the channel of a queue's line. The empty name stands for any queue.
local function lineOf(name)
  return channelOf('due ' .. name .. ' ')
end

-- announce adds a word to the commit's notification about a topic.
function tx.announce(topic, word)
  tx.topics = tx.topics or {_ = nil}
  local words = tx.topics[topic] or {nil}
  words[#words + 1] = word
  tx.topics[topic] = words
end

-- subscribers returns a count for each channel. If the user may not count, it
-- returns 1, so that a line is treated as one handle and all of it is notified.
local function subscribers(...)
  local reply = redis.pcall('PUBSUB', 'SHARDNUMSUB', ...)
  return reply[2] or 1, reply[4] or 1
end

-- channelsAt appends the channels that reach the positions [from, to) of the size
-- subscribers of a channel. Handles that share a seat are reached together.
local function channelsAt(list, channel, size, from, to, digits)
  if from <= 0 and to >= size or digits == SEAT_DIGITS then
    list[#list + 1] = channel
    return list
  end
  for digit in string.gmatch('0123456789abcdef', '.') do
    local n = subscribers(channel .. digit)
    if n > 0 and from < n then channelsAt(list, channel .. digit, n, from, to, (digits or 0) + 1) end
    from, to, size = from - n, to - n, size - n
    if to <= 0 or size <= 0 then break end
  end
  return list
end

-- callOn asks the handles at the positions [from, to) of a line to have count
-- calls check the store after a delay. It appends channels and messages to out.
local function callOn(out, line, size, from, to, count, delay)
  if from >= size or delay >= POLL_INTERVAL then return end
  for _, channel in ipairs(channelsAt({}, line, size, from, to)) do
    out[#out + 1] = {Channel = channel, Message = decimal(count) .. ' ' .. decimal(delay)}
  end
end

-- wakeLine calls on one waiter for each of count messages, in rotation, and on a
-- backup. It gives a time to the first handle of the line, and to the second as
-- its backup.
local function wakeLine(out, line, size, count, time, rotation)
  if count > 0 then
    local handles = min(count, size)
    local from = rotation % (size - handles + 1)
    callOn(out, line, size, from, from + handles, math.ceil(count / handles), 0)
    local backup = from == 0 and handles or 0
    callOn(out, line, size, backup, backup + 1, 1, BACKUP_DELAY)
  end
  if time then
    local delay = max(0, time - tx.now)
    callOn(out, line, size, 0, 1, 1, delay)
    callOn(out, line, size, 1, 2, 1, delay + BACKUP_DELAY)
  end
end

-- timeFor returns when the handle with a seat should check for an event at time,
-- or nil if other handles of the line do that. Without a seat, nobody else does.
function tx.timeFor(name, seat, time)
  if seat == '' then return time end
  if time - tx.now >= POLL_INTERVAL then return nil end
  local line = lineOf(name)
  local size = subscribers(line)
  if size <= 1 then return time end
  for position = 0, 1 do
    local channel = channelsAt({}, line, size, position, position + 1)[1]
    if channel == sub(line .. seat, 1, #channel) then return time + position * BACKUP_DELAY end
  end
end

-- claimable returns how many messages claims could take now, if no group has a limit.
-- due is the number of scheduled messages to include.
function Queue:claimable(due)
  if self.Paused or self.Removal ~= '' then return 0 end
  local n = self.Counts.ready - self.Counts.held + (due or 0)
  if not self.Extended then return n end
  return self:paused() and 0 or min(n, (self:allowance()))
end

-- withinGroupLimits lowers a number of claimable messages to perGroup for each
-- group, if groups have limits. One free slot releases all messages of a group.
function Queue:withinGroupLimits(n, perGroup)
  if n <= 1 or not (self.Settings.GroupConcurrency or self.Settings.GroupRate) then return n end
  return min(n, self:index('ready'):count(LAST) + perGroup * self:index('turn'):count(LAST))
end

local function earlier(a, b)
  return a and b and min(a, b) or a or b or nil
end

-- nextEvent returns the earliest time at which a claim may have work without a
-- commit, or nil. Unlike hasDueWork it changes nothing, so the time may have
-- passed.
function Queue:nextEvent()
  local n = self.Counts
  if self.Removal ~= '' then return nil end
  local time = n.expiring > 0 and tx.nextExpiry() or nil
  if self.Paused then return time end
  if self.Extended then
    if self:paused() then return earlier(time, self:pending() + n.periodic > 0 and tx.pauseEnd(self.Pause)) end
    local allowed, refill = self:allowance()
    time = earlier(earlier(time, self:nextTick()), refill)
    if allowed == 0 then return time end
    time = earlier(time, self:needsReview() and tx.now or self:nextHoldEnd())
  end
  local m = self:nextDue()
  return earlier(time, m and m.NotBefore)
end

-- wakeFor notifies the lines that wait for a queue about what has become claimable
-- since its record was the array before.
local function wakeFor(out, name, before)
  local n = tx.queues and tx.queues[name] and tx.queues[name].Counts
  if n and n.ready + n.scheduled + n.blocked + n.periodic == 0 then return end -- nothing to claim, now or later
  local own, any = lineOf(name), lineOf('')
  local ownSize, anySize = subscribers(own, any)
  if ownSize + anySize == 0 then return end
  tx.queues, tx.previous = {}, tx.queues or NONE -- nil after a refused operation
  local q = tx.queue(name)
  local claimable = q:claimable()
  local added = claimable > 0 and claimable - setmetatable(decodeQueue(before), Queue):claimable() or 0
  local count, time = q:withinGroupLimits(added, 1), q:nextEvent()
  local rotation = q.Counters.Claimed + claimable - count
  if ownSize > 0 then wakeLine(out, own, ownSize, count, time, rotation) end
  if anySize > 0 then wakeLine(out, any, anySize, count, time, rotation) end
end

-- notifyWaiters publishes the notifications of a commit. They are delivered after
-- the script. A failure must not fail the commit, and waiters also poll.
function tx.notifyWaiters()
  local events, out = {nil}, {}
  for name, event in next, tx.events do events[#events + 1] = event .. name end
  notify(table.concat(events, ' '))
  for topic, words in next, tx.topics or NONE do
    redis.pcall('SPUBLISH', channelOf(topic), table.concat(words, ' '))
  end
  for name, before in next, tx.toWake or NONE do
    workBefore = work
    pcall(wakeFor, out, name, before)
  end
  for i = 1, #out do redis.pcall('SPUBLISH', out[i].Channel, out[i].Message) end
end

-- handOver returns the notifications that pass on what a handle may have been
-- called on for.
function calls.handOver(names)
  local out = {}
  for _, name in ipairs(names) do
    local line = lineOf(name)
    local size = subscribers(line)
    if size > 0 and name == '' then
      wakeLine(out, line, size, 0, tx.now)
    elseif size > 0 then
      local q = tx.queue(name)
      -- Of many due messages, a claim promotes only those that it takes.
      local due = q.Counts.scheduled > 0 and q:index('due'):count(number(tx.now + 1))
      -- Two for each group, so that the number of workers doubles up to its limit.
      wakeLine(out, line, size, q:withinGroupLimits(q:claimable(due), 2), q:nextEvent(), q.Counters.Claimed)
    end
  end
  return out
end
