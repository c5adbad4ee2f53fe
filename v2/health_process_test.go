//go:build unix

package holdfast_test

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() { roles["stop in a commit"] = stopInCommit }

// stopInCommit prints a line before its commit point, and gets no further.
func stopInCommit(args []string) error {
	fs := faultfs.Wrap(fsguard.OS(), storetest.Watch(func(op fsguard.Op, path string) {
		if storetest.IsCommitPoint(op, path) {
			fmt.Println("stopping")
			for {
				_ = syscall.Kill(syscall.Getpid(), syscall.SIGSTOP) // cannot fail
			}
		}
	}))
	s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{FS: fs}))
	if err != nil {
		return err
	}
	return s.Pause(context.Background(), "mail", queue.PauseOptions{})
}

func TestHealthOfStoppedProcess(t *testing.T) {
	t.Parallel()
	clock := &wakeClock{}
	clock.set.Store(int64(core.SlowCommit))
	s, dir := storetest.New(t, storetest.Options(seam.Options{Clock: clock}))
	writer := testrun.StartRole(t, "stop in a commit", dir)
	writer.Line(t)
	before := storetest.TreeOf(t, dir)
	wantOnly := func(code queue.FindingCode) {
		t.Helper()
		h, err := s.Health(t.Context(), queue.HealthOptions{})
		if err != nil || len(h.Findings) != 1 || h.Findings[0].Code != code {
			t.Fatalf("got %+v, %v; want %s", h, err, code)
		}
		wantMentions(t, h.Findings[0].Detail, fmt.Sprint("pid ", writer.Cmd.Process.Pid))
		storetest.Unchanged(t, dir, before)
	}
	wantOnly(queue.FindingStuckLock)
	writer.Kill(t)
	wantOnly(queue.FindingNeedsRecovery)
	mustDo(t, second(s.Recover(t.Context())))
	mustEnqueue(t, s, "mail", small("after"))
}
