//go:build unix

package holdfast_test

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() { roles["signalled waiter"] = signalledWaiter }

// signalledWaiter enqueues into store args[0]. It prints a line before it blocks
// on the lock, for each SIGUSR1, and at the end.
func signalledWaiter(args []string) error {
	var mu sync.Mutex
	report := func(what string) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Println(what)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	go func() {
		for range signals {
			report("signal")
		}
	}()
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{FS: w}))
	if err != nil {
		return err
	}
	var asked atomic.Int32
	w.Arm(storetest.Watch(func(op fsguard.Op, path string) {
		// The first attempt does not block.
		if op == fsguard.OpLock && path == storetest.LockPath && asked.Add(1) == 2 {
			report("waiting")
		}
	}))
	if _, err := s.Enqueue(context.Background(), "mail", small("late")); err != nil {
		return err
	}
	report("done")
	return nil
}

// Signals do not interrupt a wait for the lock. Package fsguard tests EINTR
// itself.
func TestLockWaitSurvivesSignals(t *testing.T) {
	t.Parallel()
	s, dir := storetest.New(t, nil)
	lock := storetest.OpenLock(t, dir)
	lock.Lock(t)
	p := testrun.StartRole(t, "signalled waiter", dir)
	if got := p.Line(t); got != "waiting" {
		t.Fatalf("got %q, want the child to wait", got)
	}
	for range 50 {
		for _, sig := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT, syscall.SIGUSR1} {
			mustDo(t, p.Cmd.Process.Signal(sig))
		}
		if got := p.Line(t); got != "signal" {
			t.Fatalf("%q while the lock is held", got)
		}
	}
	lock.Unlock(t)
	if lines, err := p.Rest(); err != nil || len(lines) != 1 || lines[0] != "done" {
		t.Fatalf("%q %v", lines, err)
	}
	if q := storetest.GaugesOf(t, s); q.Ready != 1 {
		t.Errorf("%+v", q)
	}
}
