//go:build unix

package holdfast

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// An oversized lock file is corrupt, because a blank record cannot clear it.
func TestLockFileTooLong(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	s, err := Create(t.Context(), dir, nil)
	mustDo(t, err)
	defer s.Close()
	lock := filepath.Join(dir, disk.NamespaceDir, disk.LockFile)
	mustDo(t, os.WriteFile(lock, []byte(disk.BlankRecord+" "), 0o600))
	var corrupt *CorruptError
	if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte(`1`)}); !errors.As(err, &corrupt) || corrupt.File != disk.LockFile {
		t.Errorf("enqueue: %v", err)
	}
	if _, err := s.Recover(t.Context()); !errors.Is(err, ErrCorrupt) {
		t.Errorf("recover: %v", err)
	}
	r, err := VerifyDir(t.Context(), dir, nil, VerifyOptions{})
	if err != nil || r.OK || len(r.Faults) != 1 || r.Faults[0].Code != "lock" {
		t.Errorf("verify: %+v, %v", r, err)
	}
	mustDo(t, os.WriteFile(lock, []byte(disk.BlankRecord), 0o600))
	if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte(`1`)}); err != nil {
		t.Errorf("after the operator cut it: %v", err)
	}
}
