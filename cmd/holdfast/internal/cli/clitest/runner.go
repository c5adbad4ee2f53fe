//go:build unix

package clitest

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// AsCommand is the environment variable that makes a test binary run the
// command instead of its tests.
const AsCommand = "HOLDFAST_TEST_AS_COMMAND"

// Mute is a value of AsCommand: exit with 1 and print nothing.
const Mute = "mute"

// confine installs a seccomp filter if one is requested and supported.
var confine = func(how string) error { return nil }

// A Runner runs the command in the test process.
type Runner struct {
	T      *testing.T
	Dir    string
	Env    map[string]string
	Engine *session.Engine // nil: the real one
	TTY    bool

	// RealTimers keeps the command's short timeouts. By default they are
	// lengthened so that a slow machine cannot hit them.
	RealTimers bool
}

// Result holds the exit code and output of a command.
type Result struct {
	Code     int
	Out, Err string
}

func (s *Runner) Run(args ...string) Result { s.T.Helper(); return s.Feed("", args...) }

// Feed runs the command with stdin.
func (s *Runner) Feed(stdin string, args ...string) Result {
	s.T.Helper()
	return s.FeedFrom(context.Background(), strings.NewReader(stdin), args...)
}

// FeedFrom is like Feed with a context and a reader.
func (s *Runner) FeedFrom(ctx context.Context, stdin io.Reader, args ...string) Result {
	s.T.Helper()
	var out, errs bytes.Buffer
	sess := session.New(stdin, &out, &errs)
	sess.Env = func(name string) string { return s.Env[name] }
	sess.IsTerminal = func(any) bool { return s.TTY }
	if !s.RealTimers {
		sess.ReadLockTimeout, sess.ConfirmTimeout, sess.CompletionTimeout = time.Minute, time.Minute, time.Minute
		sess.LockNoticeDelay = time.Minute
		sess.After = func(time.Duration) <-chan time.Time { return time.After(time.Minute) }
	}
	if s.Engine != nil {
		sess.Engine = *s.Engine
	}
	if s.Dir != "" {
		args = append([]string{"--dir", s.Dir}, args...)
	}
	code := Run(ctx, sess, args)
	return Result{code, out.String(), errs.String()}
}

// Must runs the command and returns its stdout. It fails the test unless the
// exit code is 0 and stderr is empty.
func (s *Runner) Must(args ...string) string {
	s.T.Helper()
	return s.MustFeed("", args...)
}

// MustFeed is like Must with input.
func (s *Runner) MustFeed(stdin string, args ...string) string {
	s.T.Helper()
	got := s.Feed(stdin, args...)
	if got.Code != 0 || got.Err != "" {
		s.T.Fatalf("holdfast %q: exit %d, stderr %q", args, got.Code, got.Err)
	}
	return got.Out
}

// Refused runs the command with --json and checks its exit code and error code.
func (s *Runner) Refused(exit int, code string, args ...string) Result {
	s.T.Helper()
	got := s.Run(append([]string{"--json"}, args...)...)
	var l session.ErrorLine
	first, _, _ := strings.Cut(got.Err, "\n")
	if err := json.Unmarshal([]byte(first), &l); err != nil {
		s.T.Fatalf("holdfast %q: stderr %q: %v", args, got.Err, err)
	}
	if got.Code != exit || l.Code != code {
		s.T.Fatalf("holdfast %q: exit %d, code %q (%s); want %d, %q", args, got.Code, l.Code, l.Error, exit, code)
	}
	return got
}

// NewStore creates a store that is verified when the test ends.
func NewStore(t *testing.T) *Runner {
	t.Helper()
	s := &Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
	s.Must("init")
	t.Cleanup(func() {
		if !t.Failed() {
			s.Must("verify")
		}
	})
	return s
}

// Decode reads one JSON line.
func Decode[T any](t testing.TB, text string) T {
	t.Helper()
	var v T
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return v
}

// Lines splits output into lines.
func Lines(s string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(strings.TrimSuffix(s, "\n"), "\n")
}

// Command prepares the command as a subprocess.
func Command(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], append([]string{"--dir", dir}, args...)...)
	cmd.Env = append(os.Environ(), AsCommand+"=1")
	return cmd
}
