package redis

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// A fleet is a store with the server's clock and many handles. They do not poll,
// so a missing notification makes a test fail.
type fleet struct {
	*Store  // for the test's own calls
	t       *testing.T
	server  *redistest.Server
	url     string
	handles []*Store
}

func newFleet(t *testing.T, server *redistest.Server, handles int) *fleet {
	f := &fleet{t: t, server: server, url: server.URL(rand.Text()) + "&accept_data_loss=true&timeout=2m"}
	f.Store = f.open(f.url)
	for range handles {
		f.handles = append(f.handles, f.open(f.url))
	}
	return f
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) open(url string) *Store {
	s, err := OpenOrCreate(f.t.Context(), url, nil)
	f.must(err)
	s.r.conn.SetPoll(time.Hour)
	f.t.Cleanup(func() { s.Close() })
	return s
}

// in returns the fleet for a subtest.
func (f fleet) in(t *testing.T) *fleet {
	f.t = t
	return &f
}

// each calls run for each handle in the background, until the test ends.
func (f *fleet) each(run func(ctx context.Context, i int, s *Store)) {
	var running sync.WaitGroup
	for i, s := range f.handles {
		running.Go(func() { run(f.t.Context(), i, s) })
	}
	f.t.Cleanup(running.Wait)
}

// work runs a worker with one slot on each handle, and returns the number of
// handlers that have started.
func (f *fleet) work(handler func(context.Context), queues ...string) *atomic.Int64 {
	var started atomic.Int64
	f.each(func(ctx context.Context, _ int, s *Store) {
		p := worker.NewPool(s, worker.Options{ReapEvery: time.Hour, Drain: -1, Logger: slog.New(slog.DiscardHandler)})
		for _, name := range queues {
			worker.Add(p, queue.New[any](s, name), func(ctx context.Context, _ *worker.Job[any]) error {
				started.Add(1)
				handler(ctx)
				return nil
			}, worker.Options{})
		}
		if err := p.Run(ctx); err != nil {
			f.t.Error(err)
		}
	})
	f.awaitParked(len(f.handles))
	return &started
}

func (f *fleet) awaitParked(want int) {
	f.t.Helper()
	redistest.Await(f.t, fmt.Sprint(want, " waiting calls"), func() bool {
		n := 0
		for _, s := range f.handles {
			n += s.r.conn.Parked()
		}
		return n == want
	})
}

func (f *fleet) await(n *atomic.Int64, want int) {
	f.t.Helper()
	redistest.Await(f.t, fmt.Sprint("a count of ", want), func() bool { return n.Load() >= int64(want) })
}

func (f *fleet) enqueue(name string, n int, m queue.Message) []queue.Enqueued {
	f.t.Helper()
	m.Payload = []byte("1")
	var batch []queue.Message
	for range n {
		batch = append(batch, m)
	}
	out, err := f.EnqueueBatch(f.t.Context(), name, batch)
	f.must(err)
	return out
}

func (f *fleet) claim(name string) queue.Receipt {
	f.t.Helper()
	c, err := f.Claim(f.t.Context(), name, queue.ClaimOptions{Lease: time.Hour})
	f.must(err)
	return c.Deliveries[0].Receipt
}

var scriptCalls = regexp.MustCompile(`cmdstat_(?:eval|fcall)\w*:calls=(\d+)`)

// wantNoHerd checks that event runs far fewer scripts than there are waiters. The
// limit leaves room for the backups and hand-overs of a slow machine.
func (f *fleet) wantNoHerd(event func()) {
	f.t.Helper()
	f.server.Must(f.t, "CONFIG", "RESETSTAT")
	event()
	scripts := 0
	for _, m := range scriptCalls.FindAllStringSubmatch(fmt.Sprint(f.server.Must(f.t, "INFO", "commandstats")), -1) {
		n, _ := strconv.Atoi(m[1])
		scripts += n
	}
	f.t.Logf("%d scripts", scripts)
	if scripts == 0 || scripts > fleetSize/2 {
		f.t.Errorf("got %d scripts with %d waiters", scripts, fleetSize)
	}
}

const fleetSize = 200

func returnAtOnce(context.Context)     {}
func runUntilDone(ctx context.Context) { <-ctx.Done() }

func TestNoHerdOfWorkers(t *testing.T) {
	testrun.NeedFull(t, "starts a fleet of workers")
	f := newFleet(t, startServer(t), fleetSize)
	ctx := t.Context()
	limit := func(name string, s queue.ConfigureOptions) { f.must(f.Configure(ctx, name, s)) }

	// Each of these holds back a message, before the workers start.
	f.enqueue("lease", 1, queue.Message{})
	leased := f.claim("lease")
	limit("concurrency", queue.ConfigureOptions{Concurrency: new(1)})
	f.enqueue("concurrency", 2, queue.Message{})
	slot := f.claim("concurrency")
	limit("rate", queue.ConfigureOptions{Rate: &queue.Rate{Count: 1, Per: time.Hour}})
	f.enqueue("rate", 2, queue.Message{})
	f.claim("rate")
	limit("group", queue.ConfigureOptions{GroupConcurrency: new(1), GroupRate: &queue.Rate{Count: 2, Per: time.Hour}})
	f.enqueue("group", fleetSize, queue.Message{Group: "g"})
	member := f.claim("group")
	f.must(f.Pause(ctx, "pause", queue.PauseOptions{}))
	f.enqueue("pause", 1, queue.Message{})

	started := f.work(returnAtOnce, "plain", "lease", "concurrency", "rate", "group", "pause")
	const soon = 100 * time.Millisecond
	for _, c := range []struct {
		name  string
		event func()
	}{
		{"a message", func() { f.enqueue("plain", 1, queue.Message{}) }},
		{"a delay of an hour", func() {
			f.enqueue("plain", 1, queue.Message{Delay: time.Hour})
			f.enqueue("plain", 1, queue.Message{})
		}},
		{"a due time", func() { f.enqueue("plain", 1, queue.Message{Delay: soon}) }},
		{"a reaped lease", func() { f.must(errOf(f.Reap(ctx, queue.ReapOptions{Receipt: &leased}))) }},
		{"a free slot", func() { f.must(f.Ack(ctx, slot)) }},
		{"a free slot of a group", func() { f.must(f.Ack(ctx, member)) }},
		{"a higher rate", func() { limit("rate", queue.ConfigureOptions{Rate: &queue.Rate{Count: 2, Per: time.Hour}}) }},
		{"the end of a rate window", func() {
			f.enqueue("rate", 1, queue.Message{})
			limit("rate", queue.ConfigureOptions{Rate: &queue.Rate{Count: 1, Per: time.Second}})
		}},
		{"a resume", func() { f.must(f.Resume(ctx, "pause", queue.ResumeOptions{})) }},
		{"the end of a pause", func() {
			f.update(queue.PauseChange{Queue: "pause", Options: queue.PauseOptions{For: soon}}, put("pause", "a"))
		}},
		{"a tick", func() {
			p := queue.Periodic{Queue: "plain", Name: "p", Every: time.Second, Message: queue.Message{Payload: []byte("1")}}
			f.must(errOf(f.SetPeriodic(ctx, p)))
		}},
	} {
		t.Log(c.name)
		f.wantNoHerd(func() {
			before := int(started.Load())
			c.event()
			f.await(started, before+1)
			f.awaitParked(fleetSize)
		})
	}
}

func (f *fleet) update(changes ...queue.Change) { f.must(errOf(f.Update(f.t.Context(), changes...))) }

// Handles that learn of a due time from their own check must not all keep it.
func TestNoHerdAtKnownTime(t *testing.T) {
	testrun.NeedFull(t, "starts a fleet of workers")
	f := newFleet(t, startServer(t), fleetSize)
	started := f.work(returnAtOnce, "q")
	f.enqueue("q", 1, queue.Message{Delay: 2 * time.Second})
	for _, s := range f.handles {
		s.r.conn.Recheck()
	}
	f.awaitParked(fleetSize)
	f.wantNoHerd(func() {
		f.await(started, 1)
		f.must(errOf(f.Wait(t.Context(), queue.WaitOptions{})))
		f.awaitParked(fleetSize)
	})
}

// Long polls over HTTP are waiting calls on one handle.
func TestNoHerdOnOneHandle(t *testing.T) {
	f := newFleet(t, startServer(t), 1)
	one := f.handles[0]
	var claimed atomic.Int64
	for range fleetSize {
		f.each(func(ctx context.Context, _ int, s *Store) {
			for s.WaitDue(ctx, "q") == nil {
				if c, _ := s.Claim(ctx, "q", queue.ClaimOptions{}); len(c.Deliveries) > 0 {
					claimed.Add(1)
					return
				}
			}
		})
	}
	for i, delay := range []time.Duration{0, 50 * time.Millisecond} {
		f.awaitParked(fleetSize - i)
		f.wantNoHerd(func() {
			f.enqueue("q", 1, queue.Message{Delay: delay})
			f.await(&claimed, i+1)
			f.awaitParked(fleetSize - i - 1)
		})
	}
	f.enqueue("q", fleetSize-2, queue.Message{})
	f.await(&claimed, fleetSize)
	redistest.Await(t, "the end of all subscriptions", func() bool {
		return !strings.Contains(fmt.Sprint(f.server.Must(t, "PUBSUB", "SHARDCHANNELS")), one.ID())
	})
}

func TestNoHerdOfOutcomeWaiters(t *testing.T) {
	f := newFleet(t, startServer(t), fleetSize)
	all := f.enqueue("q", fleetSize, queue.Message{})
	var ended atomic.Int64
	f.each(func(ctx context.Context, i int, s *Store) {
		if _, err := s.WaitOutcome(ctx, all[i].Ref()); err == nil {
			ended.Add(1)
		}
	})
	f.awaitParked(fleetSize)
	f.wantNoHerd(func() {
		f.must(f.Ack(t.Context(), f.claim("q")))
		f.await(&ended, 1)
		f.awaitParked(fleetSize - 1)
	})
	f.wantNoHerd(func() {
		late := f.enqueue("other", 1, queue.Message{TTL: 50 * time.Millisecond})
		f.must(errOf(f.WaitOutcome(t.Context(), late[0].Ref())))
		f.awaitParked(fleetSize - 1)
	})
	f.must(errOf(f.Clear(t.Context(), "q", queue.ClearOptions{})))
	f.await(&ended, fleetSize)
}

// Each worker takes one message and is then full. It may have been woken for two
// queues, or twice for one.
func TestEveryMessageFindsAWorker(t *testing.T) {
	const workers = 20
	f := newFleet(t, startServer(t), workers)
	for name, enqueue := range map[string]func(f *fleet, a, b string){
		"batch": func(f *fleet, a, _ string) { f.enqueue(a, workers, queue.Message{}) },
		"timed": func(f *fleet, a, _ string) {
			for i := range workers {
				f.enqueue(a, 1, queue.Message{Delay: time.Duration(i/2+1) * 30 * time.Millisecond})
			}
		},
		"two-queues": func(f *fleet, a, b string) {
			for i := range workers / 2 {
				f.update(put(a, strconv.Itoa(i)), put(b, strconv.Itoa(i)))
			}
		},
		"groups": func(f *fleet, a, _ string) {
			f.must(f.Configure(f.t.Context(), a, queue.ConfigureOptions{GroupConcurrency: new(workers)}))
			f.enqueue(a, workers, queue.Message{Group: "g"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := f.in(t)
			started := f.work(runUntilDone, name+"/a", name+"/b")
			enqueue(f, name+"/a", name+"/b")
			f.await(started, workers)
		})
	}
}

// A worker that one queue has filled must not be woken for another.
func TestFullWorkersLeaveTheLine(t *testing.T) {
	f := newFleet(t, startServer(t), 4)
	started := f.work(runUntilDone, "a", "b")
	f.enqueue("b", 3, queue.Message{})
	f.await(started, 3)
	redistest.Await(t, "one worker in line", func() bool {
		line := f.r.conn.Key(f.r.dueTopic("a"))
		return strings.HasSuffix(fmt.Sprint(f.server.Must(t, "PUBSUB", "SHARDNUMSUB", line)), " 1]")
	})
	f.enqueue("a", 1, queue.Message{})
	f.await(started, 4)
}

// A waiter that leaves without a claim passes on its wake-up and its timer. With
// four waiters, the one backup is not enough.
func TestHandOver(t *testing.T) {
	server := startServer(t)
	for _, queues := range [][]string{{"q"}, nil} {
		for _, closes := range []bool{false, true} {
			f := newFleet(t, server, 4)
			var woken atomic.Int64
			f.each(func(ctx context.Context, _ int, s *Store) {
				if s.WaitDue(ctx, queues...) == nil {
					woken.Add(1)
				}
				if closes {
					s.Close()
				}
			})
			f.awaitParked(4)
			f.enqueue("q", 1, queue.Message{Delay: 20 * time.Millisecond})
			f.await(&woken, 4)
		}
	}
}

// A stopped process keeps its subscriptions and ignores its notifications. Two
// messages go to different places in the line.
func TestStoppedWaiter(t *testing.T) {
	t.Parallel()
	f := newFleet(t, startServer(t), 1)
	go f.r.conn.WaitInLine(t.Context(), []string{f.r.dueTopic("q")}, func(string) (bool, time.Duration, error) {
		return false, 0, nil
	})
	redistest.Await(t, "the subscription", func() bool { return f.r.conn.Parked() == 1 })
	started := f.work(returnAtOnce, "q")
	for i, delay := range []time.Duration{0, 0, 50 * time.Millisecond} {
		f.enqueue("q", 1, queue.Message{Delay: delay})
		f.await(started, i+1)
		f.awaitParked(1)
	}
}

func TestWaitersWithFewerPermissions(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	for user, rules := range map[string]string{
		"uncounted": "&* -pubsub", "subscribed": "&* -sunsubscribe", "deaf": "resetchannels",
	} {
		t.Run(user, func(t *testing.T) {
			server.Must(t, strings.Fields("ACL SETUSER "+user+" on >secret ~* +@all "+rules)...)
			f := newFleet(t, server, 0)
			url := strings.Replace(f.url, "://", "://"+user+":secret@", 1)
			f.Store, f.handles = f.open(url), []*Store{f.open(url), f.open(url)}
			var woken atomic.Int64
			f.each(func(ctx context.Context, _ int, s *Store) {
				for s.WaitDue(ctx, "q") == nil {
					c, _ := s.Claim(ctx, "q", queue.ClaimOptions{})
					woken.Add(int64(len(c.Deliveries)))
				}
			})
			for i := range 2 {
				f.enqueue("q", 1, queue.Message{Delay: 100 * time.Millisecond})
				f.await(&woken, i+1)
			}
		})
	}
}

// Channels are common to all databases of a server.
func TestSameNameInAnotherDatabase(t *testing.T) {
	f := newFleet(t, startServer(t), 1)
	other := *f
	other.handles = nil
	for range 8 {
		other.handles = append(other.handles, f.open(strings.Replace(f.url, "?", "/1?", 1)))
	}
	other.work(returnAtOnce, "q")
	started := f.work(returnAtOnce, "q")
	for i := range 3 {
		f.enqueue("q", 1, queue.Message{})
		f.await(started, i+1)
		f.awaitParked(1)
	}
}

func TestReplicatedWaitersFollowAClusterFailover(t *testing.T) {
	testrun.NeedFull(t, "starts several servers")
	t.Parallel()
	g := redistest.StartCluster(t, redistest.Options{DownAfter: time.Minute})
	f := &fleet{t: t, url: g.URL("s")}
	f.Store, f.handles = f.open(f.url), []*Store{f.open(f.url), f.open(f.url), f.open(f.url)}
	started := f.work(returnAtOnce, "q")
	f.enqueue("q", 1, queue.Message{})
	f.await(started, 1)
	f.must(errOf(f.Wait(t.Context(), queue.WaitOptions{})))

	next, line := g.Nodes[1], f.r.conn.Key(f.r.dueTopic("q"))
	g.ClusterFailover(t, next)
	redistest.Await(t, "the subscriptions to move", func() bool {
		return strings.HasSuffix(fmt.Sprint(next.Must(t, "PUBSUB", "SHARDNUMSUB", line)), " 3]")
	})
	f.awaitParked(3)
	f.enqueue("q", 1, queue.Message{})
	f.await(started, 2)
}

// A claim promotes only its own share of many due messages, so its commit wakes
// nobody for the rest. One hand-over must start all workers, not just the next.
func TestHandOverOfManyDueMessages(t *testing.T) {
	const waiters = 8
	f := newFleet(t, startServer(t), waiters)
	f.enqueue("q", 300, queue.Message{Delay: time.Millisecond})
	f.must(f.WaitDue(t.Context(), "q"))
	redistest.Await(t, "an empty line", func() bool {
		return !strings.Contains(fmt.Sprint(f.server.Must(t, "PUBSUB", "SHARDCHANNELS")), f.ID())
	})
	lines := []string{f.r.dueTopic("q")}
	var handingOver atomic.Bool
	var woken atomic.Int64
	f.each(func(ctx context.Context, _ int, s *Store) {
		count := sync.OnceFunc(func() { woken.Add(1) })
		s.r.conn.WaitInLine(ctx, lines, func(string) (bool, time.Duration, error) {
			if handingOver.Load() {
				count()
			}
			return false, 0, nil
		})
	})
	f.awaitParked(waiters)
	handingOver.Store(true)
	f.r.handOver(t.Context(), lines)
	f.await(&woken, waiters)
}
