//go:build unix

package holdfast

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// Removing a listed lock makes its entry available again.
func TestLocksOfAStore(t *testing.T) {
	x := newLockFixture(t, func(now time.Time) time.Time { return now.Add(-time.Hour) })
	wantError(t, "load", x.load(t.Context()), ErrLockStale, x.d.queue, "1h0m0s")
	locks, err := x.s.Locks()
	mustDo(t, err)
	if len(locks) != 1 || locks[0].ID != "a" || locks[0].File != namesOf("a").lock || !locks[0].Stale() || locks[0].Owner != "token-of-another" {
		t.Fatalf("locks: %+v", locks)
	}
	before := x.d.tree(t)
	for _, name := range []string{"a.json", "../a.json", lockPrefix + "0" + lockSuffix} {
		_, err := x.s.RemoveLock(name)
		wantError(t, name, err, ErrInvalidPath)
	}
	_, err = x.s.RemoveLock(namesOf("b").lock)
	wantError(t, "an absent lock", err, ErrNotFound)
	wantUnchanged(t, before, x.d.tree(t))
	removed, err := x.s.RemoveLock(locks[0].File)
	if err != nil || removed.Owner != "token-of-another" {
		t.Fatalf("removed %+v, %v", removed, err)
	}
	mustDo(t, x.load(t.Context()))
	if locks, err := x.s.Locks(); err != nil || len(locks) > 0 {
		t.Errorf("locks: %+v, %v", locks, err)
	}
}

// A canceled wait reports the lock and its owner.
func TestCancelledWaitReportsTheLock(t *testing.T) {
	x := newLockFixture(t, lockForever)
	ended := errors.New("stop waiting")
	ctx, cancel := context.WithCancelCause(t.Context())
	x.s.opts.sleep = func(context.Context, time.Duration) error {
		cancel(ended)
		return ctx.Err()
	}
	err := x.load(ctx)
	wantError(t, "load", err, ErrLockTimeout, x.lock, "token-of-another")
	if !errors.Is(err, context.Canceled) {
		t.Errorf("%v is not %v", err, context.Canceled)
	}
}

// Unlocked entries load first; locked ones share one wait.
func TestBatchWaitsForLocksLast(t *testing.T) {
	for _, free := range []bool{false, true} {
		x := newLockFixture(t, lockForever)
		for _, id := range []string{"b", "c"} {
			mustWrite(t, x.d.at(id+".json"), `1`)
		}
		mustWrite(t, x.d.at(namesOf("b").lock), lockRecordAt(t, lockForever(x.now()), nil))
		began, atFirst := x.now(), ""
		pause := x.s.opts.sleep
		x.s.opts.sleep = func(ctx context.Context, d time.Duration) error {
			if atFirst == "" {
				atFirst = listFiles(t, x.d.queue)
				if free {
					mustDo(t, os.Remove(x.lock))
				}
			}
			return pause(ctx, d)
		}
		b, err := x.s.LoadPending(t.Context(), nil)
		var ids []string
		for _, c := range b.Claims {
			ids = append(ids, c.ID)
			mustDo(t, c.Close())
		}
		want := []string{"c"}
		if free {
			want = []string{"a", "c"}
		}
		if !slices.Equal(ids, want) {
			t.Errorf("free %v: loaded %q, want %q", free, ids, want)
		}
		wantError(t, "batch", err, ErrLockTimeout, "b.json", x.d.at(namesOf("b").lock))
		if !strings.Contains(atFirst, "c.processing") {
			t.Errorf("free %v: at the first pause there was %q", free, atFirst)
		}
		if took := x.now().Sub(began); took > lockTimeout {
			t.Errorf("free %v: waited %v, want at most %v", free, took, lockTimeout)
		}
	}
}

// A full batch reports locked IDs without waiting.
func TestBatchPageNamesHeldLocks(t *testing.T) {
	x := newLockFixture(t, lockForever)
	mustWrite(t, x.d.at("b.json"), `1`)
	b, err := x.s.LoadPending(t.Context(), &BatchOptions{Limit: 1})
	if len(b.Claims) != 1 || b.Claims[0].ID != "b" {
		t.Fatalf("batch %+v", b)
	}
	mustDo(t, b.Claims[0].Close())
	wantError(t, "batch", err, ErrLockTimeout, "a.json")
	if len(x.slept) > 0 {
		t.Errorf("%d pauses, want none", len(x.slept))
	}
}

// An import also blocks stores that are already open.
func TestOpenStoreSeesTheMarker(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		mustEnqueue(t, s, "a", `1`)
		mustEnqueue(t, s, "b", `2`)
		c := wantLoad(t, s, "a", "1")
		mustWrite(t, d.at(markerFile), `{}`)
		before, ctx := d.tree(t), t.Context()
		_, err := s.Enqueue(ctx, "c", []byte(`3`))
		wantError(t, "enqueue", err, ErrImported)
		_, err = s.Load(ctx, "b", nil)
		wantError(t, "load", err, ErrImported)
		_, err = s.LoadPending(ctx, nil)
		wantError(t, "batch", err, ErrImported)
		wantError(t, "ack", s.Ack(ctx, c), ErrImported)
		wantError(t, "fail", s.FailID(ctx, "b"), ErrImported)
		wantUnchanged(t, before, d.tree(t))
		mustDo(t, os.Remove(d.at(markerFile)), s.Ack(ctx, c))
	})
}

// An entry that the npm package wrote and nobody can claim is reported, not passed over.
func TestBatchNamesEntriesThatCannotBeClaimed(t *testing.T) {
	s, d := newTestStore(t, variant{Auto, HardLink})
	long := strings.Repeat("x", maxIDBytes+1)
	mustWrite(t, d.at(long+pendingSuffix), `1`)
	before := d.tree(t)
	b, err := s.LoadPending(t.Context(), nil)
	if err != nil || len(b.Claims) > 0 || len(b.Skipped) != 1 || b.Skipped[0].ID != long || !errors.Is(b.Skipped[0].Err, ErrInvalidPath) {
		t.Errorf("got %+v, %v", b, err)
	}
	if b, err = s.LoadPending(t.Context(), &BatchOptions{After: long}); err != nil || len(b.Skipped) > 0 {
		t.Errorf("after it: %+v, %v", b, err)
	}
	wantUnchanged(t, before, d.tree(t))
}
