//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// Every write happens under the exclusive lock with the owner record set, also
// when a read triggers recovery.
func TestWritesHoldExclusiveLock(t *testing.T) {
	for _, tt := range []struct {
		name string
		set  filestore.Settings
		dead bool // an owner has died
		do   func(t *testing.T, s *holdfast.Store) error
	}{
		{"enqueue", filestore.Settings{OnDeadOwner: filestore.Stop}, false, func(t *testing.T, s *holdfast.Store) error { return second(s.Enqueue(t.Context(), "mail", small("a"))) }},
		{"read with AutoRecover", filestore.Settings{OnDeadOwner: filestore.AutoRecover}, true, func(t *testing.T, s *holdfast.Store) error {
			return second(s.Status(t.Context(), queue.StatusOptions{}))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d, s, w := wrappedSimStore(t)
			mustDo(t, filestore.Of(s).Set(t.Context(), tt.set))
			if tt.dead {
				storetest.SetDeadOwner(d)
			}
			lock, err := simSpace(t, d).Open(disk.LockFile)
			mustDo(t, err)
			seen := map[fsguard.Op]bool{}
			w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool {
				switch op {
				case fsguard.OpCreate, fsguard.OpMkdir, fsguard.OpWrite, fsguard.OpSync, fsguard.OpSyncDir, fsguard.OpRename, fsguard.OpRemove:
				default:
					return false
				}
				seen[op] = true
				if free, err := lock.TryLock(fsguard.Shared); err != nil || free {
					t.Errorf("%s of %s: another process acquired the lock: %v, %v", op, path, free, err)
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
	d, s, w := wrappedSimStore(t)
	w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		return op == fsguard.OpUnlock && path == filepath.Join(disk.NamespaceDir, disk.LockFile)
	}, syscall.EIO, 1))
	mustEnqueue(t, s, "mail", small("a"))
	storetest.WaitIdle(s)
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
		d, s, w := wrappedSimStore(t)
		w.Arm(faultfs.FailMatching(lockWrite(2), syscall.EIO, 1))
		mustEnqueue(t, s, "mail", small("a"))
		w.Arm(faultfs.Plan{})
		storetest.WaitIdle(s)
		if others {
			storetest.SetDeadOwner(d)
		}
		_, err := s.Enqueue(t.Context(), "mail", small("b"))
		if others != errors.Is(err, holdfast.ErrStaleLock) || !others && err != nil {
			t.Errorf("foreign owner record %v: %v", others, err)
		}
	}
}

// A write of the owner record may take effect and still fail. The record must
// not block the next call.
func TestFailedOwnerWriteIsCleared(t *testing.T) {
	_, s, w := wrappedSimStore(t)
	for n := 1; ; n++ {
		w.Arm(faultfs.FailAfter(n, syscall.EIO))
		_, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte("1")})
		w.Arm(faultfs.Plan{})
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
func TestDeadOwnerAfterUncertainCommit(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	w.Arm(faultfs.FailMatching(storetest.LastSync(), syscall.EIO, 1))
	if _, err := s.Enqueue(t.Context(), "mail", small("a")); !errors.Is(err, queue.ErrUncertain) {
		t.Fatal(err)
	}
	storetest.SetDeadOwner(d)
	if _, err := s.Enqueue(t.Context(), "mail", small("b")); !errors.Is(err, holdfast.ErrStaleLock) {
		t.Errorf("with a foreign owner record: %v, want ErrStaleLock", err)
	}
}

// An uncertain recovery marks the dead owner's record. The handle's next call
// resolves it.
func TestUncertainRecovery(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	dead := disk.NewOwner(disk.Token{7}, storetest.SimClock.At)
	d.WriteRaw(storetest.InSim(disk.LockFile), disk.EncodeOwner(dead))
	w.Arm(faultfs.FailMatching(storetest.LastSync(), syscall.EIO, 1))
	if _, err := s.Recover(t.Context()); !errors.Is(err, queue.ErrUncertain) && !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	w.Arm(faultfs.Plan{})
	other, err := holdfast.Open(t.Context(), simDir, storetest.SimOptions(d.Process()))
	mustDo(t, err)
	defer other.Close()
	st, err := filestore.Of(other).Inspect(t.Context(), filestore.InspectOptions{})
	if err != nil || st.Owner == nil || st.Owner.Token != dead.Token || !st.Owner.Uncertain {
		t.Errorf("another process sees %+v, %v; want the dead owner's record, uncertain", st.Owner, err)
	}
	mustEnqueue(t, s, "mail", small("a"))
}

// A failed recovery keeps the dead owner's record.
func TestFailedRecovery(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	dead := disk.NewOwner(disk.Token{7}, storetest.SimClock.At)
	d.WriteRaw(storetest.InSim(disk.LockFile), disk.EncodeOwner(dead))
	w.Arm(faultfs.FailMatching(storetest.IsStateSync, syscall.EIO, 1))
	if _, err := s.Recover(t.Context()); !errors.Is(err, syscall.EIO) || errors.Is(err, queue.ErrUncertain) {
		t.Fatal(err)
	}
	var stale *holdfast.StaleLockError
	if _, err := s.Enqueue(t.Context(), "mail", small("a")); !errors.As(err, &stale) || stale.Owner.Token != dead.Token {
		t.Errorf("after it: %v, want the dead owner's record", err)
	}
	if _, err := s.Recover(t.Context()); err != nil {
		t.Errorf("retry: %v", err)
	}
}

// Any record in an unlocked lock file requires recovery, regardless of its PID.
func TestOwnerRecordRequiresRecovery(t *testing.T) {
	t.Parallel()
	tok := disk.Token{1, 2, 3}
	now := seam.SystemClock{}.Now()
	owner := func(pid int, uncertain bool) string {
		o := disk.NewOwner(tok, now)
		o.PID, o.Uncertain = pid, uncertain
		return string(disk.EncodeOwner(o))
	}
	for name, record := range map[string]string{
		"our own pid, another token": owner(os.Getpid(), false),
		"a live pid":                 owner(os.Getppid(), false),
		"no such pid":                owner(1<<31-1, false),
		"uncertain":                  owner(os.Getpid(), true),
		"empty":                      "",
		"cut":                        owner(7, false)[:40],
		"one byte short":             disk.BlankRecord[1:],
		"unparseable":                strings.Repeat("x", disk.RecordSize),
		"zeros":                      strings.Repeat("\x00", disk.RecordSize),
	} {
		t.Run(name, func(t *testing.T) {
			for _, consent := range []holdfast.DeadOwnerPolicy{holdfast.Stop, holdfast.AutoRecover} {
				s, dir := storetest.New(t, &holdfast.Options{OnDeadOwner: consent})
				ctx := t.Context()
				mustDo(t, second(s.Enqueue(ctx, "mail", small("before"))))
				lock := storetest.OpenLock(t, dir)
				mustDo(t, os.WriteFile(lock.File.Name(), []byte(record), 0o600))
				want, _ := disk.DecodeOwner([]byte(record))
				if consent == holdfast.Stop {
					storetest.MustStop(t, s, lock, want)
					if r, err := s.Recover(ctx); err != nil || r.Owner == nil || *r.Owner != want {
						t.Fatalf("recover: %+v %v", r, err)
					}
				}
				// With AutoRecover, this read performs the recovery.
				if st, err := filestore.Of(s).Inspect(ctx, filestore.InspectOptions{}); err != nil || !st.Confirmed || st.Owner != nil || st.Queues["mail"].Ready != 1 {
					t.Fatalf("status: %+v %v", st, err)
				}
				mustDo(t, second(s.Enqueue(ctx, "mail", small("after"))))
				if lock.Record(t) != disk.BlankRecord {
					t.Errorf("the record is %q", lock.Record(t))
				}
				if storetest.Inside(s).Session.Cached.State.Recoveries != 1 {
					t.Errorf("%d recoveries were counted", storetest.Inside(s).Session.Cached.State.Recoveries)
				}
			}
		})
	}
}

// Even AutoRecover waits for an owner that still holds the lock.
func TestOwnerRecordOfLiveProcess(t *testing.T) {
	s, dir := storetest.New(t, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	lock := storetest.OpenLock(t, dir)
	lock.Lock(t)
	mustDo(t, second(lock.File.WriteAt(disk.EncodeOwner(disk.NewOwner(disk.Token{9}, seam.SystemClock{}.Now())), 0)))
	before := lock.Record(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, err := s.Enqueue(ctx, "mail", small("a"))
	_, recovered := s.Recover(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(recovered, context.DeadlineExceeded) {
		t.Errorf("enqueue: %v, recover: %v", err, recovered)
	}
	if got := lock.Record(t); got != before {
		t.Errorf("the record is now %q", got)
	}
	lock.Unlock(t) // simulates the owner's death
	if _, err := s.Enqueue(t.Context(), "mail", small("a")); err != nil {
		t.Error(err)
	}
}
