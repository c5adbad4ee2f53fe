//go:build unix

// Package fscheck has the assertions that the filesystem harnesses share in
// their own tests.
package fscheck

import (
	"errors"
	"testing"

	"example.com/holdfast/internal/fsguard"
)

// OpenRoot opens /store or fails the test.
func OpenRoot(t *testing.T, p fsguard.FS) fsguard.Dir {
	t.Helper()
	dir, err := p.OpenRoot("/store")
	OK(t, err)
	return dir
}

// OK fails the test if err is not nil.
func OK(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Must unwraps a result or fails the test: Must(dir.Create("a"))(t).
func Must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		OK(t, err)
		return v
	}
}

// WantErr checks that got is an *fsguard.Error of op that wraps want.
func WantErr(t *testing.T, got error, op fsguard.Op, want error) {
	t.Helper()
	var e *fsguard.Error
	if !errors.As(got, &e) || e.Op != op || !errors.Is(got, want) {
		t.Errorf("got %v, want %s: %v", got, op, want)
	}
}
