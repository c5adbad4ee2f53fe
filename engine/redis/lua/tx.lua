-- The files of this directory are joined into one script by script.go. They
-- follow the files and function names of internal/core, which explains the
-- rules. Capitalized fields are those of the Go types (see codec.go).
--
-- As a function library, these files run once and serve many runs and stores. So
-- keep the state of a run in tx, or in a variable that store.lua resets. Only the
-- caches of index.lua, tables.lua and keys.lua outlive a run.
--
-- For EVAL, link.go leaves out the functions that a call never names. So call only
-- those in the table calls by a computed name, call a method as x:name(), and quote
-- strings with single quotes.
--
-- One run of the script is one transaction of one or more operations. It buffers
-- every write until tx.commit, so an error of any kind changes nothing.

local type, pairs, ipairs, min, max = type, pairs, ipairs, math.min, math.max
local byte, char, find, sub, format = string.byte, string.char, string.find, string.sub, string.format
local assert, next, pcall, unpack, rawset, setmetatable = assert, next, pcall, unpack, rawset, setmetatable

local MAX_NUMBER = 2 ^ 53 - 1
local MAX_CLAIM = 10000 -- queue.MaxClaim
local MAX_BYTES = 64 * 2 ^ 20 -- MaxCallBytes

-- Work is counted in records and index entries touched, and in KiB.
local STEP_WORK = 20000 -- a script starts nothing new after this much
local LONG_WORK = 200000 -- a removal step or a reap stops short after this much
local MAX_WORK = 1000000 -- an operation is refused after this much

local tx = {} -- the functions; during a run, a new table that inherits them
local Queue = {} -- the methods of core's queueTx
Queue.__index = Queue
local calls = {} -- the operations, by core.Call.Name

local NONE = {} -- an empty Meta, Note or Settings. Never change it.

-- refuse ends the operation with the error that Go builds from a name in
-- core.Refusals or errors.go, and its arguments.
local function refuse(...)
  error({...})
end

-- catchAbort returns the refusal that f raised, or false and the result of f.
local function catchAbort(f, ...)
  local ok, result = pcall(f, ...)
  if ok then return false, result end
  if type(result) ~= 'table' or not result[1] then error(result, 0) end
  return result
end

-- newList returns an empty list with capacity n. Growing a small table step by
-- step costs more than most transitions. {nil} is the same for one element, and
-- a constructor with nil fields for a map.
local function newList(n)
  return {unpack(calls, 1, n)} -- n nils
end

local function append(list, a, b)
  local n = #list
  list[n + 1] = a
  list[n + 2] = b
end

local work, workBefore = 0, 0 -- of the script, and of its earlier operations

local function spend(n)
  work = work + n
  if work - workBefore > MAX_WORK then refuse('tooMuchWork') end
end

-- The undo log holds a function and its three arguments for each change. Only
-- assign and Index:set add to it, and a rollback discards what they add during it.
local undo, undoTop

-- assign sets t[key] as a change of the transaction.
local function assign(t, key, value)
  local log, top = undo, undoTop + 4
  log[top - 3] = rawset
  log[top - 2] = t
  log[top - 1] = key
  log[top] = t[key]
  undoTop = top
  t[key] = value
end

function tx.rollback(mark)
  for i = undoTop, mark + 4, -4 do
    undo[i - 3](undo[i - 2], undo[i - 1], undo[i])
  end
  undoTop = mark
end

function tx.revision()
  return tx.header.Revision + (undoTop > 0 and 1 or 0)
end

-- Lua's own conversion of a number keeps only 14 digits, and %d may have 32 bits.
local INTEGER = format('%d', MAX_NUMBER) == '9007199254740991' and '%d' or '%.0f'

local function decimal(n)
  return format(INTEGER, n)
end

local function increment(n, what)
  if n >= MAX_NUMBER then refuse('exhausted', what, n) end
  return n + 1
end

-- newToken returns a new generation, nonce or payload name. It uses no stored
-- counter, because a failover can set one back. The time tells two runs of one
-- request apart, on the old primary and on the new.
function tx.newToken()
  if not tx.tokens then
    tx.tokens, tx.tokenPrefix = 0, sub(redis.sha1hex(tx.random .. decimal(now)), 1, 24)
  end
  tx.tokens = tx.tokens + 1
  return format('%s.%d', tx.tokenPrefix, tx.tokens - 1)
end
