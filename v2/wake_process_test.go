//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() {
	roles["park"] = parkRole
}

// needEvents skips the test on systems without reliable filesystem events.
func needEvents(t *testing.T) {
	t.Helper()
	if runtime.GOOS != "linux" && runtime.GOOS != "android" {
		testrun.Skip(t, "file events are unreliable on this system")
	}
}

// byEvent opens a store with polling disabled.
func byEvent(t *testing.T, dir string, open func(context.Context, string, *holdfast.Options) (*holdfast.Store, error)) *holdfast.Store {
	t.Helper()
	needEvents(t)
	o := storetest.Options(seam.Options{PollOff: true})
	holders := storetest.OwnHolders(&o)
	s, err := open(t.Context(), dir, o)
	mustDo(t, err)
	t.Cleanup(func() {
		s.Close()
		holders.CloseAll()
	})
	return s
}

// awaitReads blocks until the waiters of s have made n reads.
func awaitReads(s *holdfast.Store, n int64) {
	storetest.Until(func() bool { return storetest.Inside(s).Wake.Checks.Load() >= n })
}

// A filesystem event wakes another handle, including a read-only one.
func TestHandlesWakeByEvent(t *testing.T) {
	for name, open := range map[string]func(context.Context, string, *holdfast.Options) (*holdfast.Store, error){"Open": holdfast.Open, "OpenReadOnly": holdfast.OpenReadOnly} {
		t.Run(name, func(t *testing.T) {
			one, dir := storetest.New(t, nil)
			mustEnqueue(t, one, "busy", small("b"))
			two := byEvent(t, dir, open)
			due := wakeGo(func() error { return two.WaitDue(t.Context(), "mail") })
			idle := wakeGo(func() error {
				return second(two.Wait(t.Context(), queue.WaitOptions{Queues: []string{"busy"}}))
			})
			awaitReads(two, 2)
			mustEnqueue(t, one, "mail", small("a"))
			mustDo(t, <-due)
			mustDo(t, one.Ack(t.Context(), mustClaim(t, one, "busy", queue.ClaimOptions{})[0].Receipt), <-idle)
		})
	}
}

// A filesystem event wakes a waiter in another process.
func TestProcessesWakeByEvent(t *testing.T) {
	s, dir := storetest.New(t, nil)
	byEvent(t, dir, holdfast.Open)
	p := testrun.StartRole(t, "park", dir)
	for _, id := range []string{"a", "b", "c"} {
		if got := p.Line(t); got != "parked" {
			t.Fatalf("got %q", got)
		}
		mustEnqueue(t, s, "mail", small(id))
		if got := p.Line(t); got != "claimed "+id {
			t.Fatalf("got %q, want %s", got, id)
		}
	}
	mustDo(t, p.In.Close())
	if lines, err := p.Rest(); err != nil {
		t.Fatal(err, lines)
	}
}

// parkRole waits for, claims and acks three messages without polling.
func parkRole(args []string) error {
	ctx := context.Background()
	s, err := holdfast.Open(ctx, args[0], storetest.Options(seam.Options{PollOff: true}))
	if err != nil {
		return err
	}
	for range 3 {
		before := storetest.Inside(s).Wake.Checks.Load()
		wait := wakeGo(func() error { return s.WaitDue(ctx, "mail") })
		awaitReads(s, before+1)
		fmt.Println("parked")
		if err := <-wait; err != nil {
			return err
		}
		c, err := s.Claim(ctx, "mail", queue.ClaimOptions{})
		if err != nil || len(c.Deliveries) != 1 {
			return fmt.Errorf("woken, and found %d messages: %w", len(c.Deliveries), err)
		}
		if err := s.Ack(ctx, c.Deliveries[0].Receipt); err != nil {
			return err
		}
		fmt.Println("claimed", c.Deliveries[0].Receipt.ID)
	}
	return s.Close()
}

// Reads and failed commits of other handles wake no waiter.
func TestNoiseDoesNotWake(t *testing.T) {
	s, dir := storetest.New(t, nil)
	two := byEvent(t, dir, holdfast.Open)
	noisy, err := holdfast.Open(t.Context(), dir, storetest.Options(seam.Options{FS: faultfs.Wrap(fsguard.OS(), faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		return storetest.IsCommitPoint(op, path)
	}, syscall.EIO, 0))}))
	mustDo(t, err)
	defer noisy.Close()
	wait := wakeGo(func() error { return two.WaitDue(t.Context(), "mail") })
	awaitReads(two, 1)
	for range 20 {
		_, err := noisy.Enqueue(t.Context(), "mail", small("a"))
		storetest.WantError(t, "a commit that fails", err, syscall.EIO, "")
		mustDo(t, second(s.Status(t.Context(), queue.StatusOptions{})))
	}
	mustEnqueue(t, s, "mail", small("b"))
	mustDo(t, <-wait)
	if got := storetest.Inside(two).Wake.Checks.Load(); got != 2 {
		t.Errorf("%d reads, want 2", got)
	}
	if got := storetest.Inside(two).Session.Stats.Commits.Load() + storetest.Inside(noisy).Session.Stats.Commits.Load(); got != 0 {
		t.Errorf("%d commits", got)
	}
}

// Waits race with commits. Polling is off, so a missed event hangs the test.
func TestNoWakeIsMissed(t *testing.T) {
	const producers, each = 3, 40
	s, dir := storetest.New(t, nil)
	var consumers sync.WaitGroup
	var got sync.Map
	left := make(chan struct{}, producers*each)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 2 {
		c := byEvent(t, dir, holdfast.Open)
		consumers.Go(func() {
			for {
				err := c.WaitDue(ctx, "mail")
				if errors.Is(err, context.Canceled) {
					return
				}
				found, err2 := c.Claim(t.Context(), "mail", queue.ClaimOptions{})
				if err != nil || err2 != nil {
					t.Error(err, err2)
					return
				}
				for _, d := range found.Deliveries {
					if _, twice := got.LoadOrStore(d.Receipt.ID, true); twice {
						t.Errorf("%s was delivered twice", d.Receipt.ID)
					}
					left <- struct{}{}
				}
			}
		})
	}
	for p := range producers {
		go func() {
			for i := range each {
				if _, err := s.Enqueue(t.Context(), "mail", small(fmt.Sprintf("%d-%d", p, i))); err != nil {
					t.Error(err)
				}
			}
		}()
	}
	for range producers * each {
		<-left
	}
	cancel()
	consumers.Wait()
}

// Moving the store wakes its waiters with ErrReplaced.
func TestWaitOnMovedStore(t *testing.T) {
	s, dir := storetest.New(t, nil)
	two := byEvent(t, dir, holdfast.Open)
	wait := wakeGo(func() error { return two.WaitDue(t.Context(), "mail") })
	awaitReads(two, 1)
	space := filepath.Join(dir, disk.NamespaceDir)
	mustDo(t, os.Rename(space, space+"-moved")) // the directory that is watched
	storetest.WantError(t, "a wait", <-wait, queue.ErrReplaced, "")
	mustDo(t, os.Rename(space+"-moved", space), s.Close())
}
