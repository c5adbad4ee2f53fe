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

// DefaultReadLockTimeout is how long a look waits for the lock before it shows the last
// committed state, marked as unsettled.
const DefaultReadLockTimeout = 2 * time.Second

// An Session is one run of the command: its streams, its flags and its exit code.
type Session struct {
	In           io.Reader
	Out          *bufio.Writer // keeps the first error of stdout until the end
	Stderr       io.Writer
	Env          func(string) string
	IsTerminal   func(stream any) bool
	Stdout       io.Writer // under out; asked only whether it is a terminal
	Engine       Engine
	After        func(time.Duration) <-chan time.Time // time.After; tests put their own in its place
	Now          func() time.Time                     // time.Now, likewise
	TerminalSize func(stream any) (width, height int) // terminalSize, likewise

	Dir             string // of the store, absolute
	DirFlag         string
	JSON            bool
	AllowUnsafeRoot bool // --allow-unsafe-root
	Verbose         bool

	Command    string  // the command's path, for errors
	Started    bool    // the arguments were good: what fails now is no usage error
	ExitCode   int     // the exit code so far
	Unreported Changes // changes whose lines were not yet written to stdout

	// The constants of the same names. Tests lengthen them.
	ReadLockTimeout, CompletionTimeout time.Duration
}

func New(stdin io.Reader, stdout, stderr io.Writer) *Session {
	return &Session{
		In: stdin, Out: bufio.NewWriter(stdout), Stdout: stdout, Stderr: &LockedWriter{W: stderr},
		Env: os.Getenv, IsTerminal: display.IsTerminal, Engine: V2Engine(), After: time.After,
		Now: time.Now, TerminalSize: display.TerminalSize, ReadLockTimeout: DefaultReadLockTimeout, CompletionTimeout: completionTimeout,
	}
}

// ResolveDir settles which directory the command is about: --dir, HOLDFAST_DIR, the
// current one. An absolute path makes the commands that errors name exact.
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

func (sess *Session) Options() *holdfast.Options {
	return &holdfast.Options{AllowUnsafeRoot: sess.AllowUnsafeRoot}
}

// ReadOptions are those of commands that add nothing to the store.
func (sess *Session) ReadOptions() *holdfast.Options {
	o := sess.Options()
	o.LookAfter = sess.ReadLockTimeout
	return o
}

// WithStore runs do on the store, opened for changes. A command that makes one
// change and ends uses withChange.
func (sess *Session) WithStore(ctx context.Context, do func(s Store) error) error {
	return Use(ctx, sess.Engine.Open, sess.Dir, sess.Options(), do)
}

// WithReadOnly runs do on the store, opened for looking: nothing is created, and no
// write permission is needed.
func (sess *Session) WithReadOnly(ctx context.Context, do func(s Store) error) error {
	return Use(ctx, sess.Engine.OpenReadOnly, sess.Dir, sess.ReadOptions(), do)
}

func Use(ctx context.Context, open openFunc, dir string, o *holdfast.Options, do func(s Store) error) error {
	s, err := open(ctx, dir, o)
	if err != nil {
		return err
	}
	if err := do(s); err != nil {
		s.Close() // the first error says more
		return err
	}
	return s.Close()
}

// completionTimeout bounds how long the names of a store may take: the shell waits for them.
const completionTimeout = time.Second

// InTermux reports whether this is Termux on Android.
func (sess *Session) InTermux() bool {
	return sess.Env("TERMUX_VERSION") != "" || strings.Contains(sess.Env("PREFIX"), "com.termux")
}
