-- Each of these runs a queue.Change and returns its queue.Applied, if it has one.
function calls.EnqueueChange(c) return {Enqueued = tx.enqueue(c.Queue, c.Message)} end
function calls.CancelChange(c) return {Cancelling = tx.cancel(c.Ref)} end
function calls.ForgetChange(c) tx.forget(c.Ref) end
function calls.FreeUniqueChange(c) tx.freeUnique(c.Queue, c.Unique) end
function calls.RunNowChange(c) tx.runNow(c.Ref) end
function calls.ClaimChange(c) return {Claimed = tx.claim(c.Queue, c.Options)} end
function calls.LoadChange(c) return {Claimed = tx.load(c.Queue, c.ID, c.Options)} end
function calls.AckChange(c) tx.ack(c.Receipt, c.Result) end
function calls.ReleaseChange(c) return {Returned = tx.release(c.Receipt, c.Options)} end
function calls.RetryChange(c) return {Returned = tx.retry(c.Receipt, c.Options)} end
function calls.ExtendChange(c) return tx.extend(c.Receipt, c.Lease, c.Progress) end
function calls.FailChange(c) return {Failed = tx.fail(c.Receipt, c.Options)} end
function calls.CheckpointChange(c) tx.saveCheckpoint(c.Receipt, c.Checkpoint) end
function calls.ReapChange(c) return {Returned = tx.reapOne(c.Receipt, c.MaxExpiries)} end
function calls.ReprocessChange(c) tx.reprocess(c.Ref, c.Options) end
function calls.PurgeChange(c) tx.purge(c.Ref, c.Options.Only) end
function calls.PauseChange(c) tx.pause(c.Queue, c.Options) end
function calls.CursorChange(c) tx.writable(c.Queue).Cursor = c.Cursor end

function calls.Flow(c)
  tx.expireBeforeFlow(c)
  return {Flow = tx.enqueueFlow(c, nil, nil, {})}
end

function calls.apply(change)
  return calls[change[1]](change[2]) or false
end

function calls.update(changes)
  local out = {nil, nil}
  for i = 1, #changes do
    if changes[i][1] == 'AckChange' then tx.uncapped = true end
  end
  for i = 1, #changes do
    local err, outcome = catchAbort(calls.apply, changes[i])
    if err then refuse('updateRefused', i - 1, err) end
    out[i] = outcome
  end
  return out
end
