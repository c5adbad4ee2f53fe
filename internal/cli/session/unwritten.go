//go:build unix

package session

import (
	"fmt"
	"io"
	"sync"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
)

// A Changes is what this command changed and has not yet told on stdout. When
// stdout fails, it is told on stderr: the change happened all the same.
type Changes struct {
	verb     string
	first    string // the first
	Count    int64
	Receipts []string
}

// RecordChange notes a change before its line is printed.
func (sess *Session) RecordChange(verb, what string) {
	if sess.Unreported.Count == 0 {
		sess.Unreported.verb, sess.Unreported.first = verb, what
	}
	sess.Unreported.Count++
}

// Flush writes what was printed. Once it is out, nothing is left to be told.
func (sess *Session) Flush() error {
	err := sess.Out.Flush()
	if err == nil {
		sess.Unreported = Changes{}
	}
	return err
}

// WriteError is the error for output that could not be written.
func (t *Changes) WriteError(err error) error {
	f := clierr.Details{External: true, Receipts: t.Receipts}
	switch t.Count {
	case 0:
		return clierr.With(err, f)
	case 1:
		return clierr.With(fmt.Errorf("%s %s, but this could not be written: %w", t.verb, t.first, err), f)
	}
	return clierr.With(fmt.Errorf("%s %s, the first %s, but not all of this could be written: %w",
		t.verb, display.Plural(t.Count, "message"), t.first, err), f)
}

// A LockedWriter is a stream on which a command and the one who watches it write
// whole lines.
type LockedWriter struct {
	mu sync.Mutex
	W  io.Writer
}

func (l *LockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.W.Write(p)
}

// Fd is that of the stream; where it has none, one that nobody has.
func (l *LockedWriter) Fd() uintptr {
	if f, ok := l.W.(interface{ Fd() uintptr }); ok {
		return f.Fd()
	}
	return ^uintptr(0)
}
