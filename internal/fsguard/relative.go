//go:build unix

package fsguard

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// CheckRelative checks that the descriptor-relative calls OS needs are
// available; old kernels, emulators and sandboxes may lack them. If one is not,
// the error names it and wraps errors.ErrUnsupported and the errno. Use Paths
// in that case. The result is not cached.
//
// Each probe passes an empty name, which fails with ENOENT before touching any
// file (path_resolution(7)), so filesystem limitations go undetected. linkat is
// not probed, because Paths would not help. A sandbox that kills the process on
// a forbidden call does so here too.
func CheckRelative() error {
	fd, err := retryFD(func() (int, error) {
		return unix.Openat(unix.AT_FDCWD, "/", openProbe|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	})
	if err != nil {
		return wrap(OpOpenRoot, "/", err)
	}
	defer unix.Close(fd)
	return checkRelative(fd)
}

func checkRelative(dirfd int) error {
	for _, p := range probes {
		err := retry(func() error { return p.ask(dirfd) })
		switch err {
		case unix.ENOENT:
		case nil:
			return fmt.Errorf("%w here: %s relative to a directory found an empty name", errors.ErrUnsupported, p.call)
		default:
			return fmt.Errorf("%w here: %s relative to a directory: %w", errors.ErrUnsupported, p.call, err)
		}
	}
	return nil
}

// probes are the calls, each with the empty name.
var probes = []struct {
	call string
	ask  func(dirfd int) error
}{
	{"fstatat", func(dirfd int) error {
		_, err := lstatat(dirfd, "")
		return err
	}},
	{"openat", func(dirfd int) error {
		fd, err := unix.Openat(dirfd, "", unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		unix.Close(fd)
		return nil
	}},
	{"mkdirat", func(dirfd int) error { return unix.Mkdirat(dirfd, "", dirMode) }},
	{"unlinkat", func(dirfd int) error { return unix.Unlinkat(dirfd, "", 0) }},
	{"renameat", func(dirfd int) error { return unix.Renameat(dirfd, "", dirfd, "") }},
}
