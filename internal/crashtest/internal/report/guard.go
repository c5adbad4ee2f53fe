//go:build unix

package report

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"
)

// recordingTB is the testing.TB passed to Setup and Check, which run outside
// the test goroutine. It collects failures for the explorer's report. A skip
// counts as a failure.
type recordingTB struct {
	testing.TB

	mu       sync.Mutex
	lines    []string
	failed   bool
	cleanups []func()
}

func (w *recordingTB) note(fail bool, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines = append(w.lines, strings.TrimSuffix(text, "\n"))
	w.failed = w.failed || fail
}

func (w *recordingTB) Helper()                   {}
func (w *recordingTB) Log(args ...any)           { w.note(false, fmt.Sprintln(args...)) }
func (w *recordingTB) Logf(f string, a ...any)   { w.note(false, fmt.Sprintf(f, a...)) }
func (w *recordingTB) Error(args ...any)         { w.note(true, fmt.Sprintln(args...)) }
func (w *recordingTB) Errorf(f string, a ...any) { w.note(true, fmt.Sprintf(f, a...)) }
func (w *recordingTB) Fatal(args ...any)         { w.Error(args...); runtime.Goexit() }
func (w *recordingTB) Fatalf(f string, a ...any) { w.Errorf(f, a...); runtime.Goexit() }
func (w *recordingTB) Fail()                     { w.note(true, "failed") }
func (w *recordingTB) FailNow()                  { w.Fail(); runtime.Goexit() }
func (w *recordingTB) Skip(args ...any)          { w.Fatal(append([]any{"skipped:"}, args...)...) }
func (w *recordingTB) Skipf(f string, a ...any)  { w.Fatalf("skipped: "+f, a...) }
func (w *recordingTB) SkipNow()                  { w.Fatal("skipped") }
func (w *recordingTB) Skipped() bool             { return false }

func (w *recordingTB) Failed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.failed
}

func (w *recordingTB) Cleanup(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cleanups = append(w.cleanups, f)
}

// Guard runs body in a goroutine and returns its error, test failure, panic or
// timeout.
func Guard(t testing.TB, limit time.Duration, body func(t testing.TB) error) error {
	w := &recordingTB{TB: t}
	done := make(chan error, 1)
	go func() {
		err := errors.New("ended by Fatal")
		defer func() {
			if r := recover(); r != nil {
				err = &BrokenError{fmt.Sprintf("panic: %v\n%s", r, debug.Stack())}
			}
			done <- err
		}()
		defer w.cleanUp()
		err = body(w)
	}()
	select {
	case err := <-done:
		if w.Failed() {
			w.mu.Lock()
			defer w.mu.Unlock()
			return errors.Join(errors.New(strings.Join(w.lines, "\n")), err)
		}
		return err
	case <-time.After(limit):
		stacks := make([]byte, 1<<20)
		return &BrokenError{fmt.Sprintf("did not return within %v:\n%s", limit, stacks[:runtime.Stack(stacks, true)])}
	}
}

// BrokenError is a panic or hang. It fails the test even under injected faults.
type BrokenError struct{ text string }

func (e *BrokenError) Error() string { return e.text }

func (w *recordingTB) cleanUp() {
	for {
		w.mu.Lock()
		last := len(w.cleanups) - 1
		if last < 0 {
			w.mu.Unlock()
			return
		}
		f := w.cleanups[last]
		w.cleanups = w.cleanups[:last]
		w.mu.Unlock()
		f()
	}
}
