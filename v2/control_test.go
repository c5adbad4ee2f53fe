//go:build unix

package holdfast

import (
	"errors"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest"
	"example.com/holdfast/queue"
)

// Pauses, failed namespaces and cursors take no room that accepted messages need to be
// claimed and to fail.
//PORT func TestControlLeavesRoomToSettle(t *testing.T) {
//PORT 	long := strings.Repeat(strings.Repeat("n", 120)+"/", 8)
//PORT 	for _, c := range []struct {
//PORT 		name string
//PORT 		fill func(s *Store, i int) error
//PORT 	}{
//PORT 		{"pause", func(s *Store, i int) error { return s.Pause(t.Context(), fmt.Sprint("typo", i)) }},
//PORT 		{"namespaces of the queues", func(s *Store, i int) error {
//PORT 			return s.SetFailedNamespace(t.Context(), fmt.Sprint("q", i), long+fmt.Sprint(i))
//PORT 		}},
//PORT 		{"namespaces of new queues", func(s *Store, i int) error {
//PORT 			return s.SetFailedNamespace(t.Context(), fmt.Sprint("new", i), long+fmt.Sprint(i))
//PORT 		}},
//PORT 		{"cursors", func(s *Store, i int) error {
//PORT 			_, err := s.Update(t.Context(), queue.CursorChange{Queue: fmt.Sprint("q", i), Cursor: strings.Repeat("\x01", queue.MaxCursorBytes)})
//PORT 			return err
//PORT 		}},
//PORT 	} {
//PORT 		t.Run(c.name, func(t *testing.T) {
//PORT 			s, _ := newTestStore(t, &Options{MaxStateBytes: leastStateBytes})
//PORT 			n := 0
//PORT 			for ; ; n++ {
//PORT 				_, err := s.Enqueue(t.Context(), fmt.Sprint("q", n), small("m"))
//PORT 				if errors.Is(err, queue.ErrFull) || n == 100 {
//PORT 					break
//PORT 				}
//PORT 				mustDo(t, err)
//PORT 			}
//PORT 			refused := 0
//PORT 			for i := 0; refused < 3 && i < 10000; i++ {
//PORT 				if err := c.fill(s, i); errors.Is(err, queue.ErrFull) {
//PORT 					refused++
//PORT 				} else {
//PORT 					mustDo(t, err)
//PORT 				}
//PORT 			}
//PORT 			if refused == 0 {
//PORT 				t.Fatal("never refused")
//PORT 			}
//PORT 			for i := range n {
//PORT 				d := mustClaim(t, s, fmt.Sprint("q", i), queue.ClaimOptions{})
//PORT 				if _, err := s.Retry(t.Context(), d[0].Receipt, queue.RetryOptions{MaxFailures: 1, Cause: strings.Repeat("x", 2000)}); err != nil {
//PORT 					t.Fatalf("settling %d of %d: %v", i, n, err)
//PORT 				}
//PORT 			}
//PORT 		})
//PORT 	}
//PORT }

// A wait is not answered by the failed commit of others, though it waited for that.
func TestWaitBesideAFailedCommit(t *testing.T) {
	for name, plan := range map[string]crashtest.Plan{
		"before the rename": crashtest.FailMatching(isStateSync, unix.EIO, 1),
		"uncertain":         crashtest.FailMatching(lastSync(), unix.EIO, 1),
	} {
		t.Run(name, func(t *testing.T) {
			d, s, w := onDisk(t)
			mustEnqueue(t, s, "other", small("x"))
			if name == "uncertain" {
			}
			w.Arm(plan)
			errs := together(t, d, s,
				func() error { _, err := s.Enqueue(t.Context(), "mail", small("a")); return err },
				func() error { _, err := s.Wait(t.Context(), queue.WaitOptions{Queues: []string{"third"}}); return err },
				func() error { return s.WaitDue(t.Context(), "other") },
				func() error { _, err := s.Status(t.Context(), queue.StatusOptions{}); return err },
			)
			if !errors.Is(errs[0], unix.EIO) || errs[1] != nil || errs[2] != nil || !errors.Is(errs[3], unix.EIO) {
				t.Errorf("enqueue %v; wait %v; due %v; status %v", errs[0], errs[1], errs[2], errs[3])
			}
		})
	}
}

// A message that is held back by nothing but one that is not due is left aside as that
// one is.
func TestWaitForAMessageBehindASnoozedOne(t *testing.T) {
	s, _ := newTestStore(t, nil)
	mustEnqueue(t, s, "mail", queue.Message{ID: "a", Key: "k", Payload: []byte("1")})
	d := mustClaim(t, s, "mail", queue.ClaimOptions{})
	mustDo(t, s.Release(t.Context(), d[0].Receipt, queue.ReleaseOptions{Delay: time.Hour}))
	mustEnqueue(t, s, "mail", queue.Message{ID: "b", Key: "k", Payload: []byte("1")})
	for _, id := range []string{"a", "b"} {
		_, err := s.Wait(t.Context(), queue.WaitOptions{Queues: []string{"mail"}, Message: id, IgnoreScheduled: true})
		mustDo(t, err)
	}
}

// What another program wrote leads to no state that nobody can read, and to no panic.
//PORT func TestForeignStates(t *testing.T) {
//PORT 	st := &state{store: namedToken("store"), commit: namedToken("commit"), revision: 1, settings: Settings{OnDeadOwner: Stop}}
//PORT 	claimOf := func(edit func(r *ref)) *claim {
//PORT 		c := &claim{ref: ref{gen: generation{namedToken("g"), 0}, object: namedToken("o"), size: 1, attempts: 1}}
//PORT 		edit(&c.ref)
//PORT 		return c
//PORT 	}
//PORT 	for name, c := range map[string]*claim{
//PORT 		"reaped, no lapse":         {ref: claimOf(func(*ref) {}).ref, returned: reaped},
//PORT 		"leased, all excused":      claimOf(func(r *ref) { r.excused = 1 }),
//PORT 		"leased, all lapsed":       claimOf(func(r *ref) { r.lapses = 1 }),
//PORT 		"leased, none left of 3":   claimOf(func(r *ref) { r.attempts, r.excused, r.lapses = 3, 1, 2 }),
//PORT 		"reaped, lapse is missing": {ref: claimOf(func(r *ref) { r.attempts, r.excused = 3, 1 }).ref, returned: reaped},
//PORT 	} {
//PORT 		t.Run(name, func(t *testing.T) {
//PORT 			bad := *st
//PORT 			bad.queues = []*queueState{{name: "mail", next: 1, slots: []*slot{{id: "m", claimed: c}}}}
//PORT 			if _, err := decodeState(encodeState(nil, &bad), stateFile, st.store); !errors.Is(err, ErrCorrupt) {
//PORT 				t.Errorf("decoded: %v", err)
//PORT 			}
//PORT 		})
//PORT 	}
//PORT 	t.Run("the last attempt", func(t *testing.T) {
//PORT 		good := *st
//PORT 		c := claimOf(func(r *ref) { r.attempts = maxNumber })
//PORT 		c.returned = released
//PORT 		good.queues = []*queueState{{name: "mail", next: 1, slots: []*slot{{id: "m", claimed: c}}}}
//PORT 		good.queues[0].buildLine()
//PORT 		d := newDraft(&good, namedToken("next"), instant{}, 0)
//PORT 		load := func(*ref) ([]byte, string, error) { return []byte("1"), "", nil }
//PORT 		if _, err := d.claim("mail", taking{max: 1}, load); !errors.Is(err, queue.ErrFull) {
//PORT 			t.Errorf("claim: %v", err)
//PORT 		}
//PORT 		if _, err := d.load("mail", "m", taking{max: 1}, load, nil); !errors.Is(err, queue.ErrFull) {
//PORT 			t.Errorf("load: %v", err)
//PORT 		}
//PORT 	})
//PORT 	t.Run("the made name is taken", func(t *testing.T) {
//PORT 		good := *st
//PORT 		c := claimOf(func(*ref) {})
//PORT 		other := func(name string) *failedEntry {
//PORT 			return &failedEntry{name: name, queue: "mail", id: "m", ref: ref{gen: generation{namedToken(name), 0}, object: namedToken(name), size: 1}}
//PORT 		}
//PORT 		good.failed = []*failedSpace{{entries: []*failedEntry{other("m"), other("m~" + c.gen.String()), other("m~" + c.gen.String() + "-2")}}}
//PORT 		good.queues = []*queueState{{name: "mail", next: 1, slots: []*slot{{id: "m", claimed: c}}}}
//PORT 		good.queues[0].buildLine()
//PORT 		d := newDraft(&good, namedToken("next"), instant{}, 0)
//PORT 		got, err := d.retry(d.receipt("mail", "m", c), queue.RetryOptions{MaxFailures: 1})
//PORT 		if want := "m~" + c.gen.String() + "-3"; err != nil || got.FailedName != want || queue.CheckFailedName(want) != nil {
//PORT 			t.Errorf("%+v %v, want %s", got, err, want)
//PORT 		}
//PORT 		if _, err := decodeState(encodeState(nil, d.st), stateFile, st.store); err != nil {
//PORT 			t.Errorf("and back: %v", err)
//PORT 		}
//PORT 	})
//PORT }
