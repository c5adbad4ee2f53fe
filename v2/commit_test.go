//go:build unix

package holdfast_test

import (
	"bytes"
	"errors"
	"path/filepath"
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
	"example.com/holdfast/v2/internal/storetest"
)

// simSpace opens the store's namespace in a new simulated process.
func simSpace(t *testing.T, d *simfs.Disk) fsguard.Dir {
	t.Helper()
	space, err := d.Process().OpenRoot(simDir + "/" + disk.NamespaceDir)
	mustDo(t, err)
	return space
}

// hookAt returns a plan that calls do before each matching operation.
func hookAt(kind fsguard.Op, name string, do func()) faultfs.Plan {
	return faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		if op == kind && path == filepath.Join(disk.NamespaceDir, name) {
			do()
		}
		return false
	}, nil, 0)
}

// A changed state.json is detected even if its inode, size and times match.
func TestChangedStateWithSameMetadata(t *testing.T) {
	d, s, _ := wrappedSimStore(t)
	mustEnqueue(t, s, "mail", small("a"))
	storetest.WaitIdle(s)
	file, err := simSpace(t, d).OpenWrite(disk.StateFile)
	mustDo(t, err)
	text, err := fsguard.ReadAll(file, 1<<20)
	mustDo(t, err)
	changed := bytes.Replace(text, []byte(`"revision":"2"`), []byte(`"revision":"8"`), 1)
	if bytes.Equal(changed, text) {
		t.Fatalf("%s", text)
	}
	changed = []byte(disktest.WithValidSum(string(changed)))
	d.WriteRaw(storetest.InSim(disk.StateFile), changed)       // the checksum may have another length
	storetest.Inside(s).Session.Cached.Info, err = file.Info() // simulate coarse timestamps
	mustDo(t, err)
	st, err := s.Status(t.Context(), queue.StatusOptions{})
	if err != nil || st.Revision != 8 {
		t.Errorf("revision %d, %v; want 8", st.Revision, err)
	}
}

// A commit does not overwrite a state.json that was replaced while it ran.
func TestReplacedInsideACommit(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	mustEnqueue(t, s, "mail", small("a"))
	space := simSpace(t, d)
	_, info, err := createIn(space, "foreign")
	mustDo(t, err)
	w.Arm(hookAt(fsguard.OpSyncDir, disk.ObjectsDir, func() { mustDo(t, space.Rename("foreign", disk.StateFile)) }))
	_, err = s.Enqueue(t.Context(), "mail", small("b"))
	storetest.WantError(t, "enqueue", err, queue.ErrReplaced, disk.StateFile)
	if is, err := space.Lstat(disk.StateFile); err != nil || is.Identity != info.Identity {
		t.Errorf("state.json was overwritten: %+v, %v", is, err)
	}
}

func createIn(in fsguard.Dir, name string) (fsguard.File, fsguard.Info, error) {
	f, err := in.Create(name)
	if err != nil {
		return nil, fsguard.Info{}, err
	}
	info, err := f.Info()
	return f, info, err
}

// A failure that leaves the old state in place is definite and leaves no files.
func TestRenameThatDidNotHappen(t *testing.T) {
	for name, match := range map[string]func(fsguard.Op, string) bool{
		"commit point": storetest.IsCommitPoint,
		"sync":         storetest.IsStateSync,
	} {
		t.Run(name, func(t *testing.T) {
			_, s, w := wrappedSimStore(t)
			w.Arm(faultfs.FailMatching(match, syscall.EIO, 1))
			_, err := s.Enqueue(t.Context(), "mail", small("a"))
			if !errors.Is(err, syscall.EIO) || errors.Is(err, queue.ErrUncertain) {
				t.Errorf("enqueue: %v, want EIO and no uncertainty", err)
			}
			st, err := filestore.Of(s).Inspect(t.Context(), filestore.InspectOptions{Orphans: true})
			if err != nil || !st.Confirmed || st.Orphans != 0 {
				t.Errorf("status %+v, %v; want it confirmed, without orphans", st, err)
			}
			report, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{})
			if err != nil || !report.OK || report.Temps != 0 {
				t.Errorf("verify %+v, %v", report, err)
			}
		})
	}
}

// The retry must reopen objects/. The wrapper reports a second fsync on a
// descriptor whose first one failed.
func TestFailedSyncOfObjectsTriedAgain(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	mustEnqueue(t, s, "mail", small("a"))
	held := mustClaim(t, s, "mail", queue.ClaimOptions{})
	w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		return op == fsguard.OpSyncDir && path == filepath.Join(disk.NamespaceDir, disk.ObjectsDir)
	}, syscall.ENOSPC, 1))
	errs := storetest.InOneBatch(t, d, s,
		func() error { _, err := s.Enqueue(t.Context(), "mail", small("b")); return err },
		func() error { return s.SaveCheckpoint(t.Context(), held[0].Receipt, []byte(`"other"`)) },
	)
	if !errors.Is(errs[0], queue.ErrFull) || errs[1] != nil {
		t.Errorf("enqueue %v, checkpoint %v; want the first refused", errs[0], errs[1])
	}
}

// An idle handle closes state.json, so that replacing the file frees its space.
func TestNoStateIsHeldOpen(t *testing.T) {
	const pinned = 5 // root, namespace, objects/, format.json, lock
	d := simfs.NewDisk()
	p := d.Process()
	d.MkdirAll("/data")
	o := storetest.SimOptions(p)
	s, err := holdfast.Create(t.Context(), simDir, o)
	mustDo(t, err)
	defer s.Close()
	for _, id := range []string{"a", "b", "c", "d", "e", "f"} {
		mustEnqueue(t, s, "mail", small(id))
		mustDo(t, second(s.Status(t.Context(), queue.StatusOptions{})))
		storetest.WaitIdle(s)
		if n := p.Open(); n > pinned {
			t.Errorf("after %s: %d descriptors are open, want %d", id, n, pinned)
		}
	}
	if n := p.Open(); n != pinned {
		t.Errorf("%d descriptors are open, want %d", n, pinned)
	}
}

// Recover removes and counts a dead writer's temporary files.
func TestRecoverRemovesTemps(t *testing.T) {
	d, s, _ := wrappedSimStore(t)
	space := simSpace(t, d)
	temp := disk.StateTemp(disk.Token{9})
	d.WriteRaw(storetest.InSim(temp), []byte("half"))
	storetest.SetDeadOwner(d)
	recovery, err := s.Recover(t.Context())
	if err != nil || recovery.Owner == nil || recovery.TempsRemoved != 1 {
		t.Errorf("recovery %+v, %v; want one temp removed", recovery, err)
	}
	if _, err := space.Lstat(temp); err == nil {
		t.Errorf("%s still exists", temp)
	}
}
