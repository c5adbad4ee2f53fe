//go:build unix

package session

import (
	"bufio"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/android"
	holdfast "example.com/holdfast/v2"
)

// DefaultReadLockTimeout is how long a read waits for the lock before it
// returns the last committed state as unconfirmed.
const DefaultReadLockTimeout = 250 * time.Millisecond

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

	URL             storeurl.URL // of the store; see Locate
	Dir             string       // absolute path of a file store; empty for other engines
	StoreFlag       string
	DirFlag         string
	JSON            bool
	AllowUnsafeRoot bool
	Verbose         bool

	SetupError error // from adapting to Termux; reported before the command runs

	Args       []string       // the command line, for redacting errors
	Command    string         // the command's path, for errors
	Flags      *pflag.FlagSet // the command's flags; nil until cobra has accepted them
	ExitCode   int            // the worst so far
	Unreported Changes        // changes whose lines were not yet written to stdout

	// Tests lengthen these timeouts. ConfirmTimeout limits a read that has no
	// unconfirmed result to fall back on.
	ReadLockTimeout, ConfirmTimeout, CompletionTimeout time.Duration

	LockNoticeDelay time.Duration // how long a write waits for the lock before it says so

	notedWait, notedRead atomic.Bool // each notice is printed once
}

// New returns a session that uses the real environment, clock and engine.
func New(stdin io.Reader, stdout, stderr io.Writer) *Session {
	return &Session{
		In: stdin, Out: bufio.NewWriter(stdout), Stdout: stdout, Stderr: &LockedWriter{W: stderr},
		Env: os.Getenv, IsTerminal: display.IsTerminal, Engine: V2Engine(), After: time.After,
		Now: time.Now, TerminalSize: display.TerminalSize, ReadLockTimeout: DefaultReadLockTimeout, CompletionTimeout: completionTimeout,
		ConfirmTimeout: 3 * time.Second, LockNoticeDelay: 2 * time.Second,
	}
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

// completionTimeout limits how long completion may block the shell.
const completionTimeout = time.Second

// InTermux reports whether this is Termux on Android.
func (sess *Session) InTermux() bool {
	return android.Prefix(sess.Env) != ""
}
