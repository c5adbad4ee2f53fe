//go:build unix

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

// A load is a new store and its client processes, which are never restarted.
type load struct {
	ledger
	t       *testing.T
	store   *recorder
	clients []*testrun.Process
	readers sync.WaitGroup
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startLoad starts three busy clients with a short timeout.
func startLoad(t *testing.T, url string) *load {
	t.Helper()
	l := newLoad(t, url)
	for range 3 {
		l.addClient(nil, url+"&timeout=1s", 20*time.Millisecond)
	}
	l.awaitProgress()
	return l
}

func newLoad(t *testing.T, url string) *load {
	t.Helper()
	store, err := redis.Create(t.Context(), url+"&timeout=1m", nil)
	must(t, err)
	t.Cleanup(func() { store.Close() })
	l := &load{t: t}
	l.store = &recorder{Store: store, emit: l.add}
	return l
}

// addClient starts a client whose producers pause after every four messages.
func (l *load) addClient(host *redistest.Host, url string, pause time.Duration) {
	i := len(l.clients)
	cmd := testrun.RoleCommand(l.t, "client", url, fmt.Sprint(i), pause.String())
	host.Enter(cmd)
	p := testrun.StartCommand(l.t, cmd)
	l.clients = append(l.clients, p)
	l.readers.Go(func() {
		for p.Out.Scan() {
			e := event{process: i}
			if err := json.Unmarshal(p.Out.Bytes(), &e); err != nil {
				panic(err)
			}
			l.add(e)
		}
	})
}

func (l *load) stopClients() {
	for _, p := range l.clients {
		p.In.Close()
	}
	l.readers.Wait()
}

// await waits for n more events of a kind.
func (l *load) await(n int, kind string) { l.expect(n, kind)() }

// expect returns a function that waits for n more events than there are now.
func (l *load) expect(n int, kind string, processes ...int) func() {
	n += l.count(kind, processes...)
	return func() {
		redistest.Await(l.t, fmt.Sprint(kind, " events ", processes), func() bool { return l.count(kind, processes...) >= n })
	}
}

// awaitProgress waits until the producer and the worker of every client are active.
func (l *load) awaitProgress() {
	l.t.Helper()
	var waits []func()
	for i := range l.clients {
		waits = append(waits, l.expect(3, stale, i), l.expect(5, handled, i))
	}
	for _, wait := range waits {
		wait()
	}
}

// finish stops the clients, drains and verifies the store, and checks the ledger.
func (l *load) finish() map[string][]string {
	t, ctx := l.t, l.t.Context()
	l.stopClients()
	for _, p := range l.clients {
		must(t, p.Cmd.Wait())
	}
	must(t, l.store.Verify(ctx))
	for _, name := range []string{"work", "backlog", "late"} {
		redistest.Await(t, name+" to drain", func() bool {
			page, err := l.store.List(ctx, name, queue.ListOptions{State: queue.Live})
			must(t, err)
			var loads, acks []queue.Change
			for _, e := range page.Entries {
				loads = append(loads, queue.LoadChange{Queue: name, ID: e.ID})
			}
			if loads == nil {
				return true
			}
			outcomes, err := l.store.Store.Update(ctx, loads...)
			if errors.Is(err, queue.ErrLeased) {
				return false // an unresolved claim has yet to expire
			}
			l.store.record(loads, outcomes, err)
			for _, o := range outcomes {
				acks = append(acks, queue.AckChange{Receipt: o.Claimed.Deliveries[0].Receipt})
			}
			l.store.try(ctx, acks...)
			return false
		})
	}
	_, err := l.store.Wait(ctx, queue.WaitOptions{})
	must(t, err)
	t.Logf("%d enqueued, %d rejected, %d superseded receipts refused, %d calls unavailable or uncertain",
		l.count(enqueued), l.count(rejected), l.count(stale), l.count(outage))
	return l.violations()
}

// survive injects a fault, ten times in an exhaustive run, and expects no violation.
func (l *load) survive(fault func()) {
	l.t.Helper()
	rounds := 1
	if testrun.Exhaustive() {
		rounds = 10
	}
	for i := range rounds {
		l.t.Logf("round %d", i+1)
		fault()
		l.awaitProgress()
	}
	wantNone(l.t, l.finish())
}

func wantNone(t *testing.T, violations map[string][]string) {
	t.Helper()
	for name, ids := range violations {
		t.Errorf("%s: %d messages, such as %s", name, len(ids), ids[0])
	}
}

// wantLoss expects the ledger to report lost messages.
func (l *load) wantLoss() {
	l.t.Helper()
	l.awaitProgress()
	found := l.finish()
	for name, ids := range found {
		l.t.Logf("%s: %d", name, len(ids))
	}
	if found["lost"] == nil {
		l.t.Error("the ledger reports no lost message")
	}
}
