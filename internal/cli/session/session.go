//go:build unix

package session

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"example.com/holdfast/internal/cli/display"
	holdfast "example.com/holdfast/v2"
)

// DefaultReadLockTimeout is how long a read waits for the lock before it
// returns the last committed state as unconfirmed.
const DefaultReadLockTimeout = 2 * time.Second

// A Session holds the streams, global flags and exit code of one invocation.
type Session struct {
	In           io.Reader
	Out          *bufio.Writer // buffered stdout; write errors are sticky
	Stderr       io.Writer
	Env          func(string) string
	IsTerminal   func(stream any) bool
	Stdout       io.Writer // the stream under Out
	Engine       Engine
	After        func(time.Duration) <-chan time.Time // replaced in tests
	Now          func() time.Time                     // replaced in tests
	TerminalSize func(stream any) (width, height int) // replaced in tests

	Dir             string // absolute path of the store
	DirFlag         string
	JSON            bool
	AllowUnsafeRoot bool
	Verbose         bool

	Command    string  // the command's path, for errors
	Started    bool    // cobra accepted the arguments
	ExitCode   int     // the worst so far
	Unreported Changes // changes whose lines were not yet written to stdout

	// Tests lengthen these timeouts.
	ReadLockTimeout, CompletionTimeout time.Duration
}

// New returns a session that uses the real environment, clock and engine.
func New(stdin io.Reader, stdout, stderr io.Writer) *Session {
	return &Session{
		In: stdin, Out: bufio.NewWriter(stdout), Stdout: stdout, Stderr: &LockedWriter{W: stderr},
		Env: os.Getenv, IsTerminal: display.IsTerminal, Engine: V2Engine(), After: time.After,
		Now: time.Now, TerminalSize: display.TerminalSize, ReadLockTimeout: DefaultReadLockTimeout, CompletionTimeout: completionTimeout,
	}
}

// ResolveDir sets Dir from --dir, HOLDFAST_DIR or the working directory. The
// path is absolute so that suggested commands work from anywhere.
func (sess *Session) ResolveDir() error {
	dir := sess.DirFlag
	if dir == "" {
		dir = sess.Env("HOLDFAST_DIR")
	}
	if dir == "" {
		dir = "."
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	sess.Dir = abs
	return nil
}

// Options returns the store options set by the global flags.
func (sess *Session) Options() *holdfast.Options {
	return &holdfast.Options{AllowUnsafeRoot: sess.AllowUnsafeRoot}
}

// ReadOptions returns the store options for read-only commands.
func (sess *Session) ReadOptions() *holdfast.Options {
	o := sess.Options()
	o.ReadLockTimeout = sess.ReadLockTimeout
	return o
}

// WithStore opens the store for writing and calls do. See also WithChange.
func (sess *Session) WithStore(ctx context.Context, do func(s Store) error) error {
	return Use(ctx, sess.Engine.Open, sess.Dir, sess.Options(), do)
}

// WithReadOnly opens the store read-only and calls do. It creates no files and
// needs no write permission.
func (sess *Session) WithReadOnly(ctx context.Context, do func(s Store) error) error {
	return Use(ctx, sess.Engine.OpenReadOnly, sess.Dir, sess.ReadOptions(), do)
}

// Use opens a store, calls do and closes the store.
func Use(ctx context.Context, open openFunc, dir string, o *holdfast.Options, do func(s Store) error) error {
	s, err := open(ctx, dir, o)
	if err != nil {
		return err
	}
	if err := do(s); err != nil {
		s.Close() // keep the first error
		return err
	}
	return s.Close()
}

// completionTimeout limits how long completion may block the shell.
const completionTimeout = time.Second

// InTermux reports whether this is Termux on Android.
func (sess *Session) InTermux() bool {
	return sess.Env("TERMUX_VERSION") != "" || strings.Contains(sess.Env("PREFIX"), "com.termux")
}
