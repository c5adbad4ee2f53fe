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

// A failed commit does not fail the waits in its batch.
func TestWaitBesideAFailedCommit(t *testing.T) {
	for name, plan := range map[string]crashtest.Plan{
		"before the rename": crashtest.FailMatching(isStateSync, unix.EIO, 1),
		"uncertain":         crashtest.FailMatching(lastSync(), unix.EIO, 1),
	} {
		t.Run(name, func(t *testing.T) {
			d, s, w := onDisk(t)
			mustEnqueue(t, s, "other", small("x"))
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
