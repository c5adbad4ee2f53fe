package redis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// updateRequest returns a request for an Update that skips validation.
func updateRequest(ctx context.Context, changes ...queue.Change) *request {
	op := &core.Op{Call: core.Call{Name: "update", Args: []any{changes}}}
	return &request{ctx: ctx, op: op, encoded: encodeCall(op.Call)}
}

func TestLuaErrorFailsOnlyItsCall(t *testing.T) {
	const calls = 7
	server := startServer(t)
	for _, bad := range []uint{0b1, 0b1000, 0b1000000, 0b0110010, 0b1111111} {
		f, ctx := newFixture(t, server), t.Context()
		var batch []*request
		for i := range calls {
			changes := []queue.Change{put("q", fmt.Sprint(i))}
			if bad>>i&1 == 1 {
				changes = append(changes, queue.AckChange{}) // the script indexes a nil receipt
			}
			batch = append(batch, updateRequest(ctx, changes...))
		}
		f.r.Serve(batch)
		for i, r := range batch {
			_, shown := f.Show(ctx, queue.Ref{Queue: "q", ID: fmt.Sprint(i)})
			if bad>>i&1 == 0 {
				f.is(errors.Join(r.err, shown), nil)
				continue
			}
			f.is(shown, queue.ErrNotFound)
			if !conn.ScriptFailed(r.err) {
				t.Errorf("call %d returned %v, want the script's error", i, r.err)
			}
		}
	}
}

// A library keeps the last header and queue in memory. Neither a failed run nor
// another store on the server may leave a wrong one there.
func TestRunsShareNoState(t *testing.T) {
	server := startServer(t)
	f, other, ctx := newFixture(t, server), newFixture(t, server), t.Context()
	f.update(put("q", "a"), put("q", "b"))
	other.update(put("q", "c"))
	claim := queue.ClaimChange{Queue: "q", Options: queue.ClaimOptions{Max: 1}}
	first, err := f.Update(ctx, claim)
	f.is(err, nil)

	failing := updateRequest(ctx, claim, queue.AckChange{}) // raises an error after the claim
	f.r.Serve([]*request{failing})
	if !conn.ScriptFailed(failing.err) {
		t.Fatalf("got %v, want the script's error", failing.err)
	}
	second, err := f.Update(ctx, claim)
	f.is(err, nil)
	a, b := first[0].Claimed.Deliveries[0], second[0].Claimed.Deliveries[0]
	if b.Receipt.ID != "b" || b.Fence != a.Fence+1 {
		t.Errorf("claimed %s with fence %d after fence %d, want b with the next fence", b.Receipt.ID, b.Fence, a.Fence)
	}
}

func TestDeniedBatchIsNotSplit(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	batch := []*request{updateRequest(ctx, put("q", "a")), updateRequest(ctx, put("q", "b"))}
	f.do("ACL", "SETUSER", "default", "-hget")
	defer f.do("ACL", "SETUSER", "default", "+hget")
	f.r.Serve(batch)
	f.is(batch[0].err, queue.ErrDenied)
	if batch[1].err != batch[0].err {
		t.Errorf("got %v and %v, want the error of one script", batch[0].err, batch[1].err)
	}
}

func TestMergedCallsHaveSeparateWorkLimits(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	source := strings.Replace(luaSource(), "local MAX_WORK = ", "local MAX_WORK = 50 -- ", 1)
	call := f.r.newCall("random")
	call.Script = conn.NewLibrary(source)
	var all []queue.Change
	for i := range 30 {
		call.Args = append(call.Args, updateRequest(ctx, put("small", fmt.Sprint(i))).encoded)
		all = append(all, put("large", fmt.Sprint(i)))
	}
	call.Args = append(call.Args, updateRequest(ctx, all...).encoded)
	results, _, err := splitReply(f.r.conn.Mutate(ctx, call))
	f.is(err, nil)
	for i := range len(all) + 1 {
		refusal, err := decodeResult(results[i], nil, nil)
		f.is(err, nil)
		if i < len(all) {
			f.is(refusal, nil)
		} else {
			f.is(refusal, queue.ErrTooLarge)
		}
	}
}

// The script of a reap may wait at the server after the client has checked its
// own clock.
func TestReapThatWaitsAtTheServer(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	now := time.Now().Add(-24 * time.Hour) // the clocks need not agree
	var step time.Duration                 // before each script
	f.r.clock = func() time.Time {
		now = now.Add(step)
		return now
	}
	f.update(put("q", "a"), queue.ClaimChange{Queue: "q", Options: queue.ClaimOptions{Lease: time.Minute}})
	for _, c := range []struct {
		step, within time.Duration
		want         int
	}{{2 * time.Hour, time.Hour, 0}, {0, -time.Second, 0}, {0, time.Hour, 1}} {
		step = c.step
		returned, err := f.Reap(ctx, queue.ReapOptions{Queues: []string{"q", "unknown"}, StartBy: time.Now().Add(c.within)})
		if err != nil || len(returned) != c.want {
			t.Fatalf("%+v: got %v, %v", c, returned, err)
		}
	}
}
