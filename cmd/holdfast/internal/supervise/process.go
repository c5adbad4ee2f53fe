//go:build unix

package supervise

import (
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A Command describes a process tree to run.
type Command struct {
	Path string
	Args []string // including the program's name
	Env  []string // NAME=value; added to the caller's environment
	Limits

	// Stdin is stored in full before the command starts. If it does not fit in
	// a pipe, it goes into an unlinked file in the first usable of TempDirs.
	Stdin    []byte
	TempDirs []string

	Stdout, Stderr *os.File

	// Hold stays open until the tree has ended. Nil: none.
	Hold *os.File

	// OnLinger is called by Wait, at most once, if the command has exited with
	// status 0 and its descendants keep running. It may be nil.
	OnLinger func()
}

// Limits says when the supervisor stops a tree.
type Limits struct {
	Timeout time.Duration // from the start to SIGTERM; zero: no limit

	// Grace is the time from SIGTERM to SIGKILL. Descendants of a command that
	// failed get a tenth of it before SIGTERM, so that a tee can finish.
	Grace time.Duration

	// OrphanStop and OrphanKill are the times from the caller's death to the
	// equivalents of [Process.Stop] and [Process.Kill].
	OrphanStop, OrphanKill time.Duration

	// NeedStdout stops the tree when its standard output cannot be written. The
	// tree itself never sees the error, so it might go on writing forever.
	NeedStdout bool
}

// A Result says how a tree ended.
type Result struct {
	Status syscall.WaitStatus // of the command itself

	// Interrupted is set if the tree was stopped before it had finished. Status
	// then says nothing about success: a script may exit 0 on SIGTERM.
	Interrupted bool
	TimedOut    bool // Limits.Timeout caused the interruption

	StderrTail  string // the last 4 KiB of standard error
	StdoutError string // why some standard output was dropped; empty: none was
}

// LoaderError returns the dynamic loader's message if the command failed because
// a shared library is missing, as after an incomplete upgrade. Otherwise it
// returns "".
func (r Result) LoaderError() string {
	tail := strings.TrimSpace(r.StderrTail)
	last := tail[strings.LastIndexByte(tail, '\n')+1:]
	glibc := r.Status.ExitStatus() == 127 && strings.Contains(last, ": error while loading shared libraries: ")
	bionic := r.Status != 0 && strings.HasPrefix(last, "CANNOT LINK EXECUTABLE ")
	if r.Interrupted || !glibc && !bionic {
		return ""
	}
	return last
}

// A spec is the first message to the supervisor.
type spec struct {
	Path      string
	Args, Env []string
	Limits    Limits
}

// A report is a message from the supervisor. It is the last one, unless Starting
// or Lingering is set.
type report struct {
	Starting   bool // the command is about to start
	Lingering  bool
	StartError string
	Result     Result
}

// A Process is a running tree. Its methods may be called concurrently.
type Process struct {
	pid              int // of the supervisor
	control, reports *os.File
	requests         *gob.Encoder // writes to control
	onLinger         func()
}

var running sync.Map // set of *Process, for KillAll

// Start starts a supervisor for c. On success the caller must call Wait once.
func Start(c Command) (*Process, error) {
	self, args, err := Self(supervisorName, protocol)
	if err != nil {
		return nil, err
	}
	stdin, err := openInput(c.Stdin, c.TempDirs)
	if err != nil {
		return nil, fmt.Errorf("store standard input: %w", err)
	}
	defer stdin.Close()
	controlR, controlW, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	reportR, reportW, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, controlR.Close(), controlW.Close())
	}

	files := []uintptr{stdin.Fd(), c.Stdout.Fd(), c.Stderr.Fd()}
	for _, f := range []*os.File{controlR, reportW, c.Hold} {
		if f == nil {
			continue
		}
		for inherited(len(files)) { // as in 3>file: the command gets it too
			files = append(files, uintptr(len(files)))
		}
		args = append(args, strconv.Itoa(len(files)))
		files = append(files, f.Fd())
	}
	pid, err := syscall.ForkExec(self, args, &syscall.ProcAttr{
		Env: os.Environ(), Files: files, Sys: &syscall.SysProcAttr{Setsid: true},
	})
	runtime.KeepAlive(c)
	controlR.Close()
	reportW.Close()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", self, err), controlW.Close(), reportR.Close())
	}
	p := &Process{pid, controlW, reportR, gob.NewEncoder(controlW), c.OnLinger}
	// A request fails only if the supervisor is gone, which Wait detects.
	p.requests.Encode(spec{c.Path, c.Args, c.Env, c.Limits})
	running.Store(p, nil)
	return p, nil
}

func inherited(fd int) bool {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC == 0
}

// Stop has the tree sent SIGTERM, and SIGKILL after the grace period. It does
// not wait, and has no effect on a tree that has ended.
func (p *Process) Stop() { p.requests.Encode(syscall.SIGTERM) }

// Kill is Stop without the grace period. It also abandons output that is still
// blocked a second later.
func (p *Process) Kill() { p.requests.Encode(syscall.SIGKILL) }

// KillAll calls Kill on every running tree. The caller may exit right after.
func KillAll() {
	for p := range running.Range {
		p.(*Process).Kill()
	}
}

// Wait returns when every process of the tree has ended and its output has been
// written. An error means that the command was not started.
func (p *Process) Wait() (Result, error) {
	defer running.Delete(p)
	defer p.control.Close()
	defer p.reports.Close()
	r, starting, err := p.lastReport()
	for {
		if _, err := syscall.Wait4(p.pid, nil, 0, nil); err != syscall.EINTR {
			break
		}
	}
	switch {
	case err != nil && !starting:
		return Result{}, errors.New("the supervisor process ended before it could start the command")
	case err != nil:
		// The session's ID cannot be reused while the session has members.
		for (tree{p.pid, listProcs}).signal(syscall.SIGKILL) {
			time.Sleep(pollInterval)
		}
		return Result{Status: syscall.WaitStatus(syscall.SIGKILL), Interrupted: true, StderrTail: "the supervisor process died"}, nil
	case r.StartError != "":
		return Result{}, errors.New(r.StartError)
	}
	return r.Result, nil
}

// lastReport also returns whether the supervisor got as far as the command.
func (p *Process) lastReport() (last report, starting bool, err error) {
	reports := gob.NewDecoder(p.reports)
	for {
		var r report
		if err := reports.Decode(&r); err != nil {
			return report{}, starting, err
		}
		switch {
		case r.Starting:
			starting = true
		case !r.Lingering:
			return r, starting, nil
		case p.onLinger != nil:
			p.onLinger()
		}
	}
}

// ReapOrphans starts reaping all children if this process is PID 1, which
// inherits the orphans of a container. It may reap a supervisor too, which is
// harmless: results arrive through a pipe.
func ReapOrphans() {
	if os.Getpid() != 1 {
		return
	}
	exits := make(chan os.Signal, 1)
	signal.Notify(exits, syscall.SIGCHLD)
	go func() {
		for {
			reap(func(int, syscall.WaitStatus) {})
			<-exits
		}
	}()
}

// reap collects the children that have exited and reports whether any remain.
func reap(exited func(pid int, status syscall.WaitStatus)) (more bool) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		switch {
		case err == syscall.EINTR:
		case err != nil || pid == 0:
			return err == nil
		default:
			exited(pid, status)
		}
	}
}
