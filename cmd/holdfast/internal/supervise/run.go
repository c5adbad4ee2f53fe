//go:build unix

package supervise

import (
	"context"
	"os"
	"syscall"
)

// Run runs a program in the caller's process group, with the caller's stdin
// and stderr, and sends it SIGTERM when ctx ends. An error means that
// the program was not started or its status is unknown.
func Run(ctx context.Context, path string, args, env []string, stdout *os.File) (syscall.WaitStatus, error) {
	pid, err := forkExec(path, args, &syscall.ProcAttr{
		Env:   env,
		Files: []uintptr{os.Stdin.Fd(), stdout.Fd(), os.Stderr.Fd()},
	})
	if err != nil {
		return 0, err
	}
	defer context.AfterFunc(ctx, func() { _ = syscall.Kill(pid, syscall.SIGTERM) })() // it may have exited
	var status syscall.WaitStatus
	for {
		if _, err := syscall.Wait4(pid, &status, 0, nil); err != syscall.EINTR {
			return status, err
		}
	}
}
