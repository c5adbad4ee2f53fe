//go:build linux

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

func init() {
	roles["exercise API"] = exerciseUnderFilter
}

// The API works under seccomp filters that kill on any forbidden call.
func TestForbiddenCallsAreNotMade(t *testing.T) {
	t.Parallel()
	for name, calls := range map[string][]string{
		"links":   slices.Concat(sandbox.Links, sandbox.SinceAndroid9),
		"android": sandbox.Android,
		"signals": {"kill", "tkill", "ptrace", "process_vm_readv"}, // liveness relies on locks alone
	} {
		t.Run(name, func(t *testing.T) {
			sandbox.Need(t)
			dir := filepath.Join(t.TempDir(), "store")
			lines, err := start(t, "exercise API", dir, strings.Join(sandbox.Known(calls), ",")).Rest()
			if err != nil || !slices.Equal(lines, []string{"done"}) {
				t.Fatalf("under the filter: %v (signal %v) %q", err, killedBy(err), lines)
			}
			mustVerify(t, dir)
		})
	}
}

func TestSeccompDetectsFaults(t *testing.T) {
	sandbox.Need(t)
	t.Setenv(faultEnv, string(inject.RenameByLink))
	dir := filepath.Join(t.TempDir(), "store")
	_, err := start(t, "exercise API", dir, strings.Join(sandbox.Known(sandbox.Links), ",")).Rest()
	if killedBy(err) != syscall.SIGSYS {
		t.Errorf("got %v, want SIGSYS", err)
	}
}

// exerciseUnderFilter takes a store directory and the forbidden calls.
func exerciseUnderFilter(args []string) error {
	if err := sandbox.Kill(strings.Split(args[1], ",")); err != nil {
		return err
	}
	if err := exerciseAPI(context.Background(), args[0]); err != nil {
		return err
	}
	fmt.Println("done")
	return nil
}

// exerciseAPI creates a store and exercises its API.
func exerciseAPI(ctx context.Context, dir string) error {
	s, err := Create(ctx, dir, &Options{fs: inject.FSFault(os.Getenv(faultEnv)).Wrap(fsguard.OS())})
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
		{"create again", func() error { _, err := Create(ctx, dir, nil); return mustBe(err, ErrExists) }},
		{"resume", func() error { _, err := ResumeCreate(ctx, dir, nil); return mustBe(err, ErrExists) }},
		{"enqueue", func() error { _, err := s.Enqueue(ctx, "mail", small("a")); return err }},
		{"duplicate", func() error { _, err := s.Enqueue(ctx, "mail", small("a")); return mustBe(err, queue.ErrDuplicate) }},
		{"without an ID", func() error { _, err := s.Enqueue(ctx, "mail", queue.Message{Payload: []byte(`1`)}); return err }},
		{"large", func() error {
			return second(s.Enqueue(ctx, "mail", queue.Message{Payload: []byte(`"` + strings.Repeat("x", 2*disk.SmallPayload) + `"`)}))
		}},
		{"batch", func() error { _, err := s.EnqueueBatch(ctx, "mail", smalls(200)); return err }},
		{"grow the reserve", func() error {
			ms := smalls(2000)
			for i := range ms {
				ms[i].ID += "-more"
			}
			return second(s.EnqueueBatch(ctx, "more", ms))
		}},
		{"claim", take(6)},
		{"ack", func() error { return s.Ack(ctx, held[0].Receipt) }},
		{"release", func() error { return s.Release(ctx, held[1].Receipt, queue.ReleaseOptions{}) }},
		{"fail", func() error { _, err := s.Fail(ctx, held[3].Receipt, queue.FailOptions{Cause: "c"}); return err }},
		{"replace payload", func() error { return s.ReplacePayload(ctx, held[4].Receipt, []byte(`[2]`)) }},
		{"load", func() error {
			return second(s.Load(ctx, "mail", held[4].Receipt.ID, queue.LoadOptions{}))
		}},
		{"stale", func() error { return mustBe(s.Ack(ctx, held[4].Receipt), queue.ErrStale) }},
		{"status", func() error { _, err := s.Inspect(ctx, InspectOptions{Orphans: true}); return err }},
		{"peek", func() error { _, err := s.Peek(ctx, "mail", 5); return err }},
		{"list", func() error { _, err := s.List(ctx, "mail", queue.ListOptions{}); return err }},
		{"show", func() error { _, err := s.Show(ctx, "mail", held[4].Receipt.ID); return err }},
		{"list failed", func() error { _, err := s.ListFailed(ctx, queue.FailedFilter{}, queue.ListOptions{}); return err }},
		{"show failed", func() error {
			return second(s.ShowFailed(ctx, held[3].Receipt.ID, queue.FailedFilter{}))
		}},
		{"purge", func() error { return s.Purge(ctx, held[3].Receipt.ID, queue.PurgeOptions{}) }},
	}
	last := []apiStep{
		{"clear", func() error { _, err := s.Clear(ctx, "mail", queue.ClearOptions{Leased: true}); return err }},
		{"set", func() error { return s.Set(ctx, Settings{OnDeadOwner: AutoRecover}) }},
		{"settings", func() error { _, err := s.Settings(ctx); return err }},
		{"verify", func() error { _, err := s.Verify(ctx, VerifyOptions{}); return err }},
		{"backup", func() error { return second(s.Backup(ctx, dir+"-copy", BackupOptions{})) }},
		{"restore", func() error { return second(Restore(ctx, dir+"-copy", dir+"-restored", nil, RestoreOptions{})) }},
		{"restore again", func() error {
			_, err := Restore(ctx, dir+"-copy", dir+"-restored", nil, RestoreOptions{})
			return mustBe(err, ErrExists)
		}},
		{"die inside a commit", func() error { return leaveDeadOwner(dir) }},
		{"recover with prior consent", func() error { _, err := s.Enqueue(ctx, "mail", small("b")); return err }},
		{"stop at the next", func() error {
			return errors.Join(s.Set(ctx, Settings{OnDeadOwner: Stop}), leaveDeadOwner(dir))
		}},
		{"refused", func() error { _, err := s.Enqueue(ctx, "mail", small("c")); return mustBe(err, ErrStaleLock) }},
		{"recover", func() error { _, err := s.Recover(ctx); return err }},
		{"close", func() error { return s.Close() }},
		{"reopen", func() error { s, err = OpenOrCreate(ctx, dir, nil); return err }},
		{"continue", func() error { _, err := s.Enqueue(ctx, "mail", small("c")); return err }},
		{"read", func() error {
			reader, err := OpenReadOnly(ctx, dir, nil)
			if err != nil {
				return err
			}
			_, err = reader.Status(ctx, queue.StatusOptions{})
			return errors.Join(err, reader.Close())
		}},
		{"verify from outside", func() error { _, err := VerifyDir(ctx, dir, nil, VerifyOptions{}); return err }},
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
func leaseSteps(ctx context.Context, s *Store, dir string) []apiStep {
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
			ms := smalls(6)
			for i := range ms {
				ms[i].Key = []string{"", "k", "l"}[i%3]
			}
			return second(s.EnqueueBatch(ctx, "lease", ms))
		}},
		{"scheduled", func() error {
			return second(s.Enqueue(ctx, "lease", queue.Message{ID: "later", Payload: []byte(`1`), NotBefore: time.Now().Add(time.Hour)}))
		}},
		{"fair claim with a holder", take(4, queue.ClaimOptions{Fair: true, Lease: time.Hour})},
		{"extend", func() error { _, err := s.Extend(ctx, held[0].Receipt, 2*time.Hour); return err }},
		{"retry", func() error {
			return second(s.Retry(ctx, held[0].Receipt, queue.RetryOptions{Delay: time.Hour, Cause: "c"}))
		}},
		{"retry at the cap", func() error {
			return second(s.Retry(ctx, held[1].Receipt, queue.RetryOptions{MaxFailures: 1}))
		}},
		{"snooze", func() error { return s.Release(ctx, held[2].Receipt, queue.ReleaseOptions{Delay: time.Hour}) }},
		{"reap one", func() error { return reap(1, queue.ByOperator, queue.ReapOptions{Receipt: &held[3].Receipt}) }},
		{"extend what was reaped", func() error { _, err := s.Extend(ctx, held[3].Receipt, time.Hour); return err }},
		{"reap skips live holders", func() error { return reap(0, "", queue.ReapOptions{}) }},
		{"reprocess", func() error { return s.Reprocess(ctx, held[1].Receipt.ID, queue.ReprocessOptions{}) }},
		{"holder", func() error {
			file, err := s.Holder(ctx)
			if err != nil {
				return err
			}
			return file.Close()
		}},
		{"reap a dead holder", func() error {
			claims := leaveDeadHolder(ctx, dir, "lease")
			return errors.Join(claims, reap(1, queue.ByWorkerDeath, queue.ReapOptions{}))
		}},
		{"failed namespace", func() error { return s.SetFailedNamespace(ctx, "lease", "aside") }},
		{"update", func() error {
			out, err := s.Update(ctx,
				queue.RetryChange{Receipt: held[3].Receipt, Options: queue.RetryOptions{MaxFailures: 1}},
				queue.EnqueueChange{Queue: "next", Message: small("follow-up")},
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
		{"pause", func() error { return s.Pause(ctx, "lease") }},
		{"claim of a paused queue", take(0, queue.ClaimOptions{})},
		{"resume", func() error { return s.Resume(ctx, "lease") }},
		{"purge from a namespace", func() error {
			page, err := s.ListFailed(ctx, queue.FailedFilter{Namespace: "aside"}, queue.ListOptions{})
			if err == nil {
				err = mustCount(len(page.Entries), 1)
			}
			if err != nil {
				return err
			}
			return s.Purge(ctx, page.Entries[0].FailedName, queue.PurgeOptions{Namespace: "aside"})
		}},
		{"wait for a message", func() error {
			wait := func(waiter *Store) error { return waiter.WaitDue(ctx, "awaited") }
			return whileParked(ctx, dir, wait, func() error { _, err := s.Enqueue(ctx, "awaited", small("a")); return err })
		}},
		{"wait for the end", func() error {
			wait := func(waiter *Store) error {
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
	var o *Options
	set := ownHolders(&o)
	defer set.CloseAll()
	other, err := Open(ctx, dir, o)
	if err != nil {
		return err
	}
	_, err = other.Claim(ctx, name, queue.ClaimOptions{Lease: queue.NoDeadline})
	return errors.Join(err, other.Close())
}

// whileParked calls change once wait has blocked on another handle. Polling is
// off, so only a filesystem event can wake it.
func whileParked(ctx context.Context, dir string, wait func(waiter *Store) error, change func() error) error {
	waiter, err := Open(ctx, dir, &Options{pollOff: true})
	if err != nil {
		return err
	}
	defer waiter.Close()
	done := make(chan error)
	go func() { done <- wait(waiter) }()
	until(func() bool { return waiter.wake.Checks.Load() > 0 })
	return errors.Join(change(), <-done)
}

func mustBe(err, want error) error {
	if errors.Is(err, want) {
		return nil
	}
	return fmt.Errorf("got %v, want %v", err, want)
}
