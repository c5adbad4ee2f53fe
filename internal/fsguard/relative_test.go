//go:build unix

package fsguard

import (
	"errors"
	"maps"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// CheckRelative changes no files and leaks no descriptors.
func TestCheckRelative(t *testing.T) {
	ok(t, CheckRelative())
	d, path := tempDir(t, OS())
	specialFiles(t, path)
	before := everything(t, d)
	next := nextDescriptor(t)
	ok(t, CheckRelative())
	ok(t, handleOf(d).control(checkRelative))
	if after := everything(t, d); !maps.Equal(after, before) {
		t.Errorf("got %v, want %v", after, before)
	}
	if after := nextDescriptor(t); after > next {
		t.Errorf("the next descriptor is %d, was %d", after, next)
	}
}

// EINTR is retried. Any other result except ENOENT names the failing call.
func TestCheckRelativeProbes(t *testing.T) {
	saved := probes
	defer func() { probes = saved }()
	root := must(os.Open("."))(t)
	defer root.Close()
	dirfd := int(root.Fd())
	for _, probeErr := range []error{unix.ENOSYS, unix.EPERM, unix.EACCES, unix.EINVAL, nil} {
		for i, p := range saved {
			probes = append(probes[:0:0], saved...)
			probes[i].ask = func(int) error { return probeErr }
			err := checkRelative(dirfd)
			if !errors.Is(err, errors.ErrUnsupported) || probeErr != nil && !errors.Is(err, probeErr) {
				t.Errorf("%s returns %v: got %v", p.call, probeErr, err)
			} else if !strings.Contains(err.Error(), p.call+" ") {
				t.Errorf("%q does not name %s", err, p.call)
			}
		}
	}
	interrupted := false
	probes = append(probes[:0:0], saved...)
	probes[0].ask = func(int) error {
		if !interrupted {
			interrupted = true
			return unix.EINTR
		}
		return unix.ENOENT
	}
	ok(t, checkRelative(dirfd))
}
