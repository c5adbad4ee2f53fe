//go:build unix

package holdfast

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
)

// wakeFS is a filesystem whose watches the test controls.
type wakeFS struct {
	fsguard.FS
	onWatch func() // runs before a watch is made

	mu         sync.Mutex
	refuse     error // returned by Watch
	unreliable bool
	tried      int
	made       []*wakeWatch
}

func (f *wakeFS) Watch(dir, name string) (fsguard.Watch, error) {
	if f.onWatch != nil {
		f.onWatch()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if dir != inSim() || name != disk.StateFile {
		return nil, errors.New("watched a file other than state.json")
	}
	if f.tried++; f.refuse != nil {
		return nil, f.refuse
	}
	w := &wakeWatch{c: make(chan struct{}, 1), unreliable: f.unreliable}
	f.made = append(f.made, w)
	return w, nil
}

// last returns the newest watch and the number created.
func (f *wakeFS) last() (*wakeWatch, int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.made) == 0 {
		return nil, 0
	}
	return f.made[len(f.made)-1], len(f.made)
}

func (f *wakeFS) refuseWith(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refuse = err
}

type wakeWatch struct {
	c          chan struct{}
	unreliable bool
	lost       atomic.Bool
	closes     atomic.Int64
}

func (w *wakeWatch) C() <-chan struct{} { return w.c }
func (w *wakeWatch) Lost() bool         { return w.lost.Load() }
func (w *wakeWatch) Reliable() bool     { return !w.unreliable }
func (w *wakeWatch) Close() error       { w.closes.Add(1); return nil }
func (w *wakeWatch) signal()            { w.c <- struct{}{} }

// wakeClock is the synctest clock plus an offset.
type wakeClock struct{ set atomic.Int64 }

func (c *wakeClock) Now() instant {
	return instant{Wall: time.Now().Add(time.Duration(c.set.Load()))}
}

// wakeFixture is a store on a simulated disk in a synctest bubble.
type wakeFixture struct {
	*Store
	disk  *simfs.Disk
	fs    *wakeFS
	ops   *faultfs.Wrapper
	clock *wakeClock
}

func withWakeFixture(t *testing.T, o Options, play func(t *testing.T, sc *wakeFixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := newDisk()
		sc := &wakeFixture{disk: d, clock: &wakeClock{}}
		sc.ops = faultfs.Wrap(d.Process(), faultfs.Plan{})
		sc.fs = &wakeFS{FS: sc.ops}
		o.fs, o.clock, o.holders, o.batchDelay = sc.fs, sc.clock, &liveness.Registry{}, -1
		var err error
		sc.Store, err = Create(t.Context(), simDir, &o)
		mustDo(t, err)
		defer sc.Close()
		play(t, sc)
	})
}

// other opens the store in a new simulated process.
func (sc *wakeFixture) other(t *testing.T) *Store {
	t.Helper()
	s, err := Open(t.Context(), simDir, &Options{fs: sc.disk.Process(), clock: sc.clock, holders: &liveness.Registry{}})
	mustDo(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func (sc *wakeFixture) due(ctx context.Context, queues ...string) <-chan error {
	return wakeGo(func() error { return sc.WaitDue(ctx, queues...) })
}

func wakeGo(wait func() error) <-chan error {
	c := make(chan error, 1)
	go func() { c <- wait() }()
	return c
}

// pass advances the clock and checks that the waits are still blocked.
func (sc *wakeFixture) pass(t *testing.T, d time.Duration, waits ...<-chan error) {
	t.Helper()
	time.Sleep(d) // synctest time
	sc.parked(t, waits...)
}

// parked checks that the waits are blocked once all goroutines are idle.
func (sc *wakeFixture) parked(t *testing.T, waits ...<-chan error) {
	t.Helper()
	synctest.Wait()
	for i, c := range waits {
		select {
		case err := <-c:
			t.Fatalf("wait %d returned: %v", i, err)
		default:
		}
	}
}

// over checks that the waits have returned nil once all goroutines are idle.
func (sc *wakeFixture) over(t *testing.T, waits ...<-chan error) {
	t.Helper()
	synctest.Wait()
	for i, c := range waits {
		select {
		case err := <-c:
			mustDo(t, err)
		default:
			t.Fatalf("wait %d is still blocked", i)
		}
	}
}

func (sc *wakeFixture) counted(t *testing.T, what string, of *atomic.Int64, want int64) {
	t.Helper()
	if got := of.Load(); got != want {
		t.Errorf("%d %s, want %d", got, what, want)
	}
}
