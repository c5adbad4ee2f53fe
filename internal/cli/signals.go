//go:build unix

package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"example.com/holdfast/internal/supervise"
)

// untilSignal gives a context that SIGINT, SIGTERM or SIGHUP ends. A second one ends the
// process at once, with 128 and the signal's number as a shell says it. That is done here
// and not left to the system: a script starts what it sends to the background with SIGINT
// ignored, and the system's way would be to ignore it again. SIGHUP, which a terminal
// sends when it goes away, stays ignored where nohup made it so.
//
// A reader of stdout or stderr that has gone must not end the process inside a commit: with
// SIGPIPE taken here, the write fails instead. Programs that are started get it as ever.
func untilSignal() (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	told := make(chan os.Signal, 2)
	signal.Notify(told, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(told, syscall.SIGHUP)
	}
	pipes := make(chan os.Signal, 1) // nobody reads it: the write's own error says enough
	signal.Notify(pipes, syscall.SIGPIPE)
	go func() {
		<-told
		cancel()
		// One event can send two signals: timeout(1) signals its child and then
		// its group, and both the shell and the kernel report a hangup.
		first := time.Now()
		for again := range told {
			if time.Since(first) > 50*time.Millisecond {
				supervise.KillAll()
				os.Exit(128 + int(again.(syscall.Signal)))
			}
		}
	}()
	return ctx, func() {
		signal.Stop(told)
		cancel()
	}
}
