-- Precedes every script, and defines now, notify and once for it.
local redis, cmsgpack = redis, cmsgpack -- a library reaches globals through a metatable
local now, notify, once, enter
do
  local channel, lane, expires, sequence, mode

  -- enter starts a run. It removes this file's keys and arguments from the end of
  -- the two lists, and returns an error reply if the script must not start.
  enter = function(keys, args)
    local k, a = #keys, #args

    -- The channel is declared as a key, and that key never exists. A cluster
    -- refuses a script with a missing key while the slot migrates, so no script
    -- can fail halfway because it touched a key on the other node.
    channel = keys[k]

    -- An operation ID is a lane and a sequence number. A lane carries one
    -- operation at a time, and its key holds the last number and reply.
    lane, mode, sequence, expires = keys[k - 1], args[a - 2], tonumber(args[a - 1]), args[a]
    keys[k], keys[k - 1], args[a], args[a - 1], args[a - 2] = nil, nil, nil, nil, nil

    -- Keys that are missing here may be on another cluster node. See split.go.
    local permanent, required = args[a - 4], args[a - 3]
    args[a - 3], args[a - 4] = nil, nil
    if required ~= '0' and redis.call('EXISTS', unpack(keys, 1, tonumber(permanent))) < tonumber(required) then
      return redis.error_reply('INCOMPLETE keys of the store are missing')
    end

    local time = redis.call('TIME')
    now = time[1] * 1000 + math.floor(time[2] / 1000)
  end

  notify = function(message)
    redis.pcall('SPUBLISH', channel, message) -- must not fail a commit; waiters also poll
  end

  -- once calls run, which returns a reply and whether it wrote, at most once
  -- per operation ID. attach(reply, replayed) adds what is too large to store.
  once = function(run, attach)
    local reply, wrote
    if mode == 'read' then
      reply = run()
    else
      -- An operation expires no later than the record that would stop it.
      if now >= tonumber(expires) then
        return redis.error_reply('EXPIRED the operation is too old')
      end
      if not redis.acl_check_cmd('SET', lane, '') then
        return redis.error_reply('NOPERM this user may not run SET')
      end
      local record = redis.call('GET', lane)
      local last = record and select(2, cmsgpack.unpack_one(record)) or 0
      if last > sequence or last == sequence and mode ~= 'resolve' then
        return redis.error_reply('SUPERSEDED the operation was already resolved')
      end
      if mode ~= 'resolve' then
        reply, wrote = run()
      elseif last == sequence then
        reply = select(2, cmsgpack.unpack(record))
      end
      -- A record without a reply stops a delayed original. Writing in the other
      -- cases makes fsync and WAITAOF cover all that the reply depends on.
      if wrote or mode ~= 'run' then
        redis.call('SET', lane, cmsgpack.pack(sequence, reply), 'PXAT', expires)
      end
    end
    if reply and attach then
      local ok, result = pcall(attach, reply, mode == 'resolve')
      if ok then return result end
      if not wrote then error(result, 0) end
      return redis.error_reply('WRITTEN but the reply failed: ' .. tostring(result.err or result))
    end
    return reply
  end
end
