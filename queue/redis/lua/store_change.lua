-- Each of these runs a queue.Change and returns its queue.Applied, if it has one.
function calls.EnqueueChange(c) return {Enqueued = tx.enqueue(c.Queue, c.Message)} end
function calls.ClaimChange(c) return {Claimed = tx.claim(c.Queue, c.Options)} end
function calls.LoadChange(c) return {Claimed = tx.load(c.Queue, c.ID, c.Options)} end
function calls.AckChange(c) tx.ack(c.Receipt) end
function calls.ReleaseChange(c) tx.release(c.Receipt, c.Options) end
function calls.RetryChange(c) return {Returned = tx.retry(c.Receipt, c.Options)} end
function calls.ExtendChange(c) return {Deadline = tx.extend(c.Receipt, c.Lease)} end
function calls.FailChange(c) return {Failed = tx.fail(c.Receipt, c.Options)} end
function calls.ReplacePayloadChange(c) tx.replacePayload(c.Receipt, c.Payload) end
function calls.ReapChange(c) return {Returned = tx.reapOne(c.Receipt, c.MaxExpiries)} end
function calls.ReprocessChange(c) tx.reprocess(c.Options.Namespace, c.FailedName) end
function calls.PurgeChange(c) tx.purge(c.Options.Namespace, c.FailedName) end
function calls.CursorChange(c) tx.writable(c.Queue).Cursor = c.Cursor end

function calls.apply(change)
  return calls[change[1]](change[2]) or false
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
