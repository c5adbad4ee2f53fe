//go:build linux

package filtered

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

func init() {
	roles["seccomp"] = seccompRole
	roles["forbidden call"] = forbiddenRole
}

// forbidden are the calls that an Android app may not make, or not everywhere,
// and those that need hard links or symlinks. One of them and the process dies.
var forbidden = slices.Concat(sandbox.Links, sandbox.Android)

// changing are the calls that change a mode after creation.
var changing = []string{"chmod", "fchmod", "fchmodat", "fchmodat2"}

// Everything works without the forbidden calls.
func TestForbiddenCallsAreNotMade(t *testing.T) {
	sandbox.Need(t)
	for _, act := range []string{"exercise", "exercise paths"} {
		dir := t.TempDir()
		if got := runChild(t, "seccomp", "kill", strings.Join(sandbox.Known(forbidden), ","), act, dir); got != "done\n" {
			t.Errorf("%s: got %q, want done", act, got)
		}
	}
}

// The filter is real: each of the calls kills the process that makes it.
func TestForbiddenCallsKill(t *testing.T) {
	sandbox.Need(t)
	for _, call := range sandbox.Known(forbidden) {
		if sandbox.Excepted(call) {
			continue
		}
		err := child(t, "forbidden call", strings.Join(sandbox.Known(forbidden), ","), call).Run()
		if got := testrun.KilledBy(err); got != syscall.SIGSYS {
			t.Errorf("%s: got %v (%v), want SIGSYS", call, got, err)
		}
	}
	// Link is killed too.
	err := child(t, "seccomp", "kill", strings.Join(sandbox.Known(forbidden), ","), "link", t.TempDir()).Run()
	if got := testrun.KilledBy(err); got != syscall.SIGSYS {
		t.Errorf("Link: got %v (%v), want SIGSYS", got, err)
	}
	for _, call := range []string{"linkat", "symlinkat", "openat2", "fchmodat2", "clone3", "statx"} {
		if !slices.Contains(sandbox.Known(forbidden), call) {
			t.Errorf("%s has no system call number on this architecture", call)
		}
	}
}

// With chmod forbidden, correct modes prove that files are created with them.
func TestModesAreSetAtCreation(t *testing.T) {
	sandbox.Need(t)
	for _, act := range []string{"make", "make paths"} {
		dir := t.TempDir()
		ok(t, os.WriteFile(filepath.Join(dir, "replaced"), nil, 0o600))
		ok(t, os.Chmod(filepath.Join(dir, "replaced"), 0o666))
		runChild(t, "seccomp", "kill", strings.Join(sandbox.Known(changing), ","), act, dir)
		checkModes(t, dir)
	}
}

// Seccomp injects errnos that this kernel would not otherwise return.
func TestErrnos(t *testing.T) {
	sandbox.Need(t)
	tests := []struct {
		call  string
		errno syscall.Errno
		act   string
	}{
		{"flock", unix.ENOSYS, "lock fails"},
		{"flock", unix.EOPNOTSUPP, "lock fails"},
		{"flock", unix.ENOLCK, "lock fails"},
		{"fallocate", unix.EOPNOTSUPP, "allocate"},
		{"fallocate", unix.ENOSYS, "allocate"},
		{"fallocate", unix.EINVAL, "allocate"},
		{"fallocate", unix.ENOSPC, "allocate fails"},
		{"fsync", unix.EIO, "sync fails"},
		{"fsync", unix.EINVAL, "sync fails"},
		{"fsync", unix.EIO, "sync fails paths"},
		{"fcntl", unix.EMFILE, "dup fails"},
		{"fchmod", unix.EPERM, "create fails"},
		{"fchmodat", unix.EPERM, "mkdir fails"},
		{"linkat", unix.EACCES, "link fails"}, // SELinux on Android
		{"linkat", unix.EPERM, "link fails"},
		{"linkat", unix.EXDEV, "link fails"},
		{"linkat", unix.ENOTSUP, "link fails"},
		{"linkat", unix.ENOSYS, "link fails"},
		{"linkat", unix.EMLINK, "link fails"},
		{"linkat", unix.EINTR, "link fails"}, // once
		{"renameat2", unix.ENOSYS, "movenew fails"},
		{"renameat2", unix.EINVAL, "movenew fails"}, // a filesystem that does not know the flag
		{"renameat2", unix.EXDEV, "movenew fails"},
		{"renameat2", unix.EINTR, "movenew fails"},
		{"renameat", unix.EXDEV, "move fails"},
		{"renameat", unix.EINTR, "move fails"},
	}
	for _, tt := range tests {
		t.Run(tt.act+"/"+tt.call+"="+strconv.Itoa(int(tt.errno)), func(t *testing.T) {
			runChild(t, "seccomp", strconv.Itoa(int(tt.errno)), tt.call, tt.act, t.TempDir())
		})
	}
}

// acts are the checks that a child runs while a filter injects errno.
var acts = map[string]func(dir string, errno syscall.Errno) error{
	"exercise":       func(dir string, _ syscall.Errno) error { return exercise(fsguard.OS(), dir) },
	"exercise paths": func(dir string, _ syscall.Errno) error { return exercise(fsguard.Paths(), dir) },
	"link":           func(dir string, _ syscall.Errno) error { return exerciseLink(fsguard.OS(), dir) },
	"make": func(dir string, _ syscall.Errno) error {
		syscall.Umask(0)
		return makeAll(fsguard.OS(), dir)
	},
	"make paths": func(dir string, _ syscall.Errno) error {
		syscall.Umask(0)
		return makeAll(fsguard.Paths(), dir)
	},
	"lock fails": func(dir string, errno syscall.Errno) error {
		return withFile(dir, func(d fsguard.Dir, f fsguard.File) error {
			for _, l := range []fsguard.Locker{d, f} {
				held, tryErr := l.TryLock(fsguard.Exclusive)
				if held {
					return errors.New("held")
				}
				err := errors.Join(failure(l.Lock(fsguard.Exclusive), fsguard.OpLock, errno),
					failure(tryErr, fsguard.OpLock, errno), failure(l.Unlock(), fsguard.OpUnlock, errno))
				if err != nil {
					return err
				}
			}
			return nil
		})
	},
	"allocate": func(dir string, _ syscall.Errno) error {
		return withFile(dir, func(d fsguard.Dir, f fsguard.File) error {
			if err := f.Allocate(200_000); err != nil {
				return err
			}
			space, err := d.Space()
			if err != nil {
				return err
			}
			if err := f.Sync(); err != nil {
				return err
			}
			var st unix.Stat_t
			if err := unix.Stat(filepath.Join(dir, "a"), &st); err != nil {
				return err
			}
			allocated := int64(st.Blocks) * 512
			compresses := slices.Contains([]string{"zfs", "btrfs", "bcachefs", "fuse"}, space.Type)
			if allocated < 200_000 && !compresses {
				return fmt.Errorf("got %d bytes of blocks: the file is sparse", allocated)
			}
			data, err := fsguard.ReadAll(f, 1<<20)
			if err != nil {
				return err
			}
			return equal(string(data), "content"+strings.Repeat("\x00", 200_000-len("content")))
		})
	},
	"allocate fails": func(dir string, errno syscall.Errno) error {
		return withFile(dir, func(_ fsguard.Dir, f fsguard.File) error {
			return failure(f.Allocate(200_000), fsguard.OpAllocate, errno)
		})
	},
	"sync fails":       syncFails(fsguard.OS()),
	"sync fails paths": syncFails(fsguard.Paths()),
	"watch fails":      watchFails,
	"link fails":       twoNamesFail(fsguard.OpLink, fsguard.Dir.Link),
	"move fails":       twoNamesFail(fsguard.OpMove, fsguard.Dir.Move),
	"movenew fails":    twoNamesFail(fsguard.OpMoveNew, fsguard.Dir.MoveNew),
	"dup fails": func(dir string, errno syscall.Errno) error {
		return withFile(dir, func(_ fsguard.Dir, f fsguard.File) error {
			dup, err := f.Dup()
			if dup != nil {
				return errors.New("got both a duplicate and an error")
			}
			return errors.Join(failure(err, fsguard.OpDup, errno), held(f.TryLock(fsguard.Exclusive)))
		})
	},
	"create fails": func(dir string, errno syscall.Errno) error {
		return withFile(dir, func(d fsguard.Dir, _ fsguard.File) error {
			syscall.Umask(0o777)
			_, err := d.Create("b")
			names, derr := d.ReadDir()
			return errors.Join(failure(err, fsguard.OpCreate, errno), derr, equal(fmt.Sprint(names), "[a]"))
		})
	},
	"mkdir fails": func(dir string, errno syscall.Errno) error {
		return withFile(dir, func(d fsguard.Dir, _ fsguard.File) error {
			syscall.Umask(0o777)
			err := d.Mkdir("b")
			names, derr := d.ReadDir()
			return errors.Join(failure(err, fsguard.OpMkdir, errno), derr, equal(fmt.Sprint(names), "[a]"))
		})
	},
}

// syncFails checks that WriteFile changes nothing if its sync fails, which
// proves that it syncs before the rename.
func syncFails(fsys fsguard.FS) func(dir string, errno syscall.Errno) error {
	return func(dir string, errno syscall.Errno) error {
		return withFileOf(fsys, dir, func(d fsguard.Dir, f fsguard.File) error {
			err := errors.Join(failure(f.Sync(), fsguard.OpSync, errno), failure(d.Sync(), fsguard.OpSyncDir, errno),
				failure(d.WriteFile("a", []byte("new")), fsguard.OpWriteFile, errno))
			names, derr := d.ReadDir()
			data, rerr := fsguard.ReadAll(f, 100)
			return errors.Join(err, derr, rerr, equal(fmt.Sprint(names), "[a]"), equal(string(data), "content"))
		})
	}
}

// twoNamesFail returns a check that op fails with errno and has no fallback.
func twoNamesFail(op fsguard.Op, do func(d fsguard.Dir, oldName string, to fsguard.Dir, newName string) error) func(string, syscall.Errno) error {
	return func(dir string, errno syscall.Errno) (err error) {
		for _, s := range systems {
			path := filepath.Join(dir, s.name)
			if err := os.Mkdir(path, 0o700); err != nil {
				return err
			}
			err = errors.Join(err, withFileOf(s.fsys, path, func(d fsguard.Dir, _ fsguard.File) error {
				if err := d.Mkdir("sub"); err != nil {
					return err
				}
				sub, err := d.OpenDir("sub")
				if err != nil {
					return err
				}
				err = errors.Join(failure(do(d, "a", d, "b"), op, errno), failure(do(d, "a", sub, "b"), op, errno))
				names, derr := d.ReadDir()
				below, serr := sub.ReadDir()
				info, ierr := d.Lstat("a")
				return errors.Join(err, derr, serr, ierr, equal(fmt.Sprint(names, below, info.Links), "[a sub] [] 1"))
			}))
		}
		return err
	}
}

// withFile makes the file "a" that holds "content".
func withFile(dir string, act func(fsguard.Dir, fsguard.File) error) error {
	return withFileOf(fsguard.OS(), dir, act)
}

func withFileOf(fsys fsguard.FS, dir string, act func(fsguard.Dir, fsguard.File) error) error {
	d, err := fsys.OpenRoot(dir)
	if err != nil {
		return err
	}
	f, err := d.Create("a")
	if err != nil {
		return err
	}
	if _, err := f.WriteAt([]byte("content"), 0); err != nil {
		return err
	}
	return act(d, f)
}

// failure checks that err is an *Error of op with errno.
func failure(err error, op fsguard.Op, errno syscall.Errno) error {
	var e *fsguard.Error
	if !errors.As(err, &e) || e.Op != op || !errors.Is(err, errno) {
		return fmt.Errorf("got %v, want op %s and %v", err, op, errno)
	}
	return nil
}

// seccompRole takes "kill" or an errno, the calls, what to do, and a directory.
func seccompRole(args []string) error {
	errno, _ := strconv.Atoi(args[0])
	calls := strings.Split(args[1], ",")
	filter := func() error { return sandbox.Refuse(calls, syscall.Errno(errno)) }
	if args[0] == "kill" {
		filter = func() error { return sandbox.Kill(calls) }
	}
	if err := filter(); err != nil {
		return err
	}
	if err := acts[args[2]](args[3], syscall.Errno(errno)); err != nil {
		return err
	}
	fmt.Println("done")
	syscall.Exit(0) // with -cover, os.Exit would write a profile under the filter
	return nil
}

// forbiddenRole takes the calls that kill and the one to make.
func forbiddenRole(args []string) error {
	if err := sandbox.Kill(strings.Split(args[0], ",")); err != nil {
		return err
	}
	return sandbox.Make(args[1])
}

// Kernel errors are passed through without leaking descriptors.
func TestWatchErrnos(t *testing.T) {
	sandbox.Need(t)
	for _, c := range []struct {
		call  string
		errno syscall.Errno
	}{
		{"inotify_init1", unix.EMFILE}, {"inotify_init1", unix.ENOSYS},
		{"inotify_add_watch", unix.ENOSPC}, {"inotify_add_watch", unix.EACCES},
	} {
		t.Run(c.call+"="+strconv.Itoa(int(c.errno)), func(t *testing.T) {
			runChild(t, "seccomp", strconv.Itoa(int(c.errno)), c.call, "watch fails", t.TempDir())
		})
	}
}

func watchFails(dir string, errno syscall.Errno) error {
	w, err := fsguard.OS().Watch(dir, "state")
	if w != nil {
		return errors.New("got both a watch and an error")
	}
	fds, derr := os.ReadDir("/proc/self/fd")
	for _, fd := range fds {
		if to, _ := os.Readlink("/proc/self/fd/" + fd.Name()); to == "anon_inode:inotify" {
			derr = fmt.Errorf("descriptor %s leaked", fd.Name())
		}
	}
	return errors.Join(failure(err, fsguard.OpWatch, errno), derr)
}
