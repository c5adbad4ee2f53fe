//go:build unix

package fsguard

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func init() { roles["lock"] = lockRole }

// pair opens two descriptions on one file, or on one directory.
func pair(t *testing.T, fsys FS, dir bool) (a, b locker) {
	t.Helper()
	d, _ := tempDir(t, fsys)
	if dir {
		a, b = d, must(d.OpenDir("."))(t)
	} else {
		a = must(d.Create("lock"))(t)
		b = must(d.Open("lock"))(t) // reading is enough for any lock
		t.Cleanup(func() { a.Close() })
	}
	t.Cleanup(func() { b.Close() })
	return a, b
}

type locker interface {
	Locker
	Info() (Info, error)
	Close() error
}

func TestTwoDescriptionsExcludeEachOther(t *testing.T) { each(t, testTwoDescriptionsExcludeEachOther) }

func testTwoDescriptionsExcludeEachOther(t *testing.T, fsys FS) {
	tests := []struct {
		held, wanted LockMode
		want         bool
	}{
		{Exclusive, Exclusive, false},
		{Exclusive, Shared, false},
		{Shared, Exclusive, false},
		{Shared, Shared, true},
	}
	for _, dir := range []bool{false, true} {
		for _, tt := range tests {
			t.Run(fmt.Sprintf("dir=%v/%d-%d", dir, tt.held, tt.wanted), func(t *testing.T) {
				a, b := pair(t, fsys, dir)
				ok(t, a.Lock(tt.held))
				if got := must(b.TryLock(tt.wanted))(t); got != tt.want {
					t.Errorf("while held: got %v, want %v", got, tt.want)
				}
				ok(t, a.Unlock())
				if got := must(b.TryLock(tt.wanted))(t); !got {
					t.Error("after Unlock: got false, want true")
				}
			})
		}
	}
}

func TestUnlockWithoutLock(t *testing.T) { each(t, testUnlockWithoutLock) }

func testUnlockWithoutLock(t *testing.T, fsys FS) {
	a, _ := pair(t, fsys, false)
	ok(t, a.Unlock())
}

func TestLockBlocksUntilFree(t *testing.T) { each(t, testLockBlocksUntilFree) }

func testLockBlocksUntilFree(t *testing.T, fsys FS) {
	for _, dir := range []bool{false, true} {
		a, b := pair(t, fsys, dir)
		ok(t, a.Lock(Exclusive))
		var released atomic.Bool
		got := make(chan error, 1)
		go func() {
			err := b.Lock(Exclusive)
			if err == nil && !released.Load() {
				err = fmt.Errorf("got the lock while another held it")
			}
			got <- err
		}()
		waitBlocked(t, b)

		// A blocked Lock must not block other calls, even on its own descriptor.
		must(b.Info())(t)
		other, _ := tempDir(t, fsys)
		mustCreate(t, other, "x", "y")
		ok(t, other.Lock(Exclusive))
		ok(t, other.Sync())

		released.Store(true)
		ok(t, a.Unlock())
		ok(t, <-got)
		if again := must(a.TryLock(Shared))(t); again {
			t.Error("the waiter does not hold the lock")
		}
	}
}

// Close does not wait for a Lock that waits; that Lock never reports success.
func TestCloseWhileLockWaits(t *testing.T) { each(t, testCloseWhileLockWaits) }

func testCloseWhileLockWaits(t *testing.T, fsys FS) {
	for _, dir := range []bool{false, true} {
		a, b := pair(t, fsys, dir)
		ok(t, a.Lock(Exclusive))
		got := make(chan error, 1)
		go func() { got <- b.Lock(Exclusive) }()
		waitBlocked(t, b)
		ok(t, b.Close())
		ok(t, a.Unlock())
		wantErr(t, <-got, OpLock, fs.ErrClosed)
		ok(t, a.Lock(Exclusive)) // would hang if the abandoned lock were kept
	}
}

// waitBlocked waits until /proc/locks shows a waiter on l (proc_locks(5)). It
// does nothing on systems other than Linux.
func waitBlocked(t *testing.T, l locker) {
	t.Helper()
	if runtime.GOOS != "linux" {
		return
	}
	inode := fmt.Sprintf(":%d ", must(l.Info())(t).Ino)
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); runtime.Gosched() {
		for line := range strings.Lines(string(must(os.ReadFile("/proc/locks"))(t))) {
			if strings.Contains(line, "-> FLOCK") && strings.Contains(line, inode) {
				return
			}
		}
	}
	t.Fatal("no goroutine is waiting for the lock")
}

func TestKillReleasesLock(t *testing.T) { each(t, testKillReleasesLock) }

func testKillReleasesLock(t *testing.T, fsys FS) {
	d, path := tempDir(t, fsys)
	mustCreate(t, d, "lock", "")
	f := must(d.Open("lock"))(t)
	defer f.Close()

	cmd := child(t, "lock", path)
	cmd.Stderr = os.Stderr
	in := must(cmd.StdinPipe())(t) // the child exits when this closes
	defer in.Close()
	out := must(cmd.StdoutPipe())(t)
	ok(t, cmd.Start())
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "locked\n" {
		t.Fatalf("got %q, %v", line, err)
	}
	if got := must(f.TryLock(Shared))(t); got {
		t.Error("two processes hold the lock")
	}
	ok(t, cmd.Process.Kill())
	ok(t, f.Lock(Exclusive)) // waits for the kernel to let go
	if err := cmd.Wait(); err == nil {
		t.Error("the child was not killed")
	}
}

func lockRole(args []string) error {
	d, err := OS().OpenRoot(args[0])
	if err != nil {
		return err
	}
	f, err := d.Open("lock")
	if err != nil {
		return err
	}
	if err := f.Lock(Exclusive); err != nil {
		return err
	}
	fmt.Println("locked")
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// dupPair returns a locked file and a second description of it.
func dupPair(t *testing.T, fsys FS) (locked, other File) {
	t.Helper()
	d, _ := tempDir(t, fsys)
	locked = must(d.Create("lock"))(t)
	other = must(d.Open("lock"))(t)
	t.Cleanup(func() { other.Close() })
	if !must(locked.TryLock(Exclusive))(t) {
		t.Fatal("a new file is locked")
	}
	return locked, other
}

func wantFree(t *testing.T, f File, when string, want bool) {
	t.Helper()
	if got := must(f.TryLock(Exclusive))(t); got != want {
		t.Fatalf("%s: the lock is free: %v, want %v", when, got, want)
	}
}

// The lock lives until the last duplicate is closed.
func TestDupKeepsTheLock(t *testing.T) { each(t, testDupKeepsTheLock) }

func testDupKeepsTheLock(t *testing.T, fsys FS) {
	f, other := dupPair(t, fsys)
	one, two := must(f.Dup())(t), must(f.Dup())(t)
	ok(t, one.Close())
	wantFree(t, other, "one duplicate closed", false)
	ok(t, f.Close())
	wantFree(t, other, "the original closed", false)
	ok(t, two.Close())
	wantFree(t, other, "all closed", true)
}

func TestDupIsCloseOnExec(t *testing.T) { each(t, testDupIsCloseOnExec) }

func testDupIsCloseOnExec(t *testing.T, fsys FS) {
	f, _ := dupPair(t, fsys)
	defer f.Close()
	dup := must(f.Dup())(t)
	defer dup.Close()
	flags := must(unix.FcntlInt(dup.Fd(), unix.F_GETFD, 0))(t)
	if flags&unix.FD_CLOEXEC == 0 {
		t.Errorf("descriptor flags %#x, want close-on-exec", flags)
	}
}

func TestDupOfClosed(t *testing.T) { each(t, testDupOfClosed) }

func testDupOfClosed(t *testing.T, fsys FS) {
	f, _ := dupPair(t, fsys)
	ok(t, f.Close())
	dup, err := f.Dup()
	wantErr(t, err, OpDup, fs.ErrClosed)
	if dup != nil {
		t.Error("got both a duplicate and an error")
	}
}
