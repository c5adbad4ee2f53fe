//go:build unix

package holdfast_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// Open never mistakes a running Create for an interrupted one.
func TestOpenDuringCreate(t *testing.T) {
	t.Parallel()
	for range 40 {
		d := storetest.NewDisk()
		var wg sync.WaitGroup
		made := make(chan struct{})
		wg.Go(func() {
			defer close(made)
			s, err := holdfast.Create(t.Context(), simDir, storetest.Options(seam.Options{FS: d.Process()}))
			if err != nil {
				t.Error(err)
				return
			}
			s.Close()
		})
		for range 3 {
			wg.Go(func() {
				p := d.Process()
				for last := false; ; {
					select {
					case <-made:
						last = true
					default:
					}
					s, err := holdfast.Open(t.Context(), simDir, storetest.Options(seam.Options{FS: p}))
					if err == nil {
						s.Close()
						break
					}
					if !errors.Is(err, queue.ErrNoStore) || last {
						t.Errorf("Open during Create: %v", err)
						break
					}
				}
				if n := p.Open(); n != 0 {
					t.Errorf("%d descriptors are left open", n)
				}
			})
		}
		wg.Wait()
	}
}

// The next call detects a moved or replaced file and changes nothing.
func TestReplacedWhileOpen(t *testing.T) {
	t.Parallel()
	other := func(t *testing.T, dir string) string {
		s, err := holdfast.Create(t.Context(), dir+"-other", nil)
		mustDo(t, err)
		mustEnqueue(t, s, "mail", small("theirs"))
		s.Close()
		return dir + "-other"
	}
	swap := func(name string) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			ours, theirs := filepath.Join(dir, disk.NamespaceDir, name), filepath.Join(other(t, dir), disk.NamespaceDir, name)
			mustDo(t, os.Rename(ours, ours+"-ours"), os.Rename(theirs, ours), os.Rename(ours+"-ours", theirs))
		}
	}
	for _, c := range []struct {
		name, names string
		do          func(t *testing.T, dir string)
		want        error
	}{
		{"the root was moved", "store", func(t *testing.T, dir string) { mustDo(t, os.Rename(dir, dir+"-moved")) }, queue.ErrReplaced},
		{"the root was swapped", "store", func(t *testing.T, dir string) {
			otherDir := other(t, dir)
			mustDo(t, os.Rename(dir, dir+"-moved"), os.Rename(otherDir, dir))
		}, queue.ErrReplaced},
		{"the root is another directory", "store", func(t *testing.T, dir string) {
			mustDo(t, os.Rename(dir, dir+"-moved"), os.Mkdir(dir, 0o700))
		}, queue.ErrReplaced},
		{"the root became a symlink to another", "store", func(t *testing.T, dir string) {
			mustDo(t, os.Rename(dir, dir+"-moved"), os.Symlink(other(t, dir), dir))
		}, queue.ErrReplaced},
		{"the namespace was swapped", disk.NamespaceDir, swap(""), queue.ErrReplaced},
		{"the namespace is gone", disk.NamespaceDir, func(t *testing.T, dir string) {
			mustDo(t, os.Rename(filepath.Join(dir, disk.NamespaceDir), dir+"-away"))
		}, queue.ErrReplaced},
		{"the lock was swapped", disk.LockFile, swap(disk.LockFile), queue.ErrReplaced},
		{"the lock is gone", disk.LockFile, func(t *testing.T, dir string) {
			mustDo(t, os.Remove(filepath.Join(dir, disk.NamespaceDir, disk.LockFile)))
		}, queue.ErrReplaced},
		{"the lock was recreated", disk.LockFile, func(t *testing.T, dir string) {
			path := filepath.Join(dir, disk.NamespaceDir, disk.LockFile)
			mustDo(t, os.Remove(path), os.WriteFile(path, []byte(disk.BlankRecord), 0o600))
		}, queue.ErrReplaced},
		{"the format was swapped", disk.FormatFile, swap(disk.FormatFile), queue.ErrReplaced},
		{"objects/ was swapped", disk.ObjectsDir, swap(disk.ObjectsDir), queue.ErrReplaced},
		{"the state is another store's", disk.StateFile, swap(disk.StateFile), queue.ErrCorrupt},
		{"the state is gone", disk.StateFile, func(t *testing.T, dir string) {
			mustDo(t, os.Remove(filepath.Join(dir, disk.NamespaceDir, disk.StateFile)))
		}, queue.ErrCorrupt},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "store")
			o, w := storetest.Watched(t)
			s, err := holdfast.Create(t.Context(), dir, o)
			mustDo(t, err)
			defer s.Close()
			reader, err := holdfast.OpenReadOnly(t.Context(), dir, o)
			mustDo(t, err)
			defer reader.Close()
			mustEnqueue(t, s, "mail", small("a"))

			c.do(t, dir)
			before := storetest.TreeOf(t, filepath.Dir(dir))
			w.Arm(faultfs.Plan{})
			for i := range 2 {
				_, err := s.Enqueue(t.Context(), "mail", small("b"))
				storetest.WantError(t, "enqueue", err, c.want, c.names)
				_, err = s.Claim(t.Context(), "mail", queue.ClaimOptions{})
				storetest.WantError(t, "claim", err, c.want, c.names)
				_, err = reader.Status(t.Context(), queue.StatusOptions{})
				storetest.WantError(t, "status", err, c.want, c.names)
				if t.Failed() {
					t.Fatalf("in round %d", i)
				}
			}
			if n := w.Count(storetest.WriteOps...); n > 0 {
				t.Errorf("%d write operations:\n%s", n, w.Trace())
			}
			storetest.Unchanged(t, filepath.Dir(dir), before)
		})
	}
}

// A handle that is open while a later release upgrades the store changes nothing.
func TestUpgradedWhileOpen(t *testing.T) {
	ctx := t.Context()
	dir := filepath.Join(t.TempDir(), "store")
	s, err := holdfast.Create(ctx, dir, nil)
	mustDo(t, err)
	defer s.Close()
	mustEnqueue(t, s, "mail", small("acked"))
	mustDo(t, s.Ack(ctx, mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt)) // leaves an object to collect
	mustEnqueue(t, s, "mail", small("a"))
	receipt := mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt

	path := filepath.Join(dir, disk.NamespaceDir, disk.StateFile)
	later := disktest.WithValidSum(strings.Replace(string(storetest.MustRead(t, path)), `["index-`, `["index-9`, 1))
	mustDo(t, os.WriteFile(path+".new", []byte(later), 0o600), os.Rename(path+".new", path))
	before := storetest.TreeOf(t, filepath.Dir(dir))
	for name, err := range map[string]error{
		"Enqueue": second(s.Enqueue(ctx, "mail", small("b"))),
		"Ack":     s.Ack(ctx, receipt),
		"Status":  second(s.Status(ctx, queue.StatusOptions{})),
		"WaitDue": s.WaitDue(ctx, "mail"),
		"Recover": second(filestore.Of(s).Recover(ctx)),
		"Collect": second(filestore.Of(s).Collect(ctx, filestore.CollectOptions{})),
	} {
		storetest.WantError(t, name, err, queue.ErrVersion, "later release")
	}
	storetest.Unchanged(t, filepath.Dir(dir), before)

	mustDo(t, storetest.LeaveDeadOwner(dir))
	before = storetest.TreeOf(t, filepath.Dir(dir))
	storetest.WantError(t, "Recover after a crash", second(filestore.Of(s).Recover(ctx)), queue.ErrVersion, "later release")
	storetest.Unchanged(t, filepath.Dir(dir), before)
}

// Any change to state.json invalidates the cached state.
func TestChangedStateIsDetected(t *testing.T) {
	// later returns the state after one more enqueue.
	later := func(t *testing.T, s *holdfast.Store) []byte {
		other, err := holdfast.Open(t.Context(), storetest.CopyStore(t, s.Dir()), nil)
		mustDo(t, err)
		defer other.Close()
		mustEnqueue(t, other, "mail", small("b"))
		return storetest.StateTextOf(t, other.Dir())
	}
	for _, c := range []struct {
		name   string
		change func(t *testing.T, path string, s *holdfast.Store)
		check  func(t *testing.T, s *holdfast.Store)
	}{
		{"by rename", func(t *testing.T, path string, s *holdfast.Store) {
			mustDo(t, os.WriteFile(path+".new", later(t, s), 0o600), os.Rename(path+".new", path))
		}, pendingAre(2)},
		{"in place", func(t *testing.T, path string, s *holdfast.Store) {
			mustDo(t, os.WriteFile(path, later(t, s), 0o600))
		}, pendingAre(2)},
		{"in place, other revision", func(t *testing.T, path string, s *holdfast.Store) {
			text := bytes.Replace(storetest.MustRead(t, path), []byte(`"revision":"2"`), []byte(`"revision":"8"`), 1)
			text = []byte(disktest.WithValidSum(string(text)))
			mustDo(t, os.WriteFile(path, text, 0o600))
		}, func(t *testing.T, s *holdfast.Store) {
			st, err := s.Status(t.Context(), queue.StatusOptions{})
			if err != nil || st.Revision != 8 {
				t.Errorf("revision %d, %v; want 8", st.Revision, err)
			}
		}},
		{"by rename, same bytes", func(t *testing.T, path string, s *holdfast.Store) {
			mustDo(t, os.WriteFile(path+".new", storetest.MustRead(t, path), 0o600), os.Rename(path+".new", path))
		}, pendingAre(1)},
		{"truncated in place", func(t *testing.T, path string, s *holdfast.Store) {
			mustDo(t, os.Truncate(path, 300))
		}, func(t *testing.T, s *holdfast.Store) {
			_, err := s.Status(t.Context(), queue.StatusOptions{})
			storetest.WantError(t, "status", err, queue.ErrCorrupt, disk.StateFile)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "store")
			s, err := holdfast.Create(t.Context(), dir, nil)
			mustDo(t, err)
			defer s.Close()
			mustEnqueue(t, s, "mail", small("a"))
			parses := storetest.Inside(s).Session.Stats.Parses.Load()
			c.change(t, filepath.Join(dir, disk.NamespaceDir, disk.StateFile), s)
			c.check(t, s)
			if got := storetest.Inside(s).Session.Stats.Parses.Load() - parses; got != 1 {
				t.Errorf("the changed file was parsed %d times, want once", got)
			}
		})
	}
}

func pendingAre(n uint64) func(t *testing.T, s *holdfast.Store) {
	return func(t *testing.T, s *holdfast.Store) {
		t.Helper()
		st, err := s.Status(t.Context(), queue.StatusOptions{Queues: []string{"mail"}})
		if err != nil || st.Queues["mail"].Pending != n {
			t.Errorf("status %+v, %v; want %d pending", st, err, n)
		}
	}
}

// Without flock, a store can be neither created nor opened.
func TestNoFlock(t *testing.T) {
	for _, errno := range []error{syscall.ENOSYS, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.EINVAL, syscall.ENOLCK} {
		t.Run(fmt.Sprint(errno), func(t *testing.T) {
			unsupported(t, func(d *simfs.Disk) { d.SetLockError(errno) }, errno, true)

			// An open store fails until flock works again.
			d, s := storetest.SimStore(t, nil)
			mustEnqueue(t, s, "mail", small("a"))
			before := d.Tree()
			d.SetLockError(errno)
			for _, write := range writeCalls[:4] {
				storetest.WantError(t, write.name, write.do(t.Context(), s), holdfast.ErrFilesystem, "flock")
			}
			storetest.WantError(t, "status", second(s.Status(t.Context(), queue.StatusOptions{})), holdfast.ErrFilesystem, "flock")
			if after := d.Tree(); after != before {
				t.Errorf("changed:\n%s", after)
			}
			d.SetLockError(nil)
			mustEnqueue(t, s, "mail", small("b"))
		})
	}
}

// Without directory fsync, a store cannot be created or opened for writing.
func TestNoDirectorySync(t *testing.T) {
	for _, errno := range []error{syscall.EINVAL, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.ENOSYS} {
		t.Run(fmt.Sprint(errno), func(t *testing.T) {
			unsupported(t, func(d *simfs.Disk) { d.SetSyncDirError(errno) }, errno, false)
		})
	}
}

func TestNetworkFilesystem(t *testing.T) {
	unsupported(t, func(d *simfs.Disk) { d.SetSpace(fsguard.Space{Type: "nfs", Network: true}) }, nil, true)
}

// unsupported checks that every way to open a store returns ErrFilesystem.
func unsupported(t *testing.T, lack func(*simfs.Disk), errno error, readOnlyToo bool) {
	type opener struct {
		name string
		do   func(context.Context, string, *holdfast.Options) (*holdfast.Store, error)
	}
	openers := []opener{{"Create", holdfast.Create}, {"ResumeCreate", holdfast.ResumeCreate}, {"Open", holdfast.Open}, {"OpenOrCreate", holdfast.OpenOrCreate}}
	if readOnlyToo {
		openers = append(openers, opener{"OpenReadOnly", holdfast.OpenReadOnly})
	}
	for _, otherDir := range []string{"nothing", "an empty root", "a store"} {
		for _, w := range openers {
			d := storetest.NewDisk()
			switch otherDir {
			case "an empty root":
				d.MkdirAll(simDir)
			case "a store":
				s := storetest.SimCreate(t, d, nil)
				mustEnqueue(t, s, "mail", small("a"))
				s.Close()
			}
			opens := slices.Contains([]string{"Open", "OpenReadOnly"}, w.name)
			if opens && otherDir == "nothing" || w.name == "ResumeCreate" && otherDir == "nothing" {
				continue
			}
			before := d.Tree()
			lack(d)
			p := d.Process()
			s, err := w.do(t.Context(), simDir, storetest.Options(seam.Options{FS: p}))
			switch {
			case err == nil:
				t.Errorf("%s on %s: no error", w.name, otherDir)
				s.Close()
			case opens && otherDir == "an empty root" && errors.Is(err, queue.ErrNoStore):
			case !errors.Is(err, holdfast.ErrFilesystem), errno != nil && !errors.Is(err, errno):
				t.Errorf("%s on %s: %v; want %v and %v", w.name, otherDir, err, holdfast.ErrFilesystem, errno)
			}
			if after := d.Tree(); after != before {
				t.Errorf("%s on %s left\n%swant\n%s", w.name, otherDir, after, before)
			}
			if n := p.Open(); n != 0 {
				t.Errorf("%s on %s left %d descriptors open", w.name, otherDir, n)
			}
		}
	}
}
