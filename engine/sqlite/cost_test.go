package sqlite

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/driver"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

func sized(bytes int) queue.Message {
	return queue.Message{Payload: []byte(`"` + strings.Repeat("x", bytes-2) + `"`)}
}

var errEmpty = errors.New("nothing to claim")

func claimAndAck(ctx context.Context, s *Store) error {
	got, err := s.Claim(ctx, "q", queue.ClaimOptions{})
	if len(got.Deliveries) == 0 {
		return cmp.Or(err, errEmpty)
	}
	return s.Ack(ctx, got.Deliveries[0].Receipt)
}

func cycle(ctx context.Context, s *Store, m queue.Message) error {
	return cmp.Or(errOf(s.Enqueue(ctx, "q", m)), claimAndAck(ctx, s))
}

// openCounting opens a store that adds the instructions that SQLite runs to steps.
func openCounting(t *testing.T, uri string, o *Options, steps *int) *Store {
	return openTraced(t, uri, o, func(s *sqlite3.Stmt) { *steps += s.Status(sqlite3.STMTSTATUS_VM_STEP, true) })
}

// openTraced opens a store that calls ran after each statement.
func openTraced(t *testing.T, uri string, o *Options, ran func(*sqlite3.Stmt)) *Store {
	db, err := driver.Open(uri, func(c *sqlite3.Conn) error {
		return c.Trace(sqlite3.TRACE_PROFILE, func(_ sqlite3.TraceEvent, statement, _ any) error {
			ran(statement.(*sqlite3.Stmt))
			return nil
		})
	})
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return openOn(t, db, o)
}

func TestCostIsFlat(t *testing.T) {
	type change = queue.EnqueueChange
	for name, shape := range map[string]struct {
		edit   func(i int, c *change)
		settle func(queue.Receipt) queue.Change
	}{
		"pending":     {},
		"one key":     {edit: func(_ int, c *change) { c.Message.Key = "k" }},
		"random":      {edit: func(_ int, c *change) { c.Message.ID, c.Message.Key = rand.Text(), rand.Text() }},
		"scheduled":   {edit: func(_ int, c *change) { c.Message.Delay = time.Hour }},
		"all due":     {edit: func(_ int, c *change) { c.Message.Delay = time.Millisecond }},
		"many queues": {edit: func(i int, c *change) { c.Queue = fmt.Sprint("q", i) }},
		"groups":      {edit: func(i int, c *change) { c.Message.Group, c.Message.Priority = rand.Text(), i%5 }},
		"priorities":  {edit: func(i int, c *change) { c.Message.Priority = i % 5 }},
		"outcomes and unique keys": {
			edit:   func(_ int, c *change) { c.Message.Unique, c.Message.Retention = rand.Text(), time.Hour },
			settle: func(r queue.Receipt) queue.Change { return queue.AckChange{Receipt: r, Result: []byte("1")} },
		},
		"processing": {settle: func(r queue.Receipt) queue.Change { return queue.ExtendChange{Receipt: r} }},
		"failed":     {settle: func(r queue.Receipt) queue.Change { return queue.FailChange{Receipt: r} }},
	} {
		t.Run(name, func(t *testing.T) {
			testrun.Sample(t, 4)
			cost := func(backlog int) int {
				ctx, clock := t.Context(), history.NewClock()
				o := &Options{Now: clock.Now}
				s, changes := openStore(t, newPath(t), o), make([]queue.Change, backlog)
				for i := range changes {
					c := change{Queue: "q", Message: message("")}
					if shape.edit != nil {
						shape.edit(i, &c)
					}
					changes[i] = c
				}
				must(t, errOf(s.Update(ctx, changes...)))
				if shape.settle != nil {
					got, err := s.Claim(ctx, "q", queue.ClaimOptions{Max: backlog})
					must(t, err)
					for i, d := range got.Deliveries {
						changes[i] = shape.settle(d.Receipt)
					}
					must(t, errOf(s.Update(ctx, changes...)))
				}
				clock.Advance(time.Second)

				var steps int
				s = openCounting(t, dsn(s.db.path), o, &steps) // nothing is cached
				steps = 0
				must(t, cycle(ctx, s, queue.Message{Key: "k", Group: "g", Unique: "u", Retention: time.Hour, Payload: []byte("1")}))
				must(t, errOf(s.Claim(ctx, "q", queue.ClaimOptions{})))
				must(t, errOf(s.Reap(ctx, queue.ReapOptions{})))
				must(t, errOf(s.List(ctx, "q", queue.ListOptions{State: queue.Live, Limit: 1})))
				must(t, errOf(s.List(ctx, "q", queue.ListOptions{Namespace: new(""), Limit: 1})))
				if name != "all due" { // Status counts those in the index
					must(t, errOf(s.Status(ctx, queue.StatusOptions{Queues: []string{"q"}})))
				}
				return steps
			}
			// A scan takes at least two steps for each of the additional rows.
			if small, large := cost(600), cost(1600); small == 0 || large > small+1000 {
				t.Errorf("%d steps with 600 messages, %d with 1600", small, large)
			}
		})
	}
}

func TestCostOfOneMessage(t *testing.T) {
	var f fault
	var steps int
	s := openCounting(t, dsn(newPath(t), f.parameter(t)), nil, &steps)
	must(t, cycle(t.Context(), s, sized(512)))
	f, steps = fault{}, 0
	must(t, cycle(t.Context(), s, sized(512)))
	if f.syncs != 3 || f.written > 72<<10 || steps > 1200 {
		t.Errorf("three commits took %d syncs, %d bytes and %d steps", f.syncs, f.written, steps)
	}
}

func TestStatementsOfServiceMessages(t *testing.T) {
	const n = 200
	ctx, path := t.Context(), newPath(t)
	counts := map[string]int{}
	count := func(s *sqlite3.Stmt) {
		verb, _, _ := strings.Cut(s.SQL(), " ")
		counts[verb]++
	}
	// The consumer finds nothing in its cache, as if it were another process.
	producer, consumer := openTraced(t, dsn(path), nil, count), openTraced(t, dsn(path), nil, count)
	changes := make([]queue.Change, n)
	for i := range changes {
		changes[i] = queue.EnqueueChange{Queue: "q", Message: queue.Message{
			Payload: []byte("1"), Kind: "k", Unique: fmt.Sprint(i), Group: fmt.Sprint(i % 4), Retention: time.Hour,
		}}
	}
	clear(counts)
	must(t, errOf(producer.Update(ctx, changes...)))
	got, err := consumer.Claim(ctx, "q", queue.ClaimOptions{Max: n})
	must(t, err)
	for i, d := range got.Deliveries {
		changes[i] = queue.AckChange{Receipt: d.Receipt}
	}
	must(t, errOf(consumer.Update(ctx, changes...)))

	// Each message needs its payload, and its unique key in both handles.
	for verb, each := range map[string]int{"SELECT": 3, "INSERT": 5, "UPDATE": 2, "DELETE": 1} {
		if counts[verb] == 0 || counts[verb] > each*n+n/3 {
			t.Errorf("%d messages took %d %s statements, want about %d each", n, counts[verb], verb, each)
		}
	}
}

func TestLogIsRestarted(t *testing.T) {
	s := openOn(t, openSQL(t, newPath(t), "_pragma=wal_autocheckpoint(0)"), nil)
	for range 12 {
		must(t, cycle(t.Context(), s, sized(maxLogBytes/4)))
	}
	info, err := os.Stat(s.db.path + "-wal")
	if must(t, err); info.Size() > 2*maxLogBytes {
		t.Errorf("the log has %d bytes", info.Size())
	}
}

func BenchmarkCycle(b *testing.B) {
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint(callers), func(b *testing.B) {
			s, m := newStore(b, nil), sized(512)
			b.ResetTimer()
			var wg sync.WaitGroup
			for first := range callers {
				wg.Go(func() {
					for i := first; i < b.N; i += callers {
						if err := cycle(b.Context(), s, m); err != nil {
							b.Error(err)
						}
					}
				})
			}
			wg.Wait()
		})
	}
}
