//go:build unix

package holdfast_test

import (
	"errors"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/storetest"
)

// Refusals and reads may depend on other calls of their batch, so they share the
// result of its last fsync.
func TestBatchSharesUncertainty(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	w.Arm(faultfs.FailMatching(storetest.LastSync(), syscall.EIO, 1))
	errs := storetest.InOneBatch(t, d, s,
		func() error { _, err := s.Enqueue(t.Context(), "mail", small("a")); return err },
		func() error { _, err := s.Enqueue(t.Context(), "mail", small("a")); return err },
		func() error { _, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{}); return err },
		func() error { _, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{}); return err },
		func() error { _, err := s.Status(t.Context(), queue.StatusOptions{}); return err },
	)
	var us []*queue.UncertainError
	for i, err := range errs {
		var u *queue.UncertainError
		if !errors.As(err, &u) || !errors.Is(err, syscall.EIO) {
			t.Fatalf("call %d: %v, want uncertain with EIO", i, err)
		}
		us = append(us, u)
	}
	if e, _ := us[0].Result.(queue.Enqueued); e.ID != "a" {
		t.Errorf("the enqueue's tentative result: %+v", us[0].Result)
	}
	if !errors.Is(us[1].Refused, queue.ErrDuplicate) {
		t.Errorf("the refusal: %v", us[1].Refused)
	}
	claimed, _ := us[2].Result.(queue.Claimed)
	if len(claimed.Deliveries) != 1 || claimed.Deliveries[0].Receipt.ID != "a" {
		t.Errorf("the claim's tentative result: %+v", claimed.Deliveries)
	}
	// The rename took effect, so the commit resolves as done.
	committed, err := s.Resolve(t.Context(), us[0])
	if err != nil || !committed {
		t.Fatalf("resolve: %v, %v", committed, err)
	}
	if err := s.Ack(t.Context(), claimed.Deliveries[0].Receipt); err != nil {
		t.Errorf("tentative receipt of a successful commit: %v", err)
	}
}

// An error before the rename fails the whole batch and changes nothing.
func TestErrorBeforeTheRename(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	temp := storetest.IsStateSync
	w.Arm(faultfs.FailMatching(temp, syscall.EIO, 1))
	errs := storetest.InOneBatch(t, d, s,
		func() error { _, err := s.Enqueue(t.Context(), "mail", small("a")); return err },
		func() error { _, err := s.Enqueue(t.Context(), "mail", small("a")); return err },
	)
	for i, err := range errs {
		if !errors.Is(err, syscall.EIO) || errors.Is(err, queue.ErrUncertain) || errors.Is(err, queue.ErrDuplicate) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if _, err := s.Enqueue(t.Context(), "mail", small("a")); err != nil {
		t.Errorf("retry: %v", err)
	}
}
