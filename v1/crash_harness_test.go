//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// The crash tests require the recovered state to be one that the oracle in
// crash_model_test.go allows. Each new process has a later clock, so it finds
// any leftover lock stale and removes it as an operator would.

type crashPlace struct{ queue, failed string }

var simPlace = crashPlace{"/data/q", "/data/f"}

var (
	crashTime      = time.Date(2026, 5, 4, 3, 2, 1, 0, time.UTC)
	crashProcesses atomic.Int64
	errCrashSlept  = errors.New("waited for a free lock")
)

// options returns options whose clock is an hour ahead of the last process.
func (p crashPlace) options(fsys fsguard.FS, r Route, since time.Time) *Options {
	now := since.Add(time.Duration(crashProcesses.Add(1)) * time.Hour)
	return &Options{
		FailedDir: p.failed, ClaimBy: r, fs: fsys,
		now:   func() time.Time { return now },
		sleep: func(context.Context, time.Duration) error { return errCrashSlept },
	}
}

// crashRun is the process that crashes. It journals each call and its result.
type crashRun struct {
	place crashPlace
	fs    fsguard.FS
	route Route
	j     *explore.Journal
	s     *Store // nil: could not be opened
	since time.Time
	calls *int
	leave bool // stop at the first error
}

// startRun opens the store as a new process, at the second try if need be.
func startRun(place crashPlace, fsys fsguard.FS, route Route, j *explore.Journal, since time.Time) *crashRun {
	r := &crashRun{place: place, fs: fsys, route: route, j: j, since: since, calls: new(int)}
	for range 2 {
		s, err := Open(place.queue, place.options(fsys, route, since))
		if err == nil {
			s.link.proven = true // skip the probe, which is tested separately
			r.s = s
			break
		}
	}
	return r
}

func (r *crashRun) close() {
	if r.s != nil {
		_ = r.s.Close()
	}
}

func (r *crashRun) begin(key string, m crashMove) { r.j.Begin(key, m) }

func (r *crashRun) key() string {
	*r.calls++
	return fmt.Sprintf("call %d", *r.calls)
}

// do journals call as move. After an error it removes any leftover lock and
// retries; the retry must succeed.
func (r *crashRun) do(move crashMove, call func() (postcondition func(crashState) bool, err error)) bool {
	if r.s == nil {
		return false
	}
	var last error
	for range 3 {
		key := r.key()
		r.j.Begin(key, move)
		postcondition, err := call()
		if err == nil {
			r.j.Ack(key, postcondition)
			return true
		}
		r.j.Fail(key, err)
		if r.leave || errors.Is(err, faultfs.ErrStopped) {
			return false
		}
		if errors.Is(err, ErrLockStale) && removeLocks(r.s.queue.dir) != nil {
			return false
		}
		r.s.opts.now = r.place.options(nil, 0, r.since).now // an hour later
		last = err
	}
	r.j.Fail(againKey, last)
	return false
}

// againKey is journaled when a retry fails without an injected fault.
const againKey = "again"

func removeLocks(q fsguard.Dir) error {
	names, err := q.ReadDir()
	for _, name := range names {
		if isLock(name) {
			err = errors.Join(err, q.Remove(name))
		}
	}
	return err
}

func claims(payload string) func(crashState) bool {
	return func(s crashState) bool { return s.claimed == payload }
}

const crashID = "a"

func (r *crashRun) enqueue(payload string) bool {
	return r.do(movePut(payload), func() (func(crashState) bool, error) {
		_, err := r.s.Enqueue(context.Background(), crashID, []byte(payload))
		return nil, err
	})
}

func (r *crashRun) load() (c *Claim) {
	r.do(moveLoad, func() (_ func(crashState) bool, err error) {
		if c, err = r.s.Load(context.Background(), crashID, nil); err != nil {
			return nil, err
		}
		return claims(string(c.Payload)), nil
	})
	return c
}

// settle loads and ends the claim.
func (r *crashRun) settle(move func(payload string) crashMove, end func(ctx context.Context, c *Claim) error) bool {
	c := r.load()
	if c == nil {
		return false
	}
	defer c.Close()
	return r.do(move(string(c.Payload)), func() (func(crashState) bool, error) {
		return nil, end(context.Background(), c)
	})
}

func (r *crashRun) ack() bool  { return r.s != nil && r.settle(moveEnd, r.s.Ack) }
func (r *crashRun) fail() bool { return r.s != nil && r.settle(moveFail, r.s.Fail) }

// migrate loads with a callback. By the time that it is called the claim is durable.
func (r *crashRun) migrate(payload string) (c *Claim) {
	r.do(moveLoad, func() (postcondition func(crashState) bool, err error) {
		again := ""
		c, err = r.s.Load(context.Background(), crashID, &LoadOptions{Migrate: func(_ context.Context, _ string, old []byte) ([]byte, error) {
			if string(old) != payload {
				again = r.key()
				r.j.Begin(again, moveMigrate(string(old), payload))
			}
			return []byte(payload), nil
		}})
		if err == nil && again != "" {
			r.j.Ack(again, nil)
		}
		return claims(payload), err
	})
	return c
}

// batch calls LoadPending and returns the claim of crashID, if any.
func (r *crashRun) batch() (mine *Claim) {
	r.do(moveAny(moveLoad), func() (func(crashState) bool, error) {
		b, err := r.s.LoadPending(context.Background(), &BatchOptions{TempMaxAge: time.Minute})
		postcondition := claims("")
		for _, c := range b.Claims {
			if c.ID == crashID && err == nil {
				mine, postcondition = c, claims(string(c.Payload))
			} else {
				err = errors.Join(err, c.Close())
			}
		}
		if err == nil && len(b.Skipped) > 0 {
			err = fmt.Errorf("skipped: %v", b.Skipped)
		}
		return postcondition, err
	})
	return mine
}

// moveAny applies m if possible and otherwise leaves the state unchanged.
func moveAny(m crashMove) crashMove {
	return func(s crashState) (crashState, bool) {
		if next, ok := m(s); ok {
			return next, true
		}
		return s, true
	}
}

// during calls do just before the first matching operation.
func (r *crashRun) during(match func(op fsguard.Op, path string) bool, do func()) {
	if r.s == nil {
		return
	}
	done := false
	outer := faultfs.Wrap(r.fs, watchOps(func(op fsguard.Op, path string) {
		if !done && match(op, path) {
			done = true
			do()
		}
	}))
	s, err := Open(r.place.queue, r.place.options(outer, r.route, r.since))
	if err != nil {
		if s, err = Open(r.place.queue, r.place.options(outer, r.route, r.since)); err != nil {
			return
		}
	}
	s.link.proven = true
	_ = r.s.Close()
	r.s = s
}

// beside starts a second process that shares the journal.
func (r *crashRun) beside() *crashRun {
	b := startRun(r.place, r.fs, r.route, r.j, r.since)
	b.calls, b.leave = r.calls, r.leave
	return b
}

// watchOps returns a plan that calls hook before each operation, with the
// Wrapper locked.
func watchOps(hook func(op fsguard.Op, path string)) faultfs.Plan {
	return faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		hook(op, path)
		return false
	}, nil, 0)
}

func createDirs(d *simfs.Disk) {
	d.MkdirAll(simPlace.queue)
	d.MkdirAll(simPlace.failed)
}

// mustOpen opens a store on a simulated disk.
func mustOpen(t testing.TB, fsys fsguard.FS, r Route) *Store {
	t.Helper()
	s, err := Open(simPlace.queue, simPlace.options(fsys, r, crashTime))
	mustDo(t, err)
	t.Cleanup(func() {
		if err := s.Close(); err != nil && !errors.Is(err, fs.ErrClosed) && !errors.Is(err, simfs.ErrKilled) {
			t.Error(err)
		}
	})
	return s
}
