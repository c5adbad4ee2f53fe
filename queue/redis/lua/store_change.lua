-- apply runs the transition for a queue.Change and returns its queue.Outcome.
function calls.apply(change)
  local kind, c = change[1], change[2]
  if kind == 'EnqueueChange' then return {Enqueued = tx.enqueue(c.Queue, c.Message)}
  elseif kind == 'ClaimChange' then return {Claimed = tx.claim(c.Queue, c.Options)}
  elseif kind == 'LoadChange' then return {Claimed = tx.load(c.Queue, c.ID, c.Options)}
  elseif kind == 'AckChange' then tx.ack(c.Receipt)
  elseif kind == 'ReleaseChange' then tx.release(c.Receipt, c.Options)
  elseif kind == 'RetryChange' then return {Returned = tx.retry(c.Receipt, c.Options)}
  elseif kind == 'ExtendChange' then return {Deadline = tx.extend(c.Receipt, c.Lease)}
  elseif kind == 'FailChange' then return {Failed = tx.fail(c.Receipt, c.Options)}
  elseif kind == 'ReplacePayloadChange' then tx.replacePayload(c.Receipt, c.Payload)
  elseif kind == 'ReapChange' then return {Returned = tx.reapOne(c.Receipt, c.MaxExpiries)}
  elseif kind == 'ReprocessChange' then tx.reprocess(c.Options.Namespace, c.FailedName)
  elseif kind == 'PurgeChange' then tx.purge(c.Options.Namespace, c.FailedName)
  elseif kind == 'CursorChange' then tx.writable(c.Queue).Cursor = c.Cursor
  else error('unknown change ' .. kind)
  end
  return false
end

function calls.update(changes)
  local out = {}
  for i, change in ipairs(changes) do
    local err, outcome = catchAbort(calls.apply, change)
    if err then refuse('updateRefused', i - 1, err) end
    out[i] = outcome
  end
  return out
end

function calls.setPaused(name, paused)
  tx.writable(name).Paused = paused
end

function calls.setNamespace(name, namespace)
  tx.writable(name).Namespace = namespace
end
