//go:build unix

package holdfast

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Every write happens under the exclusive lock with the owner record set, also
// when a read triggers recovery.
func TestChangesAreMadeAlone(t *testing.T) {
	for _, tt := range []struct {
		name string
		set  Settings
		dead bool // an owner has died
		do   func(t *testing.T, s *Store) error
	}{
		{"enqueue", Settings{OnDeadOwner: Stop}, false, func(t *testing.T, s *Store) error { return second(s.Enqueue(t.Context(), "mail", small("a"))) }},
		{"look by consent", Settings{OnDeadOwner: AutoRecover}, true, func(t *testing.T, s *Store) error {
			return second(s.Status(t.Context(), queue.StatusOptions{}))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d, s, w := onDisk(t)
			mustDo(t, s.Set(t.Context(), tt.set))
			if tt.dead {
				d.WriteRaw(crashDir+"/"+disk.NamespaceDir+"/"+disk.LockFile, disk.EncodeOwner(disk.NewOwner(disk.Token{7}, crashClock.at)))
			}
			lock, err := simSpace(t, d).Open(disk.LockFile)
			mustDo(t, err)
			seen := map[fsguard.Op]bool{}
			w.Arm(crashtest.FailMatching(func(op fsguard.Op, path string) bool {
				switch op {
				case fsguard.OpCreate, fsguard.OpMkdir, fsguard.OpWrite, fsguard.OpSync, fsguard.OpSyncDir, fsguard.OpRename, fsguard.OpRemove:
				default:
					return false
				}
				seen[op] = true
				if free, err := lock.TryLock(fsguard.Shared); err != nil || free {
					t.Errorf("%s of %s: another gets the lock: %v, %v", op, path, free, err)
					_ = lock.Unlock() // avoid a deadlock
				}
				var buf [disk.RecordSize]byte
				_, err := lock.ReadAt(buf[:], 0)
				if _, blank := disk.DecodeOwner(buf[:]); err != nil || blank && path != filepath.Join(disk.NamespaceDir, disk.LockFile) {
					t.Errorf("%s of %s without an owner's record: %v", op, path, err)
				}
				return false
			}, nil, 0))
			mustDo(t, tt.do(t, s))
			if !seen[fsguard.OpRename] || !seen[fsguard.OpSyncDir] {
				t.Errorf("saw only %v", seen)
			}
		})
	}
}

func TestFailedUnlock(t *testing.T) {
	d, s, w := onDisk(t)
	w.Arm(crashtest.FailMatching(func(op fsguard.Op, path string) bool {
		return op == fsguard.OpUnlock && path == filepath.Join(disk.NamespaceDir, disk.LockFile)
	}, syscall.EIO, 1))
	mustEnqueue(t, s, "mail", small("a"))
	waitIdle(s)
	lock, err := simSpace(t, d).Open(disk.LockFile)
	mustDo(t, err)
	if free, err := lock.TryLock(fsguard.Exclusive); err != nil || !free {
		t.Errorf("the lock is still held: %v, %v", free, err)
	}
}

// lockWrite matches the nth write to the lock file.
func lockWrite(n int) func(op fsguard.Op, path string) bool {
	return func(op fsguard.Op, path string) bool {
		if op == fsguard.OpWrite && path == filepath.Join(disk.NamespaceDir, disk.LockFile) {
			n--
			return n == 0
		}
		return false
	}
}

// The next call clears this handle's leftover owner record, but no other.
func TestRecordThatCouldNotBeBlanked(t *testing.T) {
	for _, others := range []bool{false, true} {
		d, s, w := onDisk(t)
		w.Arm(crashtest.FailMatching(lockWrite(2), syscall.EIO, 1))
		mustEnqueue(t, s, "mail", small("a"))
		w.Arm(crashtest.Plan{})
		waitIdle(s)
		if others {
			d.WriteRaw(crashDir+"/"+disk.NamespaceDir+"/"+disk.LockFile, disk.EncodeOwner(disk.NewOwner(disk.Token{7}, crashClock.at)))
		}
		_, err := s.Enqueue(t.Context(), "mail", small("b"))
		if others != errors.Is(err, ErrStaleLock) || !others && err != nil {
			t.Errorf("another's record %v: %v", others, err)
		}
	}
}

// A write of the owner record may take effect and still fail. The record must
// not block the next call.
func TestRecordThatWasWrittenInSpiteOfTheError(t *testing.T) {
	_, s, w := onDisk(t)
	for n := 1; ; n++ {
		w.Arm(crashtest.FailAfter(n, syscall.EIO))
		_, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte("1")})
		w.Arm(crashtest.Plan{})
		if err == nil || errors.Is(err, queue.ErrUncertain) {
			if n == 1 {
				t.Fatalf("no operation failed: %v", err)
			}
			return
		}
		if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte("1")}); err != nil {
			t.Fatalf("after the failure of operation %d: %v", n, err)
		}
	}
}

// A handle with an uncertain commit does not recover another owner's record.
func TestAnothersDeathAfterOurUncertainty(t *testing.T) {
	d, s, w := onDisk(t)
	w.Arm(crashtest.FailMatching(lastSync(), syscall.EIO, 1))
	if _, err := s.Enqueue(t.Context(), "mail", small("a")); !errors.Is(err, queue.ErrUncertain) {
		t.Fatal(err)
	}
	d.WriteRaw(crashDir+"/"+disk.NamespaceDir+"/"+disk.LockFile, disk.EncodeOwner(disk.NewOwner(disk.Token{7}, crashClock.at)))
	if _, err := s.Enqueue(t.Context(), "mail", small("b")); !errors.Is(err, ErrStaleLock) {
		t.Errorf("under another's record: %v, want ErrStaleLock", err)
	}
}

// An uncertain recovery marks the dead owner's record. The handle's next call
// resolves it.
func TestUncertainRecovery(t *testing.T) {
	d, s, w := onDisk(t)
	dead := disk.NewOwner(disk.Token{7}, crashClock.at)
	d.WriteRaw(crashDir+"/"+disk.NamespaceDir+"/"+disk.LockFile, disk.EncodeOwner(dead))
	w.Arm(crashtest.FailMatching(lastSync(), syscall.EIO, 1))
	if _, err := s.Recover(t.Context()); !errors.Is(err, queue.ErrUncertain) && !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	w.Arm(crashtest.Plan{})
	other, err := Open(t.Context(), crashDir, crashOptions(d.Process()))
	mustDo(t, err)
	defer other.Close()
	st, err := other.Status(t.Context(), queue.StatusOptions{})
	if err != nil || st.Owner == nil || st.Owner.Token != dead.Token || !st.Owner.Uncertain {
		t.Errorf("another process sees %+v, %v; want the dead owner's record, uncertain", st.Owner, err)
	}
	mustEnqueue(t, s, "mail", small("a"))
}

// A failed recovery keeps the dead owner's record.
func TestFailedRecovery(t *testing.T) {
	d, s, w := onDisk(t)
	dead := disk.NewOwner(disk.Token{7}, crashClock.at)
	d.WriteRaw(crashDir+"/"+disk.NamespaceDir+"/"+disk.LockFile, disk.EncodeOwner(dead))
	w.Arm(crashtest.FailMatching(isStateSync, syscall.EIO, 1))
	if _, err := s.Recover(t.Context()); !errors.Is(err, syscall.EIO) || errors.Is(err, queue.ErrUncertain) {
		t.Fatal(err)
	}
	var stale *StaleLockError
	if _, err := s.Enqueue(t.Context(), "mail", small("a")); !errors.As(err, &stale) || stale.Owner.Token != dead.Token {
		t.Errorf("after it: %v, want the dead owner's record", err)
	}
	if _, err := s.Recover(t.Context()); err != nil {
		t.Errorf("the next try: %v", err)
	}
}
