//go:build unix

package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/supervise"
)

// untilSignal returns a context that is canceled by SIGINT, SIGTERM or SIGHUP.
// A second signal exits with 128 plus its number. Restoring the original
// handler would not do that, because scripts start background jobs with SIGINT
// ignored. SIGHUP stays ignored under nohup.
//
// SIGPIPE is caught so that a closed pipe fails the write instead of killing
// the process during a commit. Child processes get the default behavior.
func untilSignal() (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(signals, syscall.SIGHUP)
	}
	pipes := make(chan os.Signal, 1) // never read; the write returns EPIPE
	signal.Notify(pipes, syscall.SIGPIPE)
	go func() {
		<-signals
		cancel()
		// One event can send two signals: timeout(1) signals its child and then
		// its group, and both the shell and the kernel report a hangup.
		first := time.Now()
		for again := range signals {
			if time.Since(first) > 50*time.Millisecond {
				supervise.KillAll()
				os.Exit(128 + int(again.(syscall.Signal)))
			}
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		cancel()
	}
}
