package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tinylib/msgp/msgp"
	"github.com/valkey-io/valkey-go"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/queue"
)

// maxMerged is the number of concurrent calls that one script receives.
const maxMerged = 512

// runner implements core.Runner with the script.
type runner struct {
	conn    *conn.Conn
	keys    []string
	id      string           // empty while opening
	clock   func() time.Time // nil except in tests
	batcher *groupcommit.Batcher[*request]

	forRestore bool // Options.ForRestore
}

// A request is a change that waits for its script.
type request struct {
	ctx     context.Context
	op      *core.Op
	encoded string
	err     error
}

// needsMemory reports whether a server at maxmemory must refuse r. An update that
// acks is exempt, so that workers with follow-ups can drain.
func (r *request) needsMemory() bool {
	return (len(r.op.Payloads) > 0 || r.op.Kind == core.Enqueue) && !r.op.Acks
}

// needsConfirmation reports whether the replicas must confirm the answer to r even if it
// changes nothing, which takes a write. An empty claim or reap promises nothing.
func (r *request) needsConfirmation() bool {
	switch c := r.op.Call; c.Name {
	case "reap":
		return c.Args[0].(queue.ReapOptions).Receipt != nil
	case "update":
		return slices.ContainsFunc(c.Args[0].([]queue.Change), func(c queue.Change) bool {
			_, claim := c.(queue.ClaimChange)
			return !claim
		})
	}
	return r.op.Call.Name != "claim"
}

func (r *runner) Run(ctx context.Context, op *core.Op) error {
	if op.Kind == core.Read {
		return r.read(ctx, op.Call, false)
	}
	var size int64
	for _, n := range op.Payloads {
		size += int64(n)
	}
	if len(op.Payloads) > MaxBatch || size > MaxCallBytes {
		return fmt.Errorf("%d payloads of %d bytes in one call, the limits are %d and %d; split it: %w",
			len(op.Payloads), size, MaxBatch, MaxCallBytes, queue.ErrTooLarge)
	}
	req := &request{ctx: ctx, op: op, encoded: encodeCall(op.Call)}
	if op.Ticked {
		req.encoded = encodeCall(core.Call{Name: "ticked"}) + req.encoded
	}
	cost := groupcommit.Cost{Bytes: int64(max(len(req.encoded), groupcommit.MaxBytes/maxMerged))}
	if err := r.batcher.Submit(ctx, req, cost); err != nil {
		return err
	}
	return req.err
}

// newCall returns a call without operations. lua/store.lua lists the arguments.
func (r *runner) newCall(random string) conn.Call {
	var clock []byte
	if r.clock != nil {
		micros := max(0, r.clock().UnixMicro())
		clock = msgp.AppendInt64(msgp.AppendInt64(nil, micros/1000), micros%1000)
	}
	return conn.Call{Script: script(), Keys: r.keys, Permanent: len(r.keys), Args: []string{r.id, random, string(clock)}}
}

// read runs a call that changes nothing. With confirm, it returns when the
// required replicas have what it read.
func (r *runner) read(ctx context.Context, c core.Call, confirm bool) error {
	call := r.newCall("")
	call.Args = append(call.Args, encodeCall(c))
	call.Confirm = confirm
	call.Fallback = func() *conn.Script { return linkedScript(c.Name) }
	results, payloads, err := splitReply(r.conn.Read(ctx, call))
	if err != nil {
		return err
	}
	return cmp.Or(decodeResult(results[0], payloads, c.Result))
}

// splitReply returns at least one result, or an error.
func splitReply(reply valkey.ValkeyMessage, err error) (results, payloads []string, _ error) {
	if err != nil {
		return nil, nil, err
	}
	if parts, _ := reply.ToArray(); len(parts) == 2 {
		results, _ = parts[0].AsStrSlice()
		payloads, err = parts[1].AsStrSlice()
	}
	if len(results) == 0 {
		err = errors.New("the script's reply is malformed")
	}
	return results, payloads, err
}

// Lock and Release have nothing to do: the server runs one script at a time.
func (r *runner) Lock(_, _ bool) (bool, error) { return true, nil }
func (r *runner) Release()                     {}

// Serve runs a batch in as few scripts as the work limit allows.
func (r *runner) Serve(batch []*request) {
	for len(batch) > 0 {
		batch = r.serve(batch)
	}
}

// serve runs one script and returns the requests that are left.
func (r *runner) serve(batch []*request) (rest []*request) {
	call := r.newCall(rand.Text())
	call.Fallback = func() *conn.Script { return scriptFor(batch) }
	call.AllowOOM = !slices.ContainsFunc(batch, (*request).needsMemory)
	call.Poll = !slices.ContainsFunc(batch, (*request).needsConfirmation)
	for _, req := range batch {
		call.Args = append(call.Args, req.encoded)
	}
	ctx, cancel := whileAnyWaits(batch)
	defer cancel()
	results, payloads, err := splitReply(r.conn.Mutate(ctx, call))
	if conn.ScriptFailed(err) && len(batch) > 1 {
		// The script has written nothing. Halve the batch until the call that raises
		// the error is alone. A rollback inside the script would not be exact,
		// because the error may have interrupted an update of its caches.
		half := len(batch) / 2
		r.Serve(batch[:half])
		return batch[half:]
	}
	u, uncertain := errors.AsType[*queue.UncertainError](err)
	for i, req := range batch {
		switch {
		case uncertain:
			req.err = &queue.UncertainError{Commit: fmt.Sprintf(commitFormat, i, r.id+"."+u.Commit), Err: &lostReply{u.Err.(*conn.Doubt), req.op}}
		case err == nil && i < len(results):
			var unreadable error
			req.err, unreadable = finish(req.op, results[i], payloads)
			if unreadable != nil {
				req.err = &queue.UncertainError{Err: unreadable}
			}
		case err == nil, errors.Is(err, queue.ErrFull) && !call.AllowOOM && !req.needsMemory():
			rest = append(rest, req)
		case errors.Is(err, ctx.Err()):
			req.err = req.ctx.Err()
		default:
			req.err = err
		}
	}
	return rest
}

// finish stores the result of a change.
func finish(op *core.Op, result string, payloads []string) (refusal, err error) {
	refusal, err = decodeResult(result, payloads, op.Call.Result)
	if out, single := op.Call.Result.(*queue.Applied); single && refusal == nil {
		load, ok := (*op.Call.Args[0].(*queue.Change)).(queue.LoadChange)
		if c := out.Claimed; ok && len(c.Deliveries)+len(c.Damaged) == 0 {
			refusal = fmt.Errorf("%s/%s was removed before the reply arrived: %w", load.Queue, load.ID, queue.ErrNotFound)
		}
	}
	return refusal, err
}

// whileAnyWaits returns a context that ends when those of all requests have.
func whileAnyWaits(batch []*request) (context.Context, context.CancelFunc) {
	if len(batch) == 1 {
		return batch[0].ctx, func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		for _, req := range batch {
			select {
			case <-req.ctx.Done():
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, cancel
}
