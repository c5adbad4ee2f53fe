//go:build unix

package child

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"syscall"
	"time"
)

// A Process is a child of the demo. It is started, stopped and killed with the
// plain system calls: they also work where an Android app may not use pidfds.
type Process struct {
	PID   int
	ended bool
	Done  chan struct{} // closed when everything that it wrote was seen
}

// Start starts an absolute path with its two output streams on one pipe,
// and calls see for every line.
func Start(path string, args []string, visit func(line string)) (*Process, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	null, err := os.Open(os.DevNull)
	if err != nil {
		r.Close()
		return nil, err
	}
	defer null.Close()
	pid, err := syscall.ForkExec(path, append([]string{path}, args...), &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{null.Fd(), w.Fd(), w.Fd()},
	})
	if err != nil {
		r.Close()
		return nil, fmt.Errorf("start %s: %w", path, err)
	}
	p := &Process{PID: pid, Done: make(chan struct{})}
	go func() {
		defer close(p.Done)
		defer r.Close()
		for lines := bufio.NewScanner(r); lines.Scan(); {
			visit(lines.Text())
		}
	}()
	return p, nil
}

// Stop halts the process and returns when it stands still; false: it has ended.
func (p *Process) Stop() (bool, error) {
	if p.ended {
		return false, nil
	}
	if err := syscall.Kill(p.PID, syscall.SIGSTOP); err != nil {
		return false, err
	}
	status, err := p.await(syscall.WUNTRACED)
	if err != nil {
		return false, err
	}
	p.ended = !status.Stopped()
	return status.Stopped(), nil
}

func (p *Process) Resume() error { return syscall.Kill(p.PID, syscall.SIGCONT) }

// Kill ends the process with SIGKILL, which it can neither catch nor delay, and
// waits until all that it wrote was seen. It may be called again.
func (p *Process) Kill() error {
	if p.ended {
		<-p.Done
		return nil
	}
	_, err := p.KillAndWait()
	return err
}

// KillAndWait is kill, of a process that was not waited for yet. It gives the exit code, if the
// process had ended by itself before, and else -1.
func (p *Process) KillAndWait() (int, error) {
	if err := syscall.Kill(p.PID, syscall.SIGKILL); err != nil {
		return -1, err
	}
	return p.Wait()
}

// Wait waits for the end and gives the exit code, -1 after a signal.
func (p *Process) Wait() (int, error) {
	status, err := p.await(0)
	if err != nil {
		return -1, err
	}
	p.ended = true
	<-p.Done
	return status.ExitStatus(), nil
}

func (p *Process) await(options int) (syscall.WaitStatus, error) {
	var status syscall.WaitStatus
	for {
		_, err := syscall.Wait4(p.PID, &status, options, nil)
		if err != syscall.EINTR {
			return status, err
		}
	}
}

func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
