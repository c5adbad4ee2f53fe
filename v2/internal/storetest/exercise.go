//go:build unix

package storetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
)

// ExerciseAPI creates a store and exercises its API.
func ExerciseAPI(ctx context.Context, dir string) error {
	s, err := holdfast.Create(ctx, dir, Options(seam.Options{FS: inject.FSFault(os.Getenv(FaultEnv)).Wrap(fsguard.OS())}))
	if err != nil {
		return err
	}
	var held []queue.Delivery
	take := func(n int) func() error {
		return func() error {
			c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: n, Lease: queue.NoDeadline, WithoutHolder: true})
			held = c.Deliveries
			if err == nil && len(held) != n {
				err = fmt.Errorf("%d deliveries, want %d", len(held), n)
			}
			return err
		}
	}
	first := []apiStep{
		{"create again", func() error { _, err := holdfast.Create(ctx, dir, nil); return mustBe(err, queue.ErrExists) }},
		{"resume", func() error { _, err := holdfast.ResumeCreate(ctx, dir, nil); return mustBe(err, queue.ErrExists) }},
		{"enqueue", func() error { _, err := s.Enqueue(ctx, "mail", Small("a")); return err }},
		{"duplicate", func() error { _, err := s.Enqueue(ctx, "mail", Small("a")); return mustBe(err, queue.ErrDuplicate) }},
		{"without an ID", func() error { _, err := s.Enqueue(ctx, "mail", queue.Message{Payload: []byte(`1`)}); return err }},
		{"large", func() error {
			return Second(s.Enqueue(ctx, "mail", queue.Message{Payload: []byte(`"` + strings.Repeat("x", 2*disk.SmallPayload) + `"`)}))
		}},
		{"batch", func() error { _, err := s.EnqueueBatch(ctx, "mail", Smalls(200)); return err }},
		{"grow the reserve", func() error {
			ms := Smalls(2000)
			for i := range ms {
				ms[i].ID += "-more"
			}
			return Second(s.EnqueueBatch(ctx, "more", ms))
		}},
		{"claim", take(6)},
		{"ack", func() error { return s.Ack(ctx, held[0].Receipt) }},
		{"release", func() error { return s.Release(ctx, held[1].Receipt, queue.ReleaseOptions{}) }},
		{"fail", func() error { _, err := s.Fail(ctx, held[3].Receipt, queue.FailOptions{Error: "c"}); return err }},
		{"migrate", func() error { return s.Migrate(ctx, held[4].Receipt, MigrateTo(`[2]`)) }},
		{"load", func() error {
			return Second(s.Load(ctx, "mail", held[4].Receipt.ID, queue.LoadOptions{}))
		}},
		{"stale", func() error { return mustBe(s.Ack(ctx, held[4].Receipt), queue.ErrStale) }},
		{"status", func() error {
			_, err := filestore.Of(s).Inspect(ctx, filestore.InspectOptions{Orphans: true})
			return err
		}},
		{"peek", func() error { _, err := s.Peek(ctx, "mail", 5); return err }},
		{"list", func() error { _, err := s.List(ctx, "mail", queue.ListOptions{State: queue.Live}); return err }},
		{"show", func() error { _, err := s.Show(ctx, held[4].Receipt.Ref()); return err }},
		{"list failed", func() error { _, err := s.List(ctx, "", queue.ListOptions{Namespace: new("")}); return err }},
		{"show failed", func() error {
			return Second(s.Show(ctx, held[3].Receipt.Ref()))
		}},
		{"purge", func() error { return s.Purge(ctx, held[3].Receipt.Ref()) }},
	}
	last := []apiStep{
		{"clear", func() error { _, err := s.Clear(ctx, "mail", queue.ClearOptions{Leased: true}); return err }},
		{"set", func() error { return filestore.Of(s).Set(ctx, filestore.Settings{OnDeadOwner: filestore.AutoRecover}) }},
		{"settings", func() error { _, err := filestore.Of(s).Settings(ctx); return err }},
		{"verify", func() error { _, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{}); return err }},
		{"backup", func() error { return Second(transfer.BackupFile(ctx, s, dir+"-copy", transfer.Options{})) }},
		{"restore", func() error { return restoreFile(ctx, dir+"-copy", dir+"-restored") }},
		{"restore again", func() error { return mustBe(restoreFile(ctx, dir+"-copy", dir+"-restored"), queue.ErrNotEmpty) }},
		{"die inside a commit", func() error { return LeaveDeadOwner(dir) }},
		{"recover with prior consent", func() error { _, err := s.Enqueue(ctx, "mail", Small("b")); return err }},
		{"stop at the next", func() error {
			return errors.Join(filestore.Of(s).Set(ctx, filestore.Settings{OnDeadOwner: filestore.Stop}), LeaveDeadOwner(dir))
		}},
		{"refused", func() error { _, err := s.Enqueue(ctx, "mail", Small("c")); return mustBe(err, holdfast.ErrStaleLock) }},
		{"recover", func() error { _, err := s.Recover(ctx); return err }},
		{"close", func() error { return s.Close() }},
		{"reopen", func() error { s, err = holdfast.OpenOrCreate(ctx, dir, nil); return err }},
		{"continue", func() error { _, err := s.Enqueue(ctx, "mail", Small("c")); return err }},
		{"read", func() error {
			reader, err := holdfast.OpenReadOnly(ctx, dir, nil)
			if err != nil {
				return err
			}
			_, err = reader.Status(ctx, queue.StatusOptions{})
			return errors.Join(err, reader.Close())
		}},
		{"verify from outside", func() error { _, err := holdfast.VerifyDir(ctx, dir, nil, filestore.VerifyOptions{}); return err }},
		{"close again", func() error { return s.Close() }},
	}
	for _, step := range slices.Concat(first, leaseSteps(ctx, s, dir), last) {
		if err := step.do(); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

type apiStep struct {
	name string
	do   func() error
}

// leaseSteps returns the steps that cover leases, updates and waits.
func leaseSteps(ctx context.Context, s *holdfast.Store, dir string) []apiStep {
	var held []queue.Delivery
	var next queue.Receipt
	take := func(n int, o queue.ClaimOptions) func() error {
		return func() error {
			o.Max = n
			c, err := s.Claim(ctx, "lease", o)
			held = c.Deliveries
			return errors.Join(err, mustCount(len(held), n))
		}
	}
	reap := func(n int, why queue.ReapCause, o queue.ReapOptions) error {
		rs, err := s.Reap(ctx, o)
		for _, r := range rs {
			if r.Cause != why {
				err = errors.Join(err, fmt.Errorf("%s was reaped by %s, want %s", r.ID, r.Cause, why))
			}
		}
		return errors.Join(err, mustCount(len(rs), n))
	}
	return []apiStep{
		{"keys", func() error {
			ms := Smalls(6)
			for i := range ms {
				ms[i].Key = []string{"", "k", "l"}[i%3]
			}
			return Second(s.EnqueueBatch(ctx, "lease", ms))
		}},
		{"scheduled", func() error {
			return Second(s.Enqueue(ctx, "lease", queue.Message{ID: "later", Payload: []byte(`1`), NotBefore: time.Now().Add(time.Hour)}))
		}},
		{"claim with a holder", take(4, queue.ClaimOptions{Lease: time.Hour})},
		{"extend", func() error { _, err := s.Extend(ctx, held[0].Receipt, 2*time.Hour); return err }},
		{"retry", func() error {
			return Second(s.Retry(ctx, held[0].Receipt, queue.RetryOptions{Delay: time.Hour, Error: "c"}))
		}},
		{"retry at the cap", func() error {
			return Second(s.Retry(ctx, held[1].Receipt, queue.RetryOptions{MaxFailures: 1}))
		}},
		{"snooze", func() error { return s.Release(ctx, held[2].Receipt, queue.ReleaseOptions{Delay: time.Hour}) }},
		{"reap one", func() error { return reap(1, queue.ReapedByOperator, queue.ReapOptions{Receipt: &held[3].Receipt}) }},
		{"extend what was reaped", func() error { _, err := s.Extend(ctx, held[3].Receipt, time.Hour); return err }},
		{"reap skips live holders", func() error { return reap(0, "", queue.ReapOptions{}) }},
		{"reprocess", func() error { return s.Reprocess(ctx, held[1].Receipt.Ref()) }},
		{"holder", func() error {
			file, err := filestore.Of(s).Holder(ctx)
			if err != nil {
				return err
			}
			return file.Close()
		}},
		{"reap a dead holder", func() error {
			claims := leaveDeadHolder(ctx, dir, "lease")
			return errors.Join(claims, reap(1, queue.ReapedByWorkerDeath, queue.ReapOptions{}))
		}},
		{"failed namespace", func() error { return s.Configure(ctx, "lease", queue.ConfigureOptions{FailedNamespace: new("aside")}) }},
		{"update", func() error {
			out, err := s.Update(ctx,
				queue.RetryChange{Receipt: held[3].Receipt, Options: queue.RetryOptions{MaxFailures: 1}},
				queue.EnqueueChange{Queue: "next", Message: Small("follow-up")},
				queue.ClaimChange{Queue: "next"},
				queue.CursorChange{Queue: "next", Cursor: "offset 42"})
			if err != nil {
				return err
			}
			ds := out[2].Claimed.Deliveries
			if err := mustCount(len(ds), 1); err != nil {
				return err
			}
			next = ds[0].Receipt
			return nil
		}},
		{"refused update", func() error {
			_, err := s.Update(ctx, queue.CursorChange{Queue: "next", Cursor: "43"}, queue.AckChange{Receipt: queue.Receipt{
				Store: s.ID(), Queue: "next", ID: "gone", Generation: "gone", Attempt: 1,
			}})
			return mustBe(err, queue.ErrGone)
		}},
		{"cursor", func() error { _, err := s.Cursor(ctx, "next"); return err }},
		{"pause", func() error { return s.Pause(ctx, "lease", queue.PauseOptions{}) }},
		{"claim of a paused queue", take(0, queue.ClaimOptions{})},
		{"resume", func() error { return s.Resume(ctx, "lease", queue.ResumeOptions{}) }},
		{"purge from a namespace", func() error {
			page, err := s.List(ctx, "", queue.ListOptions{Namespace: new("aside")})
			if err == nil {
				err = mustCount(len(page.Entries), 1)
			}
			if err != nil {
				return err
			}
			return s.Purge(ctx, page.Entries[0].Ref())
		}},
		{"wait for a message", func() error {
			wait := func(waiter *holdfast.Store) error { return waiter.WaitDue(ctx, "awaited") }
			return whileParked(ctx, dir, wait, func() error { _, err := s.Enqueue(ctx, "awaited", Small("a")); return err })
		}},
		{"wait for the end", func() error {
			wait := func(waiter *holdfast.Store) error {
				_, err := waiter.Wait(ctx, queue.WaitOptions{Queues: []string{"next"}})
				return err
			}
			return whileParked(ctx, dir, wait, func() error { return s.Ack(ctx, next) })
		}},
	}
}

func mustCount(got, want int) error {
	if got != want {
		return fmt.Errorf("%d messages, want %d", got, want)
	}
	return nil
}

// leaveDeadHolder claims a message for a holder that then dies.
func leaveDeadHolder(ctx context.Context, dir, name string) error {
	var o *holdfast.Options
	set := OwnHolders(&o)
	defer set.CloseAll()
	other, err := holdfast.Open(ctx, dir, o)
	if err != nil {
		return err
	}
	_, err = other.Claim(ctx, name, queue.ClaimOptions{Lease: queue.NoDeadline})
	return errors.Join(err, other.Close())
}

// whileParked calls change once wait has blocked on another handle. Polling is
// off, so only a filesystem event can wake it.
func whileParked(ctx context.Context, dir string, wait func(waiter *holdfast.Store) error, change func() error) error {
	waiter, err := holdfast.Open(ctx, dir, Options(seam.Options{PollOff: true}))
	if err != nil {
		return err
	}
	defer waiter.Close()
	done := make(chan error)
	go func() { done <- wait(waiter) }()
	Until(func() bool { return Inside(waiter).Wake.Checks.Load() > 0 })
	return errors.Join(change(), <-done)
}

func mustBe(err, want error) error {
	if errors.Is(err, want) {
		return nil
	}
	return fmt.Errorf("got %v, want %v", err, want)
}

func restoreFile(ctx context.Context, from, dir string) error {
	backup, err := os.Open(from)
	if err != nil {
		return err
	}
	defer backup.Close()
	return Restore(ctx, backup, dir, nil)
}

// MigrateTo returns a function for Migrate that returns payload.
func MigrateTo(payload string) func([]byte) ([]byte, error) {
	return func([]byte) ([]byte, error) { return []byte(payload), nil }
}
