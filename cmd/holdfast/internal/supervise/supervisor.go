//go:build unix

package supervise

import (
	"encoding/gob"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/android"
)

const (
	// A supervisor's arguments are these two, then the descriptor numbers of the
	// control pipe, the report pipe and Command.Hold. The name is only for ps:
	// the system linker does not pass it on.
	supervisorName = "holdfast-supervisor"
	protocol       = "--supervisor-protocol-2"

	pollInterval = 100 * time.Millisecond
	minHoldFD    = 100 // above the descriptors that scripts redirect
)

func init() {
	args := android.Self.Args
	if len(args) < 4 || args[1] != protocol {
		return
	}
	var fds []uintptr
	for _, arg := range args[2:] {
		fd, _ := strconv.Atoi(arg) // formatted by the parent
		syscall.CloseOnExec(fd)
		fds = append(fds, uintptr(fd))
	}
	if len(fds) > 2 {
		// The command inherits a copy in case the supervisor is killed.
		unix.FcntlInt(fds[2], unix.F_DUPFD, minHoldFD)
	}
	s := &supervisor{
		control: gob.NewDecoder(os.NewFile(fds[0], "control")),
		reports: gob.NewEncoder(os.NewFile(fds[1], "reports")),
		stop:    make(chan struct{}),
		kill:    make(chan struct{}),
		signals: make(chan os.Signal, 1),
		exits:   make(chan os.Signal, 1),
	}
	if err := s.run(); err != nil {
		s.reports.Encode(report{StartError: err.Error()})
	} else {
		s.reports.Encode(report{Result: s.result})
	}
	syscall.Exit(0) // os.Exit sleeps for a second under the race detector
}

// A supervisor is the state of the process between the caller and the command.
type supervisor struct {
	spec
	control    *gob.Decoder
	reports    *gob.Encoder
	stop, kill chan struct{}  // closed on request
	signals    chan os.Signal // termination signals sent to the supervisor
	exits      chan os.Signal // SIGCHLD

	tree      tree
	subreaper bool
	pid       int // of the command; 0 once it has exited
	result    Result
}

func (s *supervisor) run() error {
	// Handling a signal also resets it to its default in the command, even if
	// the caller was started with it ignored.
	signal.Notify(s.signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	signal.Notify(s.exits, syscall.SIGCHLD)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU)
	s.tree = tree{os.Getpid(), listProcs}
	s.subreaper = becomeSubreaper()

	if err := s.control.Decode(&s.spec); err != nil {
		return err
	}
	go s.readRequests()
	for _, v := range s.Env {
		name, value, _ := strings.Cut(v, "=")
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	stdout, err := startRelay(os.Stdout)
	if err != nil {
		return err
	}
	stderr, err := startRelay(os.Stderr)
	if err != nil {
		return err
	}
	s.reports.Encode(report{Starting: true})
	s.pid, err = forkExec(s.Path, s.Args, &syscall.ProcAttr{
		Env: os.Environ(), Files: []uintptr{0, stdout.w.Fd(), stderr.w.Fd()},
		Sys: &syscall.SysProcAttr{Setpgid: true}, // keeps `kill 0` away from us
	})
	if err != nil {
		return err
	}

	if !s.await(stdout.failed) {
		// A command that had already failed keeps its own status.
		s.result.Interrupted = s.result.Interrupted || s.result.Status == 0
		s.result.TimedOut = s.result.TimedOut && s.result.Interrupted
		s.terminate()
	}
	s.flush(stdout, stderr)

	// A service manager may signal every process at once, and the command may
	// exit 0 before we see our signal. Stop waits for signals in delivery.
	signal.Stop(s.signals)
	if len(s.signals) > 0 {
		s.result.Interrupted = true
	}
	return nil
}

func (s *supervisor) readRequests() {
	stop := sync.OnceFunc(func() { close(s.stop) })
	kill := sync.OnceFunc(func() { close(s.kill); stop() })
	var sig syscall.Signal
	for s.control.Decode(&sig) == nil {
		if sig == syscall.SIGKILL {
			kill()
		}
		stop()
	}
	time.AfterFunc(s.Limits.OrphanStop, stop)
	time.AfterFunc(s.Limits.OrphanKill, kill)
}

// alive reaps children and reports whether any process of the tree remains.
func (s *supervisor) alive() bool {
	children := reap(func(pid int, status syscall.WaitStatus) {
		if pid == s.pid {
			s.pid = 0
			s.result.Status = status
		}
	})
	return children || !s.subreaper && s.tree.signal()
}

// poll returns a timer if the end of the tree will not raise SIGCHLD.
func (s *supervisor) poll() <-chan time.Time {
	if s.subreaper || s.pid != 0 {
		return nil
	}
	return time.After(pollInterval)
}

// await returns true when the tree has ended by itself, and false when it has
// to be stopped.
func (s *supervisor) await(stdoutFailed <-chan struct{}) (ended bool) {
	if !s.Limits.NeedStdout {
		stdoutFailed = nil
	}
	var timeout, linger <-chan time.Time
	if s.Limits.Timeout > 0 {
		timeout = time.After(s.Limits.Timeout)
	}
	for s.alive() {
		if s.pid == 0 && linger == nil {
			linger = time.After(s.Limits.Grace / 10)
		}
		select {
		case <-s.exits:
		case <-s.poll():
		case <-linger:
			if s.result.Status != 0 {
				return false
			}
			s.reports.Encode(report{Lingering: true})
		case <-timeout:
			s.result.TimedOut = s.alive()
			return !s.result.TimedOut
		case <-stdoutFailed:
			return !s.alive()
		case <-s.stop:
			return !s.alive()
		case <-s.signals:
			s.result.Interrupted = true
			return false
		}
	}
	return true
}

// terminate stops the tree and waits for its end. SIGTERM is sent only once, so
// that the commands in a trap can run. SIGKILL is repeated, to reach processes
// that changed group after the tree was listed.
func (s *supervisor) terminate() {
	s.signal(syscall.SIGTERM, syscall.SIGCONT)
	deadline := time.After(s.Limits.Grace)
	kill := s.kill
	for s.alive() {
		select {
		case <-s.exits:
		case <-s.poll():
		case <-kill:
			deadline = time.After(0)
			kill = nil
		case <-deadline:
			s.signal(syscall.SIGKILL)
			deadline = time.After(pollInterval)
		}
	}
}

func (s *supervisor) signal(sigs ...syscall.Signal) {
	if !s.tree.signal(sigs...) && s.alive() {
		// With hidepid, as on Android, /proc omits programs like ssh-agent.
		tree{s.tree.root, probeProcs}.signal(sigs...)
	}
}

// flush waits for the remaining output, however slow its reader, until Kill.
func (s *supervisor) flush(stdout, stderr *relay) {
	flushed := make(chan struct{})
	go func() {
		stdout.finish()
		stderr.finish()
		if n := len(stderr.tail); n > 0 && stderr.tail[n-1] != '\n' {
			os.Stderr.WriteString("\n") // the caller's log starts on a new line
		}
		close(flushed)
	}()
	select {
	case <-flushed:
	case <-s.kill:
		select {
		case <-flushed:
		case <-time.After(time.Second):
			s.result.Interrupted = true
			return
		}
	}
	s.result.StderrTail = string(stderr.tail)
	if stdout.err != nil {
		s.result.StdoutError = stdout.err.Error()
	}
}
