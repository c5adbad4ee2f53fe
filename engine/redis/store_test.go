package redis

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

func put(name, id string) queue.EnqueueChange {
	return queue.EnqueueChange{Queue: name, Message: queue.Message{ID: id, Payload: []byte(`"` + id + `"`)}}
}

func (f *fixture) update(changes ...queue.Change) []queue.Applied {
	f.t.Helper()
	out, err := f.Update(f.t.Context(), changes...)
	f.is(err, nil)
	return out
}

// lease enqueues a message in the queue q and claims it.
func (f *fixture) lease(id string) queue.Receipt {
	f.t.Helper()
	return f.update(put("q", id), queue.LoadChange{Queue: "q", ID: id})[1].Claimed.Deliveries[0].Receipt
}

func (f *fixture) do(command ...string) any { f.t.Helper(); return f.server.Must(f.t, command...) }

// eval runs Lua with the store's keys as R, I and P.
func (f *fixture) eval(script string) {
	f.t.Helper()
	f.do("EVAL", "local R, I, P = unpack(KEYS)\n"+script+"\nreturn 1", "3", f.records, f.index, f.payloads)
}

// edit runs Lua that changes the decoded record r.
func (f *fixture) edit(key, script string) {
	f.t.Helper()
	f.eval(fmt.Sprintf("local r = cmsgpack.unpack(redis.call('HGET', R, %q)) %s redis.call('HSET', R, %[1]q, cmsgpack.pack(r))", key, script))
}

// noWrites returns a function that checks that the server has written nothing since.
func (f *fixture) noWrites() func() {
	const counter = "rdb_changes_since_last_save"
	before := f.server.Info(counter)
	return func() {
		f.t.Helper()
		if now := f.server.Info(counter); now != before || now == "" {
			f.t.Fatalf("%s went from %q to %q", counter, before, now)
		}
	}
}

func errOf[T any](_ T, err error) error { return err }

func TestLostOrForeignKeys(t *testing.T) {
	server := startServer(t)
	for name, c := range map[string]struct {
		script       string
		call, reopen error
	}{
		"flushed":        {"redis.call('DEL', R, I, P)", queue.ErrReplaced, queue.ErrNoStore},
		"no records":     {"redis.call('DEL', R)", queue.ErrReplaced, queue.ErrVersion},
		"no index":       {"redis.call('DEL', I)", queue.ErrCorrupt, queue.ErrCorrupt},
		"no payloads":    {"redis.call('DEL', P)", queue.ErrCorrupt, queue.ErrCorrupt},
		"no header":      {"redis.call('HDEL', R, 'header')", queue.ErrCorrupt, queue.ErrCorrupt},
		"no queue":       {"redis.call('HDEL', R, 'queue q')", queue.ErrCorrupt, queue.ErrCorrupt},
		"no index entry": {"redis.call('ZPOPMAX', I)", queue.ErrCorrupt, queue.ErrCorrupt},
		"foreign index":  {"redis.call('SET', I, 'x')", queue.ErrCorrupt, queue.ErrCorrupt},
		"foreign":        {"redis.call('SET', R, 'x')", queue.ErrReplaced, queue.ErrVersion},
		"before 0.1.0":   {"redis.call('HSET', R, 'format', 'holdfast 3')", queue.ErrVersion, queue.ErrVersion},
		"newer":          {"redis.call('HSET', R, 'format', 'holdfast 999')", queue.ErrVersion, queue.ErrVersion},
	} {
		t.Run(name, func(t *testing.T) {
			f, ctx := newFixture(t, server), t.Context()
			defer f.Close()
			f.update(put("q", "a"))
			f.is(errOf(Create(ctx, f.url, nil)), queue.ErrExists)
			f.eval(c.script)
			f.is(errOf(Open(ctx, f.url, nil)), c.reopen)
			if c.reopen == queue.ErrNoStore {
				f.is(errOf(f.Wait(ctx, queue.WaitOptions{})), c.call)
				again, err := OpenOrCreate(ctx, f.url, nil)
				f.is(err, nil)
				again.Close()
				c.reopen = queue.ErrExists
			}
			defer f.noWrites()()
			f.is(errOf(Create(ctx, f.url, nil)), c.reopen)
			f.is(errOf(f.Wait(ctx, queue.WaitOptions{})), c.call)
			f.is(errOf(f.Claim(ctx, "q", queue.ClaimOptions{})), c.call)
			f.is(errOf(f.Update(ctx, put("q", "b"))), c.call)
		})
	}
}

// Verify stops at the first problem and reads the records in the server's hash
// order, which is random. Each case must therefore cause one kind of problem.
func TestVerifyFindsDamage(t *testing.T) {
	// A history is found through its message's outcome.
	const dropHistory = `
		local name = 'note q history:' .. r.Generation
		assert(redis.call('HDEL', R, name) + redis.call('ZREM', I, name .. '\t') == 2)
		`
	server := startServer(t)
	for _, c := range []struct{ want, key, script string }{
		{"unreadable record", "slot q a", "r = 7"},
		{"unknown record", "header", "redis.call('HSET', R, 'x', 'x')"},
		{"wrong counts", "queue q", "r[8], r[9] = r[8] - 1, 1"},
		{"wrong counts", "queue q", "r[44] = 1"},
		{"missing index entry", "failed  b", "r[4][15], r[4][16] = false, {Damaged = true}"},
		{"wrong counters", "queue q", "r[13] = 0"},
		{"never issued", "header", "r.Fence = 0"},
		{"number of payloads", "header", "redis.call('HSET', P, 'x', '1')"},
		{"missing index entry", "slot q a", "r[2][15][1] = 5"},
		{"missing index entry", "header", `redis.call('ZREM', I, 'failed  b\tb')`},
		{"out of order", "slot q m0", `r[1][8] = 'k' redis.call('ZREM', I, 'ready q a2\tm0')
			redis.call('ZADD', I, 0, 'ready q a2\tm0', 0, 'head q k\tm0', 0, 'key q k\t1 a2\tm0', 0, 'key q k\t0 a0\ta')`},
		{"missing index entry", "note q last:b", "r.Expires = 2^50"},
		{"outcome does not match", "note q last:b", dropHistory + "r.Generation = 'x'"},
		{"unique key not held", "slot q a", "r[2][16] = {Unique = 'x'}"},
		{"missing child", "slot q a", "r[2][16] = {Children = 1}"},
		{"outcome does not match", "note q last:b", dropHistory + "redis.call('HDEL', R, 'note q last:b') do return 1 end"},
		{"number of failed children", "slot q a", "r[2][16] = {FailedChildren = 1}"},
		{"number of live children", "slot q a", "r[2][16] = {LiveChildren = 1}"},
		{"no record matches", "header", `redis.call('ZADD', I, 0, 'expiry a1 q\tlast:b')`},
		{"no record matches", "header", `redis.call('ZADD', I, 0, 'tick a1 q\tx')`},
		{"no record matches", "header", `redis.call('ZADD', I, 0, 'head q k\ta')`}, // in the second step
	} {
		t.Run(c.want, func(t *testing.T) {
			f := newFixture(t, server)
			defer f.Close()
			f.lease("a")
			changes := []queue.Change{queue.FailChange{Receipt: f.lease("b")}}
			for i := range 250 {
				changes = append(changes, put("q", fmt.Sprint("m", i)))
			}
			f.update(changes...)
			f.edit(c.key, c.script)
			f.edit("header", "r.Records, r.Entries = redis.call('HLEN', R), redis.call('ZCARD', I)")
			if err := f.Verify(t.Context()); !errors.Is(err, queue.ErrCorrupt) || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want ErrCorrupt with %q", err, c.want)
			}
		})
	}
}

func TestDamagedPayloadGoesWithItsMessage(t *testing.T) {
	server := startServer(t)
	for key, script := range map[string]string{
		"slot q a":  "redis.call('HSET', P, r[2][1], '1')",
		"failed  b": "redis.call('HDEL', P, r[4][1])",
	} {
		t.Run(key, func(t *testing.T) {
			f := newFixture(t, server)
			defer f.Close()
			receipt := f.lease("a")
			f.update(queue.FailChange{Receipt: f.lease("b")})
			f.edit(key, script)
			f.is(f.Verify(t.Context()), queue.ErrDamaged)
			f.update(queue.AckChange{Receipt: receipt}, queue.PurgeChange{Ref: queue.Ref{Queue: "q", ID: "b"}})
			if err := f.Verify(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestClaimFailsDamagedMessage(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.do("HDEL", f.payloads, f.update(put("q", "a"), put("q", "b"))[0].Enqueued.Generation)
	got := f.update(queue.ClaimChange{Queue: "q"}, queue.PurgeChange{Ref: queue.Ref{Queue: "q", ID: "a"}})[0].Claimed
	if len(got.Damaged) != 1 || len(got.Deliveries) != 1 || string(got.Deliveries[0].Payload) != `"b"` {
		t.Fatalf("got %+v, want a damaged and b delivered", got)
	}
}

func TestDamagedCheckpointFailsItsMessage(t *testing.T) {
	f := newFixture(t, startServer(t))
	r := f.lease("a")
	f.update(queue.CheckpointChange{Receipt: r, Checkpoint: []byte(`"saved"`)}, queue.ReleaseChange{Receipt: r})
	f.do("EVAL", `for _, name in ipairs(redis.call('HKEYS', KEYS[1])) do
		if redis.call('HGET', KEYS[1], name) == '"saved"' then redis.call('HSET', KEYS[1], name, '1') end
	end return 1`, "1", f.payloads)
	restart := queue.ReprocessChange{Ref: queue.Ref{Queue: "q", ID: "a"}, Options: queue.ReprocessOptions{FromStart: true}}
	got := f.update(queue.ClaimChange{Queue: "q"}, restart, queue.ClaimChange{Queue: "q"})
	if len(got[0].Claimed.Damaged) != 1 || len(got[2].Claimed.Deliveries) != 1 {
		t.Fatalf("got %+v, want a damaged and then delivered", got)
	}
}

func TestFailedUpdateWritesNothing(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	f.update(queue.FailChange{Receipt: f.lease("x")}, queue.FailChange{Receipt: f.lease("y")})
	keyed := put("q", "new")
	keyed.Message.Key = "k"
	changes := []queue.Change{
		keyed, queue.ClaimChange{Queue: "q"}, queue.AckChange{Receipt: f.lease("a")},
		queue.ReleaseChange{Receipt: f.lease("b")}, queue.LoadChange{Queue: "q", ID: "b"},
		queue.RetryChange{Receipt: f.lease("c")}, queue.ExtendChange{Receipt: f.lease("d"), Lease: time.Hour},
		queue.FailChange{Receipt: f.lease("e")}, queue.ReapChange{Receipt: f.lease("f")},
		queue.CheckpointChange{Receipt: f.lease("g"), Checkpoint: []byte("1")},
		queue.ReprocessChange{Ref: queue.Ref{Queue: "q", ID: "x"}}, queue.PurgeChange{Ref: queue.Ref{Queue: "q", ID: "y"}}, queue.CursorChange{Queue: "q", Cursor: "1"},
	}
	type crash struct{ queue.Change } // the script raises a runtime error for it
	update := func(changes ...queue.Change) *request { return updateRequest(ctx, changes...) }
	var merged []*request
	check := f.noWrites()
	for i := range len(changes) + 1 {
		refused, crashed := update(append(changes[:i:i], put("q", "d"))...), update(append(changes[:i:i], crash{})...)
		f.r.Serve([]*request{refused})
		if f.r.Serve([]*request{crashed}); crashed.err == nil {
			t.Fatalf("a runtime error at %d was not reported", i)
		}
		merged = append(merged, refused)
	}
	f.do("ACL", "SETUSER", "default", "-hdel") // the last command of a commit
	f.is(errOf(f.Update(ctx, changes...)), queue.ErrDenied)
	f.do("ACL", "SETUSER", "default", "+hdel")
	check()

	// Refused calls leave nothing to a later call in the same script.
	last := update(changes...)
	f.r.Serve(append(merged, last))
	f.is(last.err, nil)
	for i, r := range merged {
		if e, ok := errors.AsType[*queue.UpdateError](r.err); !ok || e.Index != i || !errors.Is(e, queue.ErrDuplicate) {
			t.Errorf("got %v, want ErrDuplicate at %d", r.err, i)
		}
	}
}

func TestIdleCallsWriteNothing(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	// The second message comes due behind a busy key, so every call promotes it.
	a, b := put("q", "a"), put("q", "b")
	a.Message.Key, b.Message.Key, b.Message.Delay = "k", "k", time.Second
	f.update(a, b, queue.ClaimChange{Queue: "q"})
	f.clock.Advance(time.Second)
	defer f.noWrites()()
	f.update(queue.ClaimChange{Queue: "q"}, queue.ClaimChange{Queue: "unknown"})
	f.is(errOf(f.Reap(ctx, queue.ReapOptions{Queues: []string{"q"}})), nil)
	f.is(errOf(f.Status(ctx, queue.StatusOptions{})), nil)
}

func TestReplicatedIdleCallsWriteNothing(t *testing.T) {
	f, ctx := &fixture{t: t, server: redistest.Start(t, redistest.Options{})}, t.Context()
	f.server.StartReplicas(t, 1)
	var err error
	f.Store, err = Create(ctx, f.server.URL("s")+"&replicas=1", nil)
	f.is(err, nil)
	defer f.Close()
	defer f.noWrites()()
	f.update(queue.ClaimChange{Queue: "q"})
	f.is(errOf(f.Claim(ctx, "q", queue.ClaimOptions{})), nil)
	f.is(errOf(f.Reap(ctx, queue.ReapOptions{Queues: []string{"q"}})), nil)
}

func TestTickWaitsForMemory(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	f.is(errOf(f.SetPeriodic(ctx, queue.Periodic{Queue: "q", Name: "p", Every: time.Hour, Message: put("", "").Message})), nil)
	f.clock.Advance(time.Hour)
	for want, limit := range []string{"1", "0"} {
		f.do("CONFIG", "SET", "maxmemory", limit)
		if got := f.update(queue.ClaimChange{Queue: "q"})[0].Claimed.Deliveries; len(got) != want {
			t.Fatalf("maxmemory %s: got %d deliveries, want %d", limit, len(got), want)
		}
		f.clock.Advance(time.Minute)
	}
}

func TestLargestFlows(t *testing.T) {
	testrun.NeedFull(t, "repeats the tests of flows at the largest size")
	f, ctx := newFixture(t, startServer(t)), t.Context()
	m := put("", "").Message
	leaf := queue.Flow{Queue: "leaves", Message: m}
	wide := queue.Flow{Queue: "q", Message: m, Children: slices.Repeat([]queue.Flow{leaf}, rules.MaxFlowMessages-1)}
	f.is(errOf(f.Cancel(ctx, f.update(wide)[0].Flow[0].Ref())), nil)

	deep := leaf
	for range rules.MaxFlowDepth - 1 {
		deep = queue.Flow{Queue: "q", Message: m, Children: []queue.Flow{deep}}
	}
	f.update(slices.Repeat([]queue.Change{deep}, 500)...)
	f.is(errOf(f.Clear(ctx, "leaves", queue.ClearOptions{})), nil)
	st, err := f.Status(ctx, queue.StatusOptions{})
	if err != nil || !st.Complete() || st.Queues["leaves"].Counters.Cleared != 500 {
		t.Fatalf("got %+v, %v; want the wide flow cancelled and the deep ones failed", st, err)
	}
}

func TestMaxmemory(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	a, b := f.lease("a"), f.lease("b")
	f.do("CONFIG", "SET", "maxmemory", "1")
	f.is(errOf(f.Update(ctx, put("q", "c"))), queue.ErrFull)
	f.is(f.Migrate(ctx, a, migrateTo("1")), queue.ErrFull)
	f.update(queue.AckChange{Receipt: a}, put("q", "follow-up"))
	f.update(queue.ClaimChange{Queue: "q"}, queue.FailChange{Receipt: b}, queue.PurgeChange{Ref: queue.Ref{Queue: "q", ID: "b"}})
	f.is(errOf(f.Show(ctx, queue.Ref{Queue: "q", ID: "follow-up"})), nil)

	// A call is not refused for sharing a script with one that needs memory.
	resume := core.Call{Name: "resume", Args: []any{"q", queue.ResumeOptions{}}}
	batch := []*request{
		{ctx: ctx, op: &core.Op{Call: resume, Payloads: []int{1}}, encoded: encodeCall(resume)},
		{ctx: ctx, op: &core.Op{Call: resume}, encoded: encodeCall(resume)},
	}
	f.r.Serve(batch)
	f.is(batch[0].err, queue.ErrFull)
	f.is(batch[1].err, nil)
}

func TestReceiptOfLostClaim(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.update(put("q", "a"))
	f.eval("for _, k in ipairs(KEYS) do redis.call('COPY', k, k .. '.old') end")
	lost := f.update(queue.ClaimChange{Queue: "q"}, put("q", "b"))
	f.eval("for _, k in ipairs(KEYS) do redis.call('RENAME', k .. '.old', k) end") // as a failover would
	again := f.update(queue.ClaimChange{Queue: "q"}, put("q", "b"))
	if lost[1].Enqueued.Generation == again[1].Enqueued.Generation {
		t.Error("a generation was issued twice")
	}
	f.is(f.Ack(t.Context(), lost[0].Claimed.Deliveries[0].Receipt), queue.ErrStale)
	f.is(f.Ack(t.Context(), again[0].Claimed.Deliveries[0].Receipt), nil)
}

func TestLargestNumbers(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.lease("first")
	f.edit("header", "r.Fence = 2^53 - 2")
	f.edit("queue q", "r[2] = 2^53 - 3")
	d := f.update(put("q", "z"), put("q", "a"), queue.ClaimChange{Queue: "q"})[2].Claimed.Deliveries[0]
	page, err := f.List(t.Context(), "q", queue.ListOptions{State: queue.Live, Limit: 2})
	if err != nil || d.Receipt.ID != "z" || d.Fence != core.MaxNumber || page.Next != "9007199254740989" {
		t.Errorf("got %+v, next page %q, %v", d, page.Next, err)
	}
	f.is(errOf(f.Update(t.Context(), put("q", "b"))), queue.ErrFull)
	f.is(errOf(f.Claim(t.Context(), "q", queue.ClaimOptions{})), queue.ErrFull)
}

func TestCallLimits(t *testing.T) {
	testrun.NeedFull(t, "sends calls of the largest size")
	f, ctx := newFixture(t, startServer(t)), t.Context()
	small := slices.Repeat([]queue.Message{put("q", "").Message}, MaxBatch+1)
	large := slices.Repeat([]queue.Message{{Payload: bytes.Repeat([]byte("1"), MaxCallBytes/16)}}, 17)
	for name, batch := range map[string][]queue.Message{"small": small, "large": large} {
		f.is(errOf(f.EnqueueBatch(ctx, name, batch)), queue.ErrTooLarge)
		f.is(errOf(f.EnqueueBatch(ctx, name, batch[1:])), nil)
		f.is(errOf(f.Enqueue(ctx, name, batch[0])), nil)
		out := f.update(queue.ClaimChange{Queue: name}, queue.ClaimChange{Queue: name, Options: queue.ClaimOptions{Max: rules.MaxClaim}})
		if got := len(out[1].Claimed.Deliveries); got != len(batch)-2 {
			t.Errorf("%s: the second claim took %d, want %d", name, got, len(batch)-2)
		}
	}
}

// Work moves from the last queue to the first between the steps of a scan.
func TestScanOfManyQueuesIsOneSnapshot(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	var changes []queue.Change
	for i := range queuesPerStep + 10 {
		changes = append(changes, queue.CursorChange{Queue: fmt.Sprint("a", i), Cursor: "1"})
	}
	f.update(changes...)
	reader, err := Open(ctx, f.url, nil)
	f.is(err, nil)
	defer reader.Close()
	beforeSecondStep := func(change func()) {
		steps := 0
		reader.r.clock = func() time.Time {
			if steps++; steps == 2 {
				change()
			}
			return f.clock.Now()
		}
	}

	r := f.lease("x")
	beforeSecondStep(func() { f.update(queue.AckChange{Receipt: r}, put("a0", "x")) })
	if got, err := reader.r.scan(ctx, "complete", queue.WaitOptions{}, false); err != nil || got.Found != "a0" {
		t.Errorf("Wait found %q busy, %v; want a0", got.Found, err)
	}
	beforeSecondStep(func() {
		f.update(put("a1", "x"))
		f.is(errOf(f.DeleteQueue(ctx, "a10")), nil)
	})
	got, err := reader.Status(ctx, queue.StatusOptions{})
	f.is(err, nil)
	if want, _ := f.Status(ctx, queue.StatusOptions{}); !reflect.DeepEqual(got, want) || len(got.Queues) != len(changes) {
		t.Errorf("the status of %d queues is not that of revision %d", len(got.Queues), got.Revision)
	}
}

func TestReapFindsLeaseAmongManyQueues(t *testing.T) {
	f := newFixture(t, startServer(t))
	var changes []queue.Change
	for i := range queuesPerStep {
		name := fmt.Sprint("a", i)
		changes = append(changes, put(name, "x"), queue.ClaimChange{Queue: name, Options: queue.ClaimOptions{Lease: time.Hour}})
	}
	f.update(changes...)
	f.lease("x")
	f.clock.Advance(queue.DefaultLease)
	if got, err := f.Reap(t.Context(), queue.ReapOptions{}); err != nil || len(got) != 1 || got[0].Queue != "q" {
		t.Fatalf("got %v, %v; want the lease in q", got, err)
	}
}

func TestResolveFillsInResults(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	f.update(put("q", "a"), put("q", "b"))
	proxy := redistest.NewProxy(t, f.server.Addr)
	s, err := Open(ctx, strings.NewReplacer(f.server.Addr, proxy.Addr, "timeout=2m", "timeout=2s").Replace(f.url), nil)
	f.is(err, nil)
	defer s.Close()
	proxy.CutReply()
	proxy.Refuse(true)
	_, err = s.Claim(ctx, "q", queue.ClaimOptions{Max: 2})
	f.is(err, queue.ErrUncertain)
	u, _ := errors.AsType[*queue.UncertainError](err)
	f.is(errOf(newFixture(t, f.server).Resolve(ctx, u)), queue.ErrInvalid)

	// Someone else finishes one of the two before the reply is recovered.
	a, err := f.Show(ctx, queue.Ref{Queue: "q", ID: "a"})
	f.is(err, nil)
	f.is(f.Ack(ctx, a.Receipt), nil)
	committed, err := f.Resolve(ctx, u)
	claimed, _ := u.Result.(queue.Claimed)
	if err != nil || !committed || len(claimed.Deliveries) != 1 || string(claimed.Deliveries[0].Payload) != `"b"` {
		t.Fatalf("got %v, %v, %+v; want the delivery of b", committed, err, claimed.Deliveries)
	}
	f.is(f.Ack(ctx, claimed.Deliveries[0].Receipt), nil)
}

// A change that an outage kept from the server is uncertain until it is resolved,
// and then its cause is the outage. Commands, HTTP and workers report that cause.
func TestResolveRevealsAnOutage(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t, startServer(t)), t.Context()
	proxy := redistest.NewProxy(t, f.server.Addr)
	s, err := Open(ctx, strings.NewReplacer(f.server.Addr, proxy.Addr, "timeout=2m", "timeout=2s").Replace(f.url), nil)
	f.is(err, nil)
	defer s.Close()
	proxy.DelayRequest(make(chan struct{}))
	proxy.Refuse(true)
	_, err = s.Update(ctx, put("q", "a"))
	if !errors.Is(err, queue.ErrUncertain) || errors.Is(err, queue.ErrUnavailable) {
		t.Fatalf("got %v, want only ErrUncertain", err)
	}
	_, err = ops.Resolve(ctx, f.Store, err)
	if code, status := wire.ErrorCode(err); code != "unavailable" || status != 503 {
		t.Errorf("%v is %s with status %d, want unavailable with 503", err, code, status)
	}
	_, err = f.Store.Update(ctx, put("q", "a")) // a duplicate if the first had happened
	f.is(err, nil)
}

func TestInterruptedRemovalResumes(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	r := f.lease("a")
	f.update(slices.Repeat([]queue.Change{put("q", "")}, 600)...)
	f.is(f.r.Run(ctx, &core.Op{Kind: core.Settle, Call: core.Call{Name: "remove", Args: []any{"q", "live"}}}), nil)
	if left := f.do("HLEN", f.payloads); left != int64(102) {
		t.Fatalf("%v payloads are left after one step, want 101 and the marker", left)
	}
	st, err := f.Status(ctx, queue.StatusOptions{})
	if err != nil || !st.Complete() || st.Queues["q"].Counters.Cleared != 601 {
		t.Fatalf("got %+v, %v; want all messages cleared", st, err)
	}
	f.is(errOf(f.Show(ctx, queue.Ref{Queue: "q", ID: "a"})), queue.ErrNotFound)
	f.is(errOf(f.Update(ctx, queue.AckChange{Receipt: r})), queue.ErrGone)
	if left := f.do("HLEN", f.payloads); left != int64(1) {
		t.Fatalf("%v payloads are left, want only the marker", left)
	}
}

func TestScriptStopsAtWorkLimit(t *testing.T) {
	testrun.NeedFull(t, "sends calls of the largest size")
	f := newFixture(t, startServer(t))
	var batch []*request
	out := make([][]queue.Enqueued, 2)
	for i, n := range []int{MaxBatch, 1} {
		var messages []queue.Message
		for j := range n {
			messages = append(messages, put("q", fmt.Sprint(i, "-", j)).Message)
		}
		op := &core.Op{Call: core.Call{Name: "enqueueBatch", Args: []any{"q", messages}, Result: &out[i]}}
		batch = append(batch, &request{ctx: t.Context(), op: op, encoded: encodeCall(op.Call)})
	}
	f.r.Serve(batch)
	f.is(errors.Join(batch[0].err, batch[1].err), nil)
	if first, second := out[0][0].Revision, out[1][0].Revision; second != first+1 {
		t.Errorf("got revisions %d and %d, want a script for each call", first, second)
	}
}
