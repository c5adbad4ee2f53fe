package testrun

import (
	"fmt"
	"testing"
)

// Told is a testing.TB that records Skip and Fatalf calls without stopping.
type Told struct {
	testing.TB
	Said string
}

// Helper does nothing.
func (*Told) Helper() {}

// Fatalf notes a failure.
func (t *Told) Fatalf(f string, args ...any) { t.Said += "failed: " + fmt.Sprintf(f, args...) + "\n" }

// Skip records a skip.
func (t *Told) Skip(args ...any) { t.Said += "skipped: " + fmt.Sprint(args...) + "\n" }
