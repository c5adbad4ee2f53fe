//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The codes must match the npm package exactly.
func TestCodes(t *testing.T) {
	for code, want := range map[Code]string{
		ErrHelperUnavailable: "helper-unavailable", ErrPathMismatch: "path-mismatch", ErrNotFile: "not-file", ErrInvalidPath: "invalid-path",
		ErrTooLarge: "too-large", ErrAlreadyExists: "already-exists", ErrLockTimeout: "file_lock_timeout", ErrLockStale: "file_lock_stale",
	} {
		wrapped := fmt.Errorf("outside: %w", &Error{File: "x", What: code, Err: syscall.EIO})
		var got Code
		if code.Error() != want || !errors.As(wrapped, &got) || got != code || !errors.Is(wrapped, code) {
			t.Errorf("%s: got %q", want, got)
		}
		for other := range map[Code]bool{ErrHelperUnavailable: true, ErrPathMismatch: true} {
			if other != code && errors.Is(wrapped, other) {
				t.Errorf("%s wrongly matches %s", code, other)
			}
		}
	}
}

func TestErrorTexts(t *testing.T) {
	stale := &LockError{What: ErrLockStale, Lock: Lock{File: "l", Owner: "o", Age: 31*time.Second + 400*time.Millisecond}}
	busy := &LockError{What: ErrLockTimeout, Lock: Lock{File: "l", Age: 2 * time.Second}}
	refused := &LinkError{Route: HardLink, From: "a", To: "b", Errno: syscall.EACCES}
	for _, c := range []struct {
		err  error
		want string
		is   []error
		not  []error
	}{
		{&Error{File: "a.json", What: ErrNotFound}, "a.json", []error{ErrNotFound}, []error{fs.ErrNotExist}},
		{&Error{File: "a.json", What: ErrTooLarge, Why: "reason"}, "a.json: too-large: reason", []error{ErrTooLarge}, nil},
		{&Error{File: "a.json", What: ErrNotFile, Why: "reason", Err: syscall.ELOOP}, "a.json: not-file: reason: " + syscall.ELOOP.Error(), []error{ErrNotFile, syscall.ELOOP}, nil},
		{stale, "l: file_lock_stale 31s remove",
			[]error{ErrLockStale}, []error{ErrLockTimeout}},
		{busy, "l: file_lock_timeout unknown 2s", []error{ErrLockTimeout}, []error{ErrLockStale}},
		{refused, "helper-unavailable denied ClaimBy",
			[]error{ErrHelperUnavailable, syscall.EACCES, fs.ErrPermission}, []error{syscall.EPERM}},
		{&LinkError{Route: HardLink, From: "a", To: "b", Emulated: true},
			"helper-unavailable emulates ClaimBy",
			[]error{ErrHelperUnavailable}, []error{syscall.EACCES}},
		{&LinkError{Route: RenameNoReplace, From: "a", To: "b", Errno: syscall.EINVAL},
			"helper-unavailable rename v2",
			[]error{ErrHelperUnavailable, syscall.EINVAL}, nil},
	} {
		wantError(t, "text", c.err, c.is[0], strings.Fields(c.want)...)
		for _, is := range c.is {
			if !errors.Is(fmt.Errorf("outside: %w", c.err), is) {
				t.Errorf("%v is not %v", c.err, is)
			}
		}
		for _, not := range c.not {
			if errors.Is(c.err, not) {
				t.Errorf("%v is %v", c.err, not)
			}
		}
	}
}

// Only errnos that mean "unsupported" for the route become a LinkError.
func TestRefusal(t *testing.T) {
	wrapped := func(err error) error { return fmt.Errorf("op: %w", err) }
	for route, refusals := range map[Route][]syscall.Errno{HardLink: linkErrnos, RenameNoReplace: renameErrnos} {
		for _, errno := range refusals {
			if err := wantRefusal(routeError(wrapped(errno), route, "a", "b"), route, errno); err != nil {
				t.Error(err)
			}
		}
		for _, errno := range []syscall.Errno{syscall.EIO, syscall.EMFILE, syscall.ENOSPC, syscall.EROFS, syscall.EDQUOT, syscall.EMLINK, syscall.EEXIST, syscall.ENOENT, syscall.EINTR} {
			was := wrapped(errno)
			if got := routeError(was, route, "a", "b"); got != was {
				t.Errorf("%v by %v: got %v", errno, route, got)
			}
		}
		if err := wantRefusal(routeError(wrapped(errors.ErrUnsupported), route, "a", "b"), route, syscall.ENOSYS); err != nil {
			t.Error(err)
		}
		if got := routeError(nil, route, "a", "b"); got != nil {
			t.Errorf("for a nil error: %v", got)
		}
	}
	// These mean "unsupported" only for the other route.
	for route, errno := range map[Route]syscall.Errno{HardLink: syscall.EINVAL, RenameNoReplace: syscall.EACCES} {
		if got := routeError(errno, route, "a", "b"); errors.Is(got, ErrHelperUnavailable) {
			t.Errorf("%v by %v: got %v", errno, route, got)
		}
	}
}
