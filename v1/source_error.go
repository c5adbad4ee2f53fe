//go:build unix

package holdfast

import (
	"errors"
	"path/filepath"
	"syscall"
)

// A SourceError records the directory in which a system error occurred.
type SourceError struct {
	Dir string // absolute
	Err error
}

func (e *SourceError) Error() string { return e.Dir + ": " + e.Err.Error() }
func (e *SourceError) Unwrap() error { return e.Err }

// about wraps a bare system error in a SourceError.
func about(dir string, err error) error {
	var errno syscall.Errno
	var own *Error
	var wrapped *SourceError
	if !errors.As(err, &errno) || errors.As(err, &own) || errors.As(err, &wrapped) {
		return err
	}
	return &SourceError{dir, err}
}

// unopenableDir returns whichever of the two directories failed to open.
func unopenableDir(dir string, o *Options) string {
	if o != nil && o.FailedDir != "" {
		alone := *o
		alone.FailedDir = ""
		if s, err := open(dir, &alone); err == nil {
			dir = o.FailedDir
			s.Close()
		}
	}
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	return dir
}
