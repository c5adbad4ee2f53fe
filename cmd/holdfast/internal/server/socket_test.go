//go:build unix

package server

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// killed closes a listener without cleanup, as a crash would.
func killed(l net.Listener) error {
	u := l.(*unixListener)
	return errors.Join(u.Listener.Close(), u.lock.Close())
}

func TestListenUnix(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := ListenUnix(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{path, path + ".lock"} {
		if info, err := os.Lstat(name); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v %v, want mode 0600", name, info, err)
		}
	}
	if _, err := ListenUnix(path); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("socket in use: got %v, want EADDRINUSE", err)
	}
	if err := killed(l); err != nil {
		t.Fatal(err)
	}
	if l, err = ListenUnix(path); err != nil {
		t.Fatalf("stale socket: %v", err)
	}
	if err := errors.Join(l.Close(), l.Close()); err != nil {
		t.Error(err)
	}
	if names, err := os.ReadDir(filepath.Dir(path)); err != nil || len(names) > 0 {
		t.Errorf("left after Close: %v %v", names, err)
	}
}

// Exactly one of several racing servers replaces a stale socket.
func TestListenUnixConcurrently(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := ListenUnix(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := killed(l); err != nil {
		t.Fatal(err)
	}
	won := make(chan net.Listener, 8)
	var all sync.WaitGroup
	for range cap(won) {
		all.Go(func() {
			l, err := ListenUnix(path)
			if err == nil {
				won <- l
			} else if !errors.Is(err, syscall.EADDRINUSE) {
				t.Errorf("%v, want EADDRINUSE", err)
			}
		})
	}
	all.Wait()
	if len(won) != 1 {
		t.Errorf("%d listen", len(won))
	}
	c, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(c.Close(), (<-won).Close()); err != nil {
		t.Error(err)
	}
}

// Close leaves another server's socket alone.
func TestCloseKeepsForeignSocket(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := ListenUnix(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	other, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	c, err := net.Dial("unix", path)
	if err != nil {
		t.Fatalf("the other server's socket: %v", err)
	}
	c.Close()
	if _, err := ListenUnix(path); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("socket used by another program: got %v, want EADDRINUSE", err)
	}
}

func TestListenUnixRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		path string
		make func(path string) error
	}{
		"a file":                  {"s", func(path string) error { return os.WriteFile(path, []byte("mine"), 0o600) }},
		"a directory":             {"s", func(path string) error { return os.Mkdir(path, 0o700) }},
		"a file as its lock":      {"s", func(path string) error { return os.WriteFile(path+".lock", []byte("mine"), 0o600) }},
		"path too long":           {strings.Repeat("s", maxSocketPath+1), func(string) error { return nil }},
		"a socket without a file": {"@s", func(string) error { return nil }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if err := c.make(c.path); err != nil {
				t.Fatal(err)
			}
			before, err := os.ReadDir(".")
			if err != nil {
				t.Fatal(err)
			}
			if l, err := ListenUnix(c.path); !errors.Is(err, ErrAddress) {
				t.Errorf("got %v %v, want ErrAddress", l, err)
			}
			after, err := os.ReadDir(".")
			if err != nil || len(after) != len(before) {
				t.Errorf("the directory changed from %v to %v: %v", before, after, err)
			}
			for _, name := range []string{"s", "s.lock"} {
				text, err := os.ReadFile(name)
				if err == nil && string(text) != "mine" {
					t.Errorf("%s was modified: %q", name, text)
				}
			}
		})
	}
	t.Run("the longest path", func(t *testing.T) {
		t.Chdir(t.TempDir())
		l, err := ListenUnix(strings.Repeat("s", maxSocketPath))
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
}

// The server's files are owner-only under any umask.
func TestModesIgnoreUmask(t *testing.T) {
	for _, umask := range []int{0, 0o022, 0o077, 0o777} {
		dir := t.TempDir()
		old := syscall.Umask(umask)
		l, err := ListenUnix(filepath.Join(dir, "s"))
		_, _, tokenErr := Token(filepath.Join(dir, "token"))
		now := syscall.Umask(old)
		if err != nil || tokenErr != nil || now != umask {
			t.Fatalf("umask %04o: %v, %v; umask afterwards %04o", umask, err, tokenErr, now)
		}
		for _, name := range []string{"s", "s.lock", "token"} {
			if info, err := os.Lstat(filepath.Join(dir, name)); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("umask %04o: %s: %v %v, want mode 0600", umask, name, info, err)
			}
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
}
