//go:build unix

package holdfast

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
)

// lockFixture is a store with a fake clock and one locked pending entry.
type lockFixture struct {
	*fakeClock
	s    *Store
	d    testDirs
	lock string // the path
}

// newLockFixture dates the lock at created.
func newLockFixture(t *testing.T, created func(now time.Time) time.Time) *lockFixture {
	t.Helper()
	x := &lockFixture{fakeClock: newFakeClock(), d: newTestDirs(t)}
	x.s = x.d.open(t, variant{Auto, HardLink}, x.on(Options{}))
	mustWrite(t, x.d.at("a.json"), `1`)
	x.lock = x.d.at(namesOf("a").lock)
	mustWrite(t, x.lock, lockRecordAt(t, created(x.now()), nil))
	return x
}

func lockForever(now time.Time) time.Time { return now.Add(time.Hour) }

func (x *lockFixture) load(ctx context.Context) error {
	c, err := x.s.Load(ctx, "a", nil)
	if err == nil {
		err = c.Close()
	}
	return err
}

// The pauses: 180 of them, 25 ms growing by a tenth up to 250 ms, in whole milliseconds.
func TestBackOff(t *testing.T) {
	x := newLockFixture(t, lockForever)
	err := x.load(t.Context())
	var held *LockError
	wantError(t, "load", err, ErrLockTimeout)
	if !errors.As(err, &held) || held.Lock.Owner != "token-of-another" || held.Lock.File != namesOf("a").lock {
		t.Errorf("the lock is %+v", held)
	}
	if len(x.slept) != 180 {
		t.Fatalf("%d pauses, want 180", len(x.slept))
	}
	var sum time.Duration
	for i, got := range x.slept {
		ms := 25.0
		for range i {
			ms *= 1.1
		}
		if want := time.Duration(math.Round(min(ms, 250))) * time.Millisecond; got != want {
			t.Errorf("pause %d is %v, want %v", i, got, want)
		}
		sum += got
	}
	if sum > lockTimeout || sum < lockStaleness {
		t.Errorf("the pauses take %v", sum)
	}
	if x.slept[0] != 25*time.Millisecond || x.slept[1] != 28*time.Millisecond || x.slept[179] != 250*time.Millisecond {
		t.Errorf("the pauses are %v", x.slept)
	}
}

// The wait ends after 45 s even if sleeps overrun.
func TestLockTimeout(t *testing.T) {
	x := newLockFixture(t, lockForever)
	x.slow = 2 * time.Second
	began := x.now()
	wantError(t, "load", x.load(t.Context()), ErrLockTimeout)
	if took := x.now().Sub(began); took < lockTimeout || took > lockTimeout+x.slow {
		t.Errorf("the call took %v", took)
	}
	// No sleep may extend past the deadline.
	var planned time.Duration
	for i, pause := range x.slept {
		if planned+time.Duration(i)*x.slow+pause > lockTimeout {
			t.Errorf("pause %d of %v ends after %v", i, pause, lockTimeout)
		}
		planned += pause
	}
}

// 30 s old is not stale; anything older is. By the record's time, or else the file's.
func TestStaleBoundary(t *testing.T) {
	for _, c := range []struct {
		name  string
		age   time.Duration
		stale bool
	}{
		{"fresh", 0, false},
		{"30 s less 1 ms", lockStaleness - time.Millisecond, false},
		{"30 s", lockStaleness, false},
		{"30 s and 1 ms", lockStaleness + time.Millisecond, true},
		{"a day", 24 * time.Hour, true},
		{"in the future", -time.Minute, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, recorded := range []bool{true, false} {
				x := newLockFixture(t, func(now time.Time) time.Time { return now.Add(-c.age) })
				if !recorded {
					mustWrite(t, x.lock, "")
					at := x.now().Add(-c.age)
					mustDo(t, os.Chtimes(x.lock, at, at))
				}
				ctx, cancel := context.WithCancel(t.Context())
				x.while = func(int, time.Duration) { cancel() } // a pause means: not stale
				err := x.load(ctx)
				cancel()
				if !c.stale {
					wantError(t, "load", err, context.Canceled)
					continue
				}
				var held *LockError
				wantError(t, "load", err, ErrLockStale, "not removed automatically")
				if !errors.As(err, &held) || held.Lock.Age != c.age || !held.Lock.Stale() || len(x.slept) > 0 {
					t.Errorf("the lock is %+v after %d pauses", held, len(x.slept))
				}
			}
		})
	}
}

// A wait fails when the lock goes stale and succeeds when it is released.
func TestWaiting(t *testing.T) {
	own := func(now time.Time) time.Time { return now }
	t.Run("becomes stale", func(t *testing.T) {
		x := newLockFixture(t, own)
		began := x.now()
		wantError(t, "load", x.load(t.Context()), ErrLockStale)
		if took := x.now().Sub(began); took <= lockStaleness || took > lockStaleness+lockMaxDelay {
			t.Errorf("the call took %v", took)
		}
	})
	t.Run("released", func(t *testing.T) {
		x := newLockFixture(t, own)
		x.while = func(n int, _ time.Duration) {
			if n == 3 {
				mustDo(t, os.Remove(x.lock))
			}
		}
		mustDo(t, x.load(t.Context()))
		if len(x.slept) != 3 {
			t.Errorf("%d pauses, want 3", len(x.slept))
		}
		x.d.wantNames(t, "a.processing 1", "")
	})
	t.Run("owner changes", func(t *testing.T) {
		x := newLockFixture(t, own)
		x.while = func(n int, _ time.Duration) {
			if n%100 == 0 { // every 20 s or so
				mustWrite(t, x.lock, strings.Replace(lockRecordAt(t, x.now(), nil), "another", "a third", 1))
			}
		}
		wantError(t, "load", x.load(t.Context()), ErrLockTimeout, "owner token-of-a third")
		if len(x.slept) != lockTries {
			t.Errorf("%d pauses, want %d", len(x.slept), lockTries)
		}
	})
	t.Run("reclaim file removed", func(t *testing.T) {
		x := newLockFixture(t, own)
		mustDo(t, os.Rename(x.lock, x.lock+reclaimSuffix))
		x.while = func(n int, _ time.Duration) {
			if n == 5 {
				mustDo(t, os.Remove(x.lock+reclaimSuffix))
			}
		}
		mustDo(t, x.load(t.Context()))
		if len(x.slept) != 5 {
			t.Errorf("%d pauses, want 5", len(x.slept))
		}
	})
}

// Cancellation takes effect before any change and during a lock wait.
func TestCancelledContext(t *testing.T) {
	x := newLockFixture(t, lockForever)
	writeClaimed(t, x.d, "b", `2`)
	c := wantLoad(t, x.s, "b", "2")
	mustWrite(t, x.d.at("d.delivered"), "")
	before := x.d.tree(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for what, err := range map[string]error{
		"load":       x.load(ctx),
		"enqueue":    func() error { _, err := x.s.Enqueue(ctx, "c", []byte(`1`)); return err }(),
		"ack":        x.s.Ack(ctx, c),
		"ack by ID":  x.s.AckID(ctx, "b"),
		"fail":       x.s.Fail(ctx, c),
		"fail by ID": x.s.FailID(ctx, "a"),
		"batch":      func() error { _, err := x.s.LoadPending(ctx, &BatchOptions{TempMaxAge: 1}); return err }(),
		"status":     func() error { _, err := x.s.Status(ctx); return err }(),
	} {
		wantError(t, what, err, context.Canceled)
	}
	if len(x.slept) > 0 {
		t.Errorf("%d pauses", len(x.slept))
	}
	wantUnchanged(t, before, x.d.tree(t))

	ctx, cancel = context.WithCancel(t.Context())
	x.while = func(n int, _ time.Duration) {
		if n == 2 {
			cancel()
		}
	}
	wantError(t, "load", x.load(ctx), context.Canceled)
	if len(x.slept) != 2 {
		t.Errorf("%d pauses, want 2", len(x.slept))
	}
	wantUnchanged(t, before, x.d.tree(t))
}

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		mustDo(t, sleep(t.Context(), 250*time.Millisecond))
		if took := time.Since(began); took != 250*time.Millisecond {
			t.Errorf("the call took %v", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began = time.Now()
		if err := sleep(ctx, time.Hour); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Second {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

// Release removes its own lock, reports a missing one and keeps a replacement.
func TestRelease(t *testing.T) {
	for _, c := range []struct {
		name   string
		tamper func(t *testing.T, path string)
		left   bool
	}{
		{"unchanged", nil, false},
		{"gone", func(t *testing.T, path string) { mustDo(t, os.Remove(path)) }, false},
		{"another's", func(t *testing.T, path string) {
			mustDo(t, os.Remove(path))
			mustWrite(t, path, lockRecordAt(t, time.Now(), nil))
		}, true},
		{"overwritten", func(t *testing.T, path string) { mustWrite(t, path, "mine") }, true},
		{"a truncated copy", func(t *testing.T, path string) { mustDo(t, os.Truncate(path, 100)) }, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachVariant(t, func(t *testing.T, w variant) {
				d := newTestDirs(t)
				path := d.at(namesOf("a").lock)
				hook := onEntries(func(_, _ string, call func() error) error {
					text, err := os.ReadFile(path)
					owner, created := parseRecord(text)
					info, serr := os.Lstat(path)
					if err != nil || serr != nil || owner == "" || time.Since(created).Abs() > time.Hour || info.Mode() != 0o600 {
						t.Errorf("the lock holds %q, %v %v", text, err, serr)
					}
					if c.tamper != nil {
						c.tamper(t, path)
					}
					return call()
				})
				s := d.open(t, w, Options{fs: w.hooked(t, hook)})
				mustWrite(t, d.at("a.json"), `1`)
				_, err := s.Load(t.Context(), "a", nil)
				if c.tamper == nil {
					mustDo(t, err)
				} else {
					wantError(t, "load", err, ErrPathMismatch, namesOf("a").lock, "was removed")
				}
				if _, err := os.Lstat(path); (err == nil) != c.left {
					t.Errorf("afterwards the lock: %v", err)
				}
				mustDo(t, os.RemoveAll(path))
				wantLoad(t, s, "a", "1") // the claim succeeded anyway
			})
		})
	}
}

// A lock is removed if writing or statting it fails.
func TestLockFails(t *testing.T) {
	lock := namesOf("a").lock
	for _, c := range []struct {
		name string
		op   fsguard.Op
		path string
	}{
		{"not created", fsguard.OpCreate, lock},
		{"not written", fsguard.OpWrite, lock},
		{"stat fails", fsguard.OpInfo, lock},
		{"stat of the reclaim file fails", fsguard.OpLstat, lock + reclaimSuffix},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := newTestDirs(t)
			w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
			s := d.open(t, variant{Auto, RenameNoReplace}, Options{fs: w})
			mustWrite(t, d.at("a.json"), `1`)
			before := d.tree(t)
			w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool { return op == c.op && path == c.path }, syscall.ENOSPC, 1))
			_, err := s.Load(t.Context(), "a", nil)
			wantError(t, "load", err, syscall.ENOSPC)
			if !w.Fired() {
				t.Error("the fault was not injected")
			}
			wantUnchanged(t, before, d.tree(t))
			wantLoad(t, s, "a", "1")
		})
	}
	// A read error is returned as is, not as a stale lock.
	x := newLockFixture(t, lockForever)
	w := faultfs.Wrap(fsguard.OS(), faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		return op == fsguard.OpRead && path == lock
	}, syscall.EIO, 0))
	s := x.d.open(t, variant{Auto, HardLink}, x.on(Options{fs: w}))
	_, err := s.Load(t.Context(), "a", nil)
	wantError(t, "load", err, syscall.EIO)
	if _, err := os.Lstat(x.lock); err != nil || len(x.slept) > 0 {
		t.Errorf("the lock: %v, after %d pauses", err, len(x.slept))
	}
	if errors.Is(err, fs.ErrNotExist) {
		t.Error("the error was treated as a missing lock")
	}
}
