//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/notify"
)

func waitKeyed(id, key string) queue.Message {
	m := small(id)
	m.Key = key
	return m
}

// waitStates lists queue states and whether Wait returns for the queue or
// message m.
var waitStates = []struct {
	name string
	make func(t *testing.T, sc *wakeFixture, q string)

	queue, queueIgnoring     bool // without and with IgnoreScheduled
	message, messageIgnoring bool // without and with IgnoreScheduled
}{
	{"unknown", func(*testing.T, *wakeFixture, string) {}, true, true, true, true},
	{"emptied", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
		mustDo(t, sc.Ack(t.Context(), mustClaim(t, sc.Store, q, queue.ClaimOptions{})[0].Receipt))
	}, true, true, true, true},
	{"failed", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
		mustDo(t, second(sc.Fail(t.Context(), mustClaim(t, sc.Store, q, queue.ClaimOptions{})[0].Receipt, queue.FailOptions{As: q})))
	}, true, true, true, true},
	{"ready", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
	}, false, false, false, false},
	{"paused", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
		mustDo(t, sc.Pause(t.Context(), q))
	}, false, false, false, false},
	{"another one ready", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("n"))
	}, false, false, true, true},
	{"leased", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
		mustClaim(t, sc.Store, q, queue.ClaimOptions{})
	}, false, false, false, false},
	{"returned", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
		mustDo(t, sc.Release(t.Context(), mustClaim(t, sc.Store, q, queue.ClaimOptions{})[0].Receipt, queue.ReleaseOptions{}))
	}, false, false, false, false},
	{"scheduled", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, wakeLater(sc, "m", time.Hour))
	}, false, true, false, true},
	{"scheduled beside another one leased", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("n"), wakeLater(sc, "m", time.Hour))
		mustClaim(t, sc.Store, q, queue.ClaimOptions{})
	}, false, false, false, true},
	{"snoozed", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
		mustDo(t, sc.Release(t.Context(), mustClaim(t, sc.Store, q, queue.ClaimOptions{})[0].Receipt, queue.ReleaseOptions{Delay: time.Hour}))
	}, false, true, false, true},
	{"snoozed, a newer one behind it", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
		r := mustClaim(t, sc.Store, q, queue.ClaimOptions{})[0].Receipt
		m := small("m")
		m.IfExists = queue.Replace
		mustEnqueue(t, sc.Store, q, m)
		mustDo(t, sc.Release(t.Context(), r, queue.ReleaseOptions{Delay: time.Hour}))
	}, false, true, false, true},
	{"leased, a newer one scheduled behind it", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, small("m"))
		mustClaim(t, sc.Store, q, queue.ClaimOptions{})
		m := wakeLater(sc, "m", time.Hour)
		m.IfExists = queue.Replace
		mustEnqueue(t, sc.Store, q, m)
	}, false, false, false, false},
	{"an import open", func(t *testing.T, sc *wakeFixture, q string) {
		mustImport(t, sc.Store, q, namedToken("import"))
	}, false, false, false, false},
	{"blocked behind its key", func(t *testing.T, sc *wakeFixture, q string) {
		mustEnqueue(t, sc.Store, q, waitKeyed("n", "k"), waitKeyed("m", "k"))
		mustClaim(t, sc.Store, q, queue.ClaimOptions{})
	}, false, false, false, false},
}

// Wait decides from one read whether to return or block.
func TestWaitDecides(t *testing.T) {
	for _, c := range waitStates {
		for _, o := range []struct {
			queue.WaitOptions
			want bool
		}{
			{queue.WaitOptions{}, c.queue},
			{queue.WaitOptions{IgnoreScheduled: true}, c.queueIgnoring},
			{queue.WaitOptions{Message: "m"}, c.message},
			{queue.WaitOptions{Message: "m", IgnoreScheduled: true}, c.messageIgnoring},
		} {
			t.Run(fmt.Sprintf("%s/%s,%v", c.name, o.Message, o.IgnoreScheduled), func(t *testing.T) {
				withWakeFixture(t, Options{}, func(t *testing.T, sc *wakeFixture) {
					c.make(t, sc, "mail")
					mustEnqueue(t, sc.Store, "other", small("m"))
					o.Queues = []string{"mail"}
					ctx, cancel := context.WithCancel(t.Context())
					wait := wakeGo(func() error { return second(sc.Wait(ctx, o.WaitOptions)) })
					if o.want {
						sc.over(t, wait)
					} else {
						sc.parked(t, wait)
					}
					sc.counted(t, "reads", &sc.wake.Checks, 1)
					cancel()
					if !o.want {
						if err := <-wait; !errors.Is(err, context.Canceled) {
							t.Errorf("wait: %v", err)
						}
					}
				})
			})
		}
	}
}

// Wait returns the first status in which all of its queues are complete.
func TestWaitReturnsFinalStatus(t *testing.T) {
	withWakeFixture(t, Options{}, func(t *testing.T, sc *wakeFixture) {
		mustEnqueue(t, sc.Store, "a", small("1"))
		mustEnqueue(t, sc.Store, "b", small("2"))
		mustEnqueue(t, sc.Store, "c", small("3"))
		statuses := make([]queue.Status, 3)
		var waits []<-chan error
		for i, names := range [][]string{{"a", "missing"}, {"a", "b"}, nil} {
			waits = append(waits, wakeGo(func() (err error) {
				statuses[i], err = sc.Wait(t.Context(), queue.WaitOptions{Queues: names})
				return err
			}))
		}
		sc.parked(t, waits...)
		for i, name := range []string{"a", "b", "c"} {
			r := mustClaim(t, sc.Store, name, queue.ClaimOptions{})[0].Receipt
			sc.parked(t, waits[i:]...)
			mustDo(t, sc.Ack(t.Context(), r))
			sc.over(t, waits[i])
			now, err := sc.Status(t.Context(), queue.StatusOptions{})
			mustDo(t, err)
			st := statuses[i]
			if !st.Complete() || !st.Confirmed || st.Revision != now.Revision || st.Queues[name].Counters.Completed != 1 {
				t.Errorf("wait %d: %+v", i, st)
			}
		}
		for i, want := range []int{2, 2, 3} {
			if got := len(statuses[i].Queues); got != want {
				t.Errorf("wait %d: %d queues, want %d", i, got, want)
			}
		}
	})
}

func TestWaitRefusals(t *testing.T) {
	withWakeFixture(t, Options{}, func(t *testing.T, sc *wakeFixture) {
		over, cancel := context.WithCancel(t.Context())
		cancel()
		for _, c := range []struct {
			name string
			ctx  context.Context
			o    queue.WaitOptions
			want error
		}{
			{"a bad queue", t.Context(), queue.WaitOptions{Queues: []string{"mail", "a/ack"}}, queue.ErrInvalid},
			{"a message in no queue", t.Context(), queue.WaitOptions{Message: "m"}, queue.ErrInvalid},
			{"a message in two queues", t.Context(), queue.WaitOptions{Message: "m", Queues: []string{"a", "b"}}, queue.ErrInvalid},
			{"a bad ID", t.Context(), queue.WaitOptions{Message: "..", Queues: []string{"a"}}, queue.ErrInvalid},
			{"a cancelled context", over, queue.WaitOptions{}, context.Canceled},
		} {
			st, err := sc.Wait(c.ctx, c.o)
			wantError(t, c.name, err, c.want, "")
			if st.Queues != nil {
				t.Errorf("%s: %+v", c.name, st)
			}
		}
		wantError(t, "due in a bad queue", sc.WaitDue(t.Context(), "mail", ".."), queue.ErrInvalid, "")
		wantError(t, "due, with a cancelled context", sc.WaitDue(over), context.Canceled, "")
		mustDo(t, sc.Close())
		wantError(t, "a closed store", second(sc.Wait(t.Context(), queue.WaitOptions{})), queue.ErrClosed, "")
		if _, n := sc.fs.last(); n != 0 {
			t.Errorf("%d watches", n)
		}
	})
}

// With a dead owner, waits return ErrStaleLock unless the handle is writable and
// AutoRecover is set.
func TestWaitWithDeadOwner(t *testing.T) {
	for _, on := range []OnDeadOwner{Stop, AutoRecover} {
		for _, readOnly := range []bool{false, true} {
			for _, parkedBefore := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, read only %v, parked %v", on, readOnly, parkedBefore), func(t *testing.T) {
					withWakeFixture(t, Options{OnDeadOwner: on}, func(t *testing.T, sc *wakeFixture) {
						mustEnqueue(t, sc.Store, "busy", small("a"))
						if readOnly {
							o := sc.opts
							mustDo(t, sc.Close())
							var err error
							sc.Store, err = OpenReadOnly(t.Context(), simDir, &o)
							mustDo(t, err)
						}
						waits := func() []<-chan error {
							return []<-chan error{sc.due(t.Context(), "mail"), wakeGo(func() error {
								return second(sc.Wait(t.Context(), queue.WaitOptions{Queues: []string{"busy"}}))
							})}
						}
						var wait []<-chan error
						if parkedBefore {
							wait = waits()
							sc.parked(t, wait...)
						}
						dead := disk.NewOwner(namedToken("dead"), sc.clock.Now())
						sc.disk.WriteRaw(inSim(disk.LockFile), disk.EncodeOwner(dead))
						if parkedBefore {
							sc.wake.WakeAll()
						} else {
							wait = waits()
						}
						if on == AutoRecover && !readOnly {
							sc.parked(t, wait...)
							st, err := sc.Status(t.Context(), queue.StatusOptions{})
							if err != nil || !st.Confirmed {
								t.Errorf("status: %+v, %v", st, err)
							}
							mustEnqueue(t, sc.Store, "mail", small("b"))
							sc.over(t, wait[0])
							mustDo(t, sc.Ack(t.Context(), mustClaim(t, sc.Store, "busy", queue.ClaimOptions{})[0].Receipt))
							sc.over(t, wait[1])
							return
						}
						for i, c := range wait {
							err := <-c
							var stale *StaleLockError
							if !errors.As(err, &stale) || !errors.Is(err, ErrStaleLock) || stale.Owner.Token != dead.Token {
								t.Errorf("wait %d: %v", i, err)
							}
						}
					})
				})
			}
		}
	}
}

// Wait never uses an unlocked read, and writes nothing on a read-only handle.
func TestWaitOnReadOnlyHandle(t *testing.T) {
	withWakeFixture(t, Options{}, func(t *testing.T, sc *wakeFixture) {
		mustEnqueue(t, sc.Store, "busy", small("a"))
		r := mustClaim(t, sc.Store, "busy", queue.ClaimOptions{})[0].Receipt
		writer := sc.other(t)
		ops := faultfs.Wrap(sc.disk.Process(), faultfs.Plan{})
		reader, err := OpenReadOnly(t.Context(), simDir, &Options{fs: ops, clock: sc.clock, ReadLockTimeout: time.Millisecond})
		mustDo(t, err)
		defer reader.Close()
		ops.Arm(faultfs.Plan{})
		held, err := disk.Acquire(writer.session.Handles, fsguard.Exclusive)
		mustDo(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		empty := wakeGo(func() error { return second(reader.Wait(ctx, queue.WaitOptions{Queues: []string{"mail"}})) })
		sc.pass(t, time.Minute, empty)
		cancel()
		if err := <-empty; !errors.Is(err, context.Canceled) {
			t.Errorf("wait: %v", err)
		}
		busy := wakeGo(func() error {
			return second(reader.Wait(t.Context(), queue.WaitOptions{Queues: []string{"busy"}, Message: "a"}))
		})
		synctest.Wait()
		held.Release()
		sc.parked(t, busy)
		mustDo(t, sc.Ack(t.Context(), r))
		sc.pass(t, notify.PollWithoutEvents)
		sc.over(t, busy)
		if n := ops.Count(append(writeOps, fsguard.OpSync, fsguard.OpSyncDir)...); n != 0 {
			t.Errorf("%d write operations:\n%s", n, ops.Trace())
		}
	})
}

// A failed commit does not fail the waits in its batch.
func TestWaitBesideAFailedCommit(t *testing.T) {
	for name, plan := range map[string]faultfs.Plan{
		"before the rename": faultfs.FailMatching(isStateSync, unix.EIO, 1),
		"uncertain":         faultfs.FailMatching(lastSync(), unix.EIO, 1),
	} {
		t.Run(name, func(t *testing.T) {
			d, s, w := wrappedSimStore(t)
			mustEnqueue(t, s, "other", small("x"))
			w.Arm(plan)
			errs := inOneBatch(t, d, s,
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

// IgnoreScheduled also ignores a message that only a scheduled one blocks.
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
