//go:build unix

package session

import (
	"fmt"
	"io"
	"sync"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
)

// Changes summarizes committed changes whose output is still buffered. If
// stdout fails, the summary goes to stderr instead.
type Changes struct {
	verb     string
	first    string // describes the first change
	Count    int64
	Receipts []string
}

// RecordChange records a committed change. Call it before printing the result.
func (sess *Session) RecordChange(verb, what string) {
	if sess.Unreported.Count == 0 {
		sess.Unreported.verb = verb
		sess.Unreported.first = what
	}
	sess.Unreported.Count++
}

// Flush flushes stdout and, on success, clears Unreported.
func (sess *Session) Flush() error {
	if err := sess.Out.Flush(); err != nil {
		return err
	}
	sess.Unreported = Changes{}
	return nil
}

// WriteError wraps a stdout error with the changes that were not reported.
func (t *Changes) WriteError(err error) error {
	f := clierr.Details{External: true, Receipts: t.Receipts}
	switch t.Count {
	case 0:
		return clierr.With(err, f)
	case 1:
		return clierr.With(fmt.Errorf("%s %s, but could not print the result: %w", t.verb, t.first, err), f)
	}
	return clierr.With(fmt.Errorf("%s %s, starting with %s, but could not print all the results: %w",
		t.verb, display.Plural(t.Count, "message"), t.first, err), f)
}

// A LockedWriter serializes concurrent writes.
type LockedWriter struct {
	mu sync.Mutex
	W  io.Writer
}

func (l *LockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.W.Write(p)
}

// Fd returns W's file descriptor, or an invalid one if it has none.
func (l *LockedWriter) Fd() uintptr {
	if f, ok := l.W.(interface{ Fd() uintptr }); ok {
		return f.Fd()
	}
	return ^uintptr(0)
}
