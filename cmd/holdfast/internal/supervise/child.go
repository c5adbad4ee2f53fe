//go:build unix

package supervise

import (
	"bufio"
	"fmt"
	"os"
	"syscall"
)

// A Child is a child process. It uses raw system calls because os/exec uses
// pidfds, which Android forbids.
type Child struct {
	PID   int
	ended bool
	Done  chan struct{} // closed when all output has been read
}

// StartChild runs this program with args and calls visit for each line of its
// stdout and stderr.
func StartChild(args []string, visit func(line string)) (*Child, error) {
	path, argv, err := Self(append([]string{"holdfast"}, args...)...)
	if err != nil {
		return nil, err
	}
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
	pid, err := syscall.ForkExec(path, argv, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{null.Fd(), w.Fd(), w.Fd()},
	})
	if err != nil {
		r.Close()
		return nil, fmt.Errorf("start %s: %w", path, err)
	}
	p := &Child{PID: pid, Done: make(chan struct{})}
	go func() {
		defer close(p.Done)
		defer r.Close()
		for lines := bufio.NewScanner(r); lines.Scan(); {
			visit(lines.Text())
		}
	}()
	return p, nil
}

// Stop suspends the process and waits until it has stopped. It returns false if
// the process has exited.
func (p *Child) Stop() (bool, error) {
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

// Resume continues a stopped process.
func (p *Child) Resume() error { return syscall.Kill(p.PID, syscall.SIGCONT) }

// Kill sends SIGKILL and waits until all output has been read. It is
// idempotent.
func (p *Child) Kill() error {
	if p.ended {
		<-p.Done
		return nil
	}
	_, err := p.KillAndWait()
	return err
}

// KillAndWait kills a process that has not been waited for. It returns the exit
// code if the process had already exited, and -1 otherwise.
func (p *Child) KillAndWait() (int, error) {
	if err := syscall.Kill(p.PID, syscall.SIGKILL); err != nil {
		return -1, err
	}
	return p.Wait()
}

// Wait waits for the process and returns its exit code, or -1 after a signal.
func (p *Child) Wait() (int, error) {
	status, err := p.await(0)
	if err != nil {
		return -1, err
	}
	p.ended = true
	<-p.Done
	return status.ExitStatus(), nil
}

func (p *Child) await(options int) (syscall.WaitStatus, error) {
	var status syscall.WaitStatus
	for {
		_, err := syscall.Wait4(p.PID, &status, options, nil)
		if err != syscall.EINTR {
			return status, err
		}
	}
}
