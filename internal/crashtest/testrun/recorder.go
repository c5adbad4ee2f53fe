package testrun

import (
	"fmt"
	"testing"
)

// Recorder is a testing.TB that records Skip and Fatalf calls without stopping.
type Recorder struct {
	testing.TB
	Calls string
}

// Helper does nothing.
func (*Recorder) Helper() {}

// Fatalf notes a failure.
func (t *Recorder) Fatalf(f string, args ...any) {
	t.Calls += "failed: " + fmt.Sprintf(f, args...) + "\n"
}

// Skip records a skip.
func (t *Recorder) Skip(args ...any) { t.Calls += "skipped: " + fmt.Sprint(args...) + "\n" }
