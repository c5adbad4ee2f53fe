//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// wantHealth checks that Health answers within two seconds with findings such as
// "outage stuck_lock", that it changes nothing, and that it closes what it opens.
// It returns the details and remedies.
func (sc *wakeFixture) wantHealth(t *testing.T, s *holdfast.Store, want ...string) (text string) {
	t.Helper()
	synctest.Wait()
	begin, open, version := time.Now(), sc.ops.Open(), sc.disk.Version()
	h, err := s.Health(t.Context(), queue.HealthOptions{MaxWait: 24 * time.Hour})
	mustDo(t, err)
	var got []string
	for _, f := range h.Findings {
		got = append(got, fmt.Sprint(f.Severity, " ", f.Code))
		text += f.Detail + "\n" + f.Remedy + "\n"
		if f.Detail == "" || f.Remedy == "" {
			t.Errorf("incomplete finding %+v", f)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got findings %q, want %q\n%s", got, want, text)
	}
	if took := time.Since(begin); took > 2*time.Second {
		t.Errorf("Health took %v", took)
	}
	if sc.disk.Version() != version {
		t.Error("Health changed the disk")
	}
	if now := sc.ops.Open(); !slices.Equal(now, open) {
		t.Errorf("open descriptors went from %q to %q", open, now)
	}
	return text
}

func (sc *wakeFixture) readOnly(t *testing.T) *holdfast.Store {
	t.Helper()
	s, err := holdfast.OpenReadOnly(t.Context(), simDir, storetest.Options(seam.Options{FS: sc.fs, Clock: sc.clock}))
	mustDo(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func (sc *wakeFixture) slowWriter(t *testing.T, pause func()) *holdfast.Store {
	t.Helper()
	s, err := holdfast.Open(t.Context(), simDir, storetest.Options(seam.Options{FS: slowSyncs{sc.disk.Process(), pause}, Clock: sc.clock, BatchDelay: -1}))
	mustDo(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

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
	if dir != storetest.InSim() || name != disk.StateFile {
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

func (c *wakeClock) Now() core.Instant {
	return core.Instant{Wall: time.Now().Add(time.Duration(c.set.Load()))}
}

// wakeFixture is a store on a simulated disk in a synctest bubble.
type wakeFixture struct {
	*holdfast.Store
	disk  *simfs.Disk
	fs    *wakeFS
	ops   *faultfs.Wrapper
	clock *wakeClock
}

func withWakeFixture(t *testing.T, o holdfast.Options, play func(t *testing.T, sc *wakeFixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := storetest.NewDisk()
		sc := &wakeFixture{disk: d, clock: &wakeClock{}}
		sc.ops = faultfs.Wrap(d.Process(), faultfs.Plan{})
		sc.fs = &wakeFS{FS: sc.ops}
		storetest.Seams(&o).FS, storetest.Seams(&o).Clock, storetest.Seams(&o).Holders, storetest.Seams(&o).BatchDelay = sc.fs, sc.clock, &liveness.Registry{}, -1
		var err error
		sc.Store, err = holdfast.Create(t.Context(), simDir, &o)
		mustDo(t, err)
		defer sc.Close()
		play(t, sc)
	})
}

// other opens the store in a new simulated process.
func (sc *wakeFixture) other(t *testing.T) *holdfast.Store {
	t.Helper()
	s, err := holdfast.Open(t.Context(), simDir, storetest.Options(seam.Options{FS: sc.disk.Process(), Clock: sc.clock, Holders: &liveness.Registry{}}))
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
