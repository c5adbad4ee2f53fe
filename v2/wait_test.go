//go:build unix

package holdfast_test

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
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/notify"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// With a dead owner, waits return ErrStaleLock unless the handle is writable and
// AutoRecover is set.
func TestWaitWithDeadOwner(t *testing.T) {
	for _, on := range []holdfast.DeadOwnerPolicy{holdfast.Stop, holdfast.AutoRecover} {
		for _, readOnly := range []bool{false, true} {
			for _, parkedBefore := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, read only %v, parked %v", on, readOnly, parkedBefore), func(t *testing.T) {
					withWakeFixture(t, holdfast.Options{OnDeadOwner: on}, func(t *testing.T, sc *wakeFixture) {
						mustEnqueue(t, sc.Store, "busy", small("a"))
						if readOnly {
							o := *sc.OpenedWith()
							mustDo(t, sc.Close())
							var err error
							sc.Store, err = holdfast.OpenReadOnly(t.Context(), simDir, &o)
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
						dead := disk.NewOwner(storetest.NamedToken("dead"), sc.clock.Now())
						sc.disk.WriteRaw(storetest.InSim(disk.LockFile), disk.EncodeOwner(dead))
						if parkedBefore {
							storetest.Inside(sc.Store).Wake.WakeAll()
						} else {
							wait = waits()
						}
						if on == holdfast.AutoRecover && !readOnly {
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
							var stale *holdfast.StaleLockError
							if !errors.As(err, &stale) || !errors.Is(err, holdfast.ErrStaleLock) || stale.Owner.Token != dead.Token {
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
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		mustEnqueue(t, sc.Store, "busy", small("a"))
		r := mustClaim(t, sc.Store, "busy", queue.ClaimOptions{})[0].Receipt
		writer := sc.other(t)
		ops := faultfs.Wrap(sc.disk.Process(), faultfs.Plan{})
		reader, err := holdfast.OpenReadOnly(t.Context(), simDir, storetest.WithSeams(holdfast.Options{ReadLockTimeout: time.Millisecond}, seam.Options{FS: ops, Clock: sc.clock}))
		mustDo(t, err)
		defer reader.Close()
		ops.Arm(faultfs.Plan{})
		held, err := disk.Acquire(storetest.Inside(writer).Session.Handles, fsguard.Exclusive)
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
		if n := ops.Count(append(storetest.WriteOps, fsguard.OpSync, fsguard.OpSyncDir)...); n != 0 {
			t.Errorf("%d write operations:\n%s", n, ops.Trace())
		}
	})
}

// A failed commit does not fail the waits in its batch.
func TestWaitSurvivesFailedCommit(t *testing.T) {
	for name, plan := range map[string]faultfs.Plan{
		"before the rename": faultfs.FailMatching(storetest.IsStateSync, unix.EIO, 1),
		"uncertain":         faultfs.FailMatching(storetest.LastSync(), unix.EIO, 1),
	} {
		t.Run(name, func(t *testing.T) {
			d, s, w := wrappedSimStore(t)
			mustEnqueue(t, s, "other", small("x"))
			w.Arm(plan)
			errs := storetest.InOneBatch(t, d, s,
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
