//go:build unix

package kill

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/conformance"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/worker"
)

func init() {
	roles["killable worker"] = killableWorker
	roles["killable claims"] = claimWithoutHolder
	roles["crashing worker"] = crashingWorker
}

// longLease outlasts the test, so that only proof of death ends a lease early.
const longLease = time.Hour

// killableWorker runs four handlers until SIGTERM. Arguments: directory, clock
// file, and "hold" to block in each handler or "work" to ack.
func killableWorker(args []string) error {
	s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{Clock: steppedClock{file: args[1]}}))
	if err != nil {
		return err
	}
	defer s.Close()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return worker.Run(ctx, queue.New[string](s, "mail"), func(_ context.Context, m *worker.Job[string]) error {
		if args[2] == "hold" {
			fmt.Println("held", m.Receipt.ID)
			select {}
		}
		return nil
	}, worker.Options{
		Concurrency: 4, Lease: longLease, ReapEvery: 10 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
		Observe: func(e worker.Event) {
			if e.Kind == worker.EventCompleted {
				fmt.Println("acked", e.ID)
			}
		},
	})
}

// claimWithoutHolder claims four messages without a holder and waits to be
// killed.
func claimWithoutHolder(args []string) error {
	s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{Clock: steppedClock{file: args[1]}}))
	if err != nil {
		return err
	}
	c, err := s.Claim(context.Background(), "mail", queue.ClaimOptions{Max: 4, Lease: longLease, WithoutHolder: true})
	if err != nil {
		return err
	}
	for _, d := range c.Deliveries {
		fmt.Println("held", d.Receipt.ID)
	}
	select {}
}

// A restarted worker gets the killed worker's four messages: at once if they had
// a holder, and otherwise at their deadline.
func TestWorkerKilledAndRestarted(t *testing.T) {
	for _, role := range []string{"killable worker", "killable claims"} {
		t.Run(strings.TrimPrefix(role, "killable "), func(t *testing.T) {
			t.Parallel()
			clock := steppedClock{file: filepath.Join(t.TempDir(), "clock")}
			clock.step(t, 0, 0)
			s, dir := storetest.New(t, storetest.WithSeams(holdfast.Options{OnDeadOwner: holdfast.AutoRecover}, seam.Options{Clock: clock}))
			mustEnqueue(t, s, "mail", smallStrings(0, 100)...)

			first := testrun.StartRole(t, role, dir, clock.file, "hold")
			var held []string
			for range 4 {
				held = append(held, strings.TrimPrefix(first.Line(t), "held "))
			}
			first.Kill(t)
			if q := storetest.GaugesOf(t, s); q.Processing != 4 || q.Pending != 96 {
				t.Fatalf("after the death: %+v", q)
			}

			second := testrun.StartRole(t, "killable worker", dir, clock.file, "work")
			acked := map[string]int{}
			read := func(n int) {
				for range n {
					acked[strings.TrimPrefix(second.Line(t), "acked ")]++
				}
			}
			if role == "killable claims" {
				read(96)
				if slices.ContainsFunc(held, func(id string) bool { return acked[id] > 0 }) {
					t.Error("an unexpired lease was reaped without proof of death")
				}
				clock.step(t, longLease, longLease)
				read(4)
			} else {
				read(100)
			}
			mustDo(t, second.Cmd.Process.Signal(syscall.SIGTERM))
			if more, err := second.Rest(); err != nil || len(more) > 0 {
				t.Errorf("the second process: %q %v", more, err)
			}
			if len(acked) != 100 {
				t.Errorf("%d messages were acked, want 100", len(acked))
			}
			if c := storetest.GaugesOf(t, s).Counters; c.Claimed != 104 || c.Completed != 100 || c.Reaped != 4 || c.Failed != 0 {
				t.Errorf("counters: %+v", c)
			}
		})
	}
}

// crashingWorker exits in the handler of one message. Argument: directory.
func crashingWorker(args []string) error {
	s, err := holdfast.Open(context.Background(), args[0], &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	if err != nil {
		return err
	}
	defer s.Close()
	return conformance.RunCrashingWorker(context.Background(), s, func() { os.Exit(0) })
}

func TestOnlyTheMessageThatExitsFails(t *testing.T) {
	t.Parallel()
	s, dir := storetest.New(t, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	conformance.CheckWorkerCrashes(t, s, func() {
		_, err := testrun.StartRole(t, "crashing worker", dir).Rest()
		mustDo(t, err)
	})
}

func smallStrings(from, to int) (ms []queue.Message) {
	for i := from; i < to; i++ {
		ms = append(ms, queue.Message{ID: fmt.Sprintf("m%05d", i), Payload: []byte(`"x"`)})
	}
	return ms
}
