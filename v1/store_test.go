//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Every mechanism and route produces the same files.
func TestLifecycle(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		ctx := t.Context()
		mustEnqueue(t, s, "a", `{"n":1}`)
		mustEnqueue(t, s, "b", `2`)
		d.wantNames(t, "a.json {\n  \"n\": 1\n}, b.json 2", "")
		c := wantLoad(t, s, "a", "{\n  \"n\": 1\n}")
		mustEnqueue(t, s, "a", `"newer"`)
		d.wantNames(t, `a.json "newer", a.processing {`+"\n  \"n\": 1\n}, b.json 2", "")
		wantError(t, "ack of a missing ID", s.AckID(ctx, "nothing"), nil)
		wantError(t, "ack of a pending entry", s.AckID(ctx, "b"), ErrPathMismatch, "b.json")
		mustDo(t, s.Ack(ctx, c))
		d.wantNames(t, `a.json "newer", b.json 2`, "")
		mustDo(t, s.FailID(ctx, "b"))
		d.wantNames(t, `a.json "newer"`, "b.json 2")
		mustDo(t, s.Fail(ctx, wantLoad(t, s, "a", `"newer"`)))
		d.wantNames(t, "", `a.json "newer", b.json 2`)
		for what, err := range map[string]error{
			"load":   func() error { _, err := s.Load(ctx, "a", nil); return err }(),
			"fail":   s.FailID(ctx, "c"),
			"load c": func() error { _, err := s.Load(ctx, "c", nil); return err }(),
		} {
			wantError(t, what, err, ErrNotFound, ".json")
		}
		wantError(t, "fail again", s.FailID(ctx, "a"), nil) // already failed
	})
}

// Stores in one process share a claim without polling the lock.
func TestTwoHandles(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		d := newTestDirs(t)
		one, two := d.open(t, w, Options{}), d.open(t, w, Options{})
		mustEnqueue(t, one, "a", `1`)
		var wg sync.WaitGroup
		claims := make(chan *Claim, 16)
		for i := range 16 {
			s := one
			if i%2 == 1 {
				s = two
			}
			wg.Go(func() {
				c, err := s.Load(t.Context(), "a", nil)
				if err != nil {
					t.Error(err)
					return
				}
				claims <- c
			})
		}
		wg.Wait()
		close(claims)
		var all []*Claim
		for c := range claims {
			if len(all) > 0 && c.identity() != all[0].identity() {
				t.Errorf("two generations are claimed: %v and %v", c.identity(), all[0].identity())
			}
			all = append(all, c)
		}
		if len(all) != 16 {
			t.Fatalf("%d claims", len(all))
		}
		for i, c := range all {
			s := []*Store{one, two}[i/8]
			wg.Go(func() {
				if err := s.Ack(t.Context(), c); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		d.wantNames(t, "", "")
	})
}

// Two routes work on one directory at once.
func TestMixedRoutes(t *testing.T) {
	t.Parallel()
	d := newTestDirs(t)
	ctx := t.Context()
	links, renames := d.open(t, variant{Auto, HardLink}, Options{}), d.open(t, variant{Auto, RenameNoReplace}, Options{})
	var wg sync.WaitGroup
	var mu sync.Mutex
	seen := map[string]int{}
	for n := range 40 {
		mustEnqueue(t, links, fmt.Sprintf("m%02d", n), fmt.Sprint(n))
	}
	for _, s := range []*Store{links, renames, links, renames} {
		wg.Go(func() {
			b, err := s.LoadPending(ctx, nil)
			if err != nil || len(b.Skipped) > 0 {
				t.Error(err, b.Skipped)
			}
			for i, c := range b.Claims {
				if want := fmt.Sprintf("m%s", strings.Repeat("0", 2-len(c.Payload))+string(c.Payload)); c.ID != want {
					t.Errorf("%s holds %s", c.ID, c.Payload)
				}
				mu.Lock()
				seen[c.ID]++
				mu.Unlock()
				if i%2 == 0 {
					err = s.Ack(ctx, c)
				} else if err = s.Fail(ctx, c); errors.Is(err, ErrNotFound) {
					err = c.Close() // settled by another consumer of the same claim
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if len(seen) != 40 {
		t.Errorf("%d of 40 entries were delivered", len(seen))
	}
	st, err := links.Status(ctx)
	if err != nil || st.Pending+st.Processing+st.Delivered+st.Locks+st.Temporary != 0 {
		t.Errorf("left: %+v, %v", st, err)
	}
}

// A Claim is valid until Close, Ack or Fail, even after its Store closes.
func TestClosedClaim(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		ctx := t.Context()
		mustEnqueue(t, s, "a", `1`)
		c := wantLoad(t, s, "a", "1")
		mustDo(t, c.Close(), c.Close())
		before := d.tree(t)
		wantError(t, "ack", s.Ack(ctx, c), ErrSettled, "a.processing")
		wantError(t, "fail", s.Fail(ctx, c), ErrSettled, "a.processing")
		wantUnchanged(t, before, d.tree(t))
		again := wantLoad(t, s, "a", "1")
		mustDo(t, s.Ack(ctx, again))
		wantError(t, "ack after the ack", s.Ack(ctx, again), ErrSettled)

		other, err := Open(d.queue, &Options{FailedDir: d.failed, ClaimBy: w.route, Mechanism: w.mechanism})
		mustDo(t, err)
		mustEnqueue(t, s, "b", `2`)
		kept := wantLoad(t, other, "b", "2")
		mustDo(t, other.Close())
		if _, err := other.Load(ctx, "b", nil); err == nil {
			t.Error("a closed store loads")
		}
		mustDo(t, s.Ack(ctx, kept)) // any store of the directory settles it
	})
}

// A stale Claim cannot settle a newer entry.
func TestStaleClaim(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		ctx := t.Context()
		mustEnqueue(t, s, "a", `1`)
		stale := wantLoad(t, s, "a", "1")
		mustDo(t, s.AckID(ctx, "a"))
		wantError(t, "fail of a settled claim", s.Fail(ctx, stale), ErrNotFound, "a.processing")
		mustEnqueue(t, s, "a", `1`) // the same bytes
		before := d.tree(t)
		wantError(t, "ack before a newer entry", s.Ack(ctx, stale), ErrPathMismatch, "a.json")
		wantUnchanged(t, before, d.tree(t))
		newer := wantLoad(t, s, "a", "1")
		before = d.tree(t)
		wantError(t, "ack beside a newer claim", s.Ack(ctx, stale), ErrPathMismatch, "a.processing")
		wantError(t, "fail beside a newer claim", s.Fail(ctx, stale), ErrPathMismatch, "a.processing")
		wantUnchanged(t, before, d.tree(t))
		mustDo(t, s.Ack(ctx, newer))
		mustDo(t, s.Ack(ctx, stale)) // succeeds once the ID has no entry
		d.wantNames(t, "", "")
	})
}

// Fail and FailID complete an interrupted Fail, and distinguish it from another
// failed entry with the same ID.
func TestInterruptedQuarantine(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		for _, by := range []string{"claim", "ID"} {
			writeClaimed(t, d, "a", `1`)
			mustWrite(t, d.at("a.json"), `"newer"`)
			c := wantLoad(t, s, "a", "1")
			failedPath := filepath.Join(d.failed, "a.json")
			mustWrite(t, failedPath, `1`) // the same bytes
			before := d.tree(t)
			wantError(t, by, s.Fail(t.Context(), c), ErrAlreadyExists, "a.json")
			wantUnchanged(t, before, d.tree(t))
			mustDo(t, os.Remove(failedPath), os.Link(d.at("a.processing"), failedPath))
			if by == "claim" {
				mustDo(t, s.Fail(t.Context(), c))
			} else {
				mustDo(t, s.FailID(t.Context(), "a"))
				mustDo(t, s.Fail(t.Context(), c)) // already linked into the failed directory
			}
			d.wantNames(t, `a.json "newer"`, "a.json 1")
			mustDo(t, os.Remove(failedPath), os.Remove(d.at("a.json")))
		}
	})
}
