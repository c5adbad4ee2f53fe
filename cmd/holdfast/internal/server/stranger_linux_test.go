package server

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// Another user gets to a shared directory first.
func TestAnotherUsersFilesAreRefused(t *testing.T) {
	if os.Geteuid() != 0 {
		testrun.Skip(t, "needs root to act as a second user")
	}
	const stranger = 65534
	dir, err := os.MkdirTemp("/tmp", "holdfast-shared-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	wantRefused := func(what string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "belongs to another user") {
			t.Errorf("%s: got %v, want a refusal", what, err)
		}
	}
	check(os.Chmod(dir, 0o777))

	known, link := filepath.Join(dir, "known"), filepath.Join(dir, "link")
	_, _, err = Token(known)
	check(err, os.Symlink(known, link))
	_, _, err = Token(link)
	check(err, os.Lchown(link, stranger, stranger))
	_, _, err = Token(link)
	wantRefused("a link to a token", err)

	socket := filepath.Join(dir, "socket")
	check(os.WriteFile(socket+".lock", nil, 0o600), os.Chown(socket+".lock", stranger, stranger))
	_, err = ListenUnix(socket)
	wantRefused("a lock file", err)

	// The file is ours and the listener is not, as if the file had been replaced
	// right after it was examined.
	check(syscall.Seteuid(stranger))
	l, err := net.Listen("unix", socket)
	check(syscall.Seteuid(0), err)
	defer l.Close()
	check(os.Chown(socket, 0, 0))
	_, err = DialUnix(socket)
	wantRefused("a listener", err)
}
