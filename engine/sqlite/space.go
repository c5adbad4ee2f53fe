package sqlite

import (
	"cmp"
	"fmt"
	"path/filepath"
	"time"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// space keeps a store usable on a full disk.
//
// Left alone, SQLite accepts commits into the log that do not fit into the
// database file. It can then neither checkpoint nor commit, not even a DELETE.
// So the file grows before each commit that needs it. A checkpoint then needs
// no space, and makes the log reusable.
type space struct {
	conn     *conn
	dir      fsguard.Dir
	file     vfs.FileSizeHint
	pageSize int64

	logBytes     int64 // after the last commit
	checkpointed int64 // logBytes at the last checkpoint, unless the log has restarted
}

const (
	growthStep     = 256 << 10
	maxLogBytes    = 4 << 20
	reservedBytes  = 2 * maxLogBytes // that enqueues leave free, for the log and for claims
	checkpointWait = 50 * time.Millisecond
)

func newSpace(c *conn, path string) (*space, error) {
	file, err := fileOf[vfs.FileSizeHint](c, sqlite3.FCNTL_FILE_POINTER)
	s := &space{conn: c, file: file}
	if err := cmp.Or(err, c.run("PRAGMA page_size", &s.pageSize)); err != nil {
		return nil, err
	}
	c.raw.WALHook(func(_ *sqlite3.Conn, _ string, pages int) error {
		s.logBytes = int64(pages) * s.pageSize
		return nil
	})
	s.dir, err = fsguard.OS().OpenRoot(filepath.Dir(path))
	return s, err
}

// allocate extends the database file to the size that the open transaction needs.
func (s *space) allocate(enqueues bool) error {
	var pages int64
	size, err := s.file.Size()
	if err := cmp.Or(err, s.conn.run("PRAGMA page_count", &pages)); err != nil || pages*s.pageSize <= size {
		return err
	}
	disk, err := s.dir.Space()
	if err != nil {
		return err
	}
	growth := pages*s.pageSize - size
	switch {
	case disk.Free >= uint64(growth+reservedBytes):
		growth += growthStep
	case enqueues || disk.Free < uint64(growth):
		return fmt.Errorf("the database cannot grow with %d bytes free; finish messages or free disk space: %w", disk.Free, queue.ErrFull)
	}
	return s.file.SizeHint(size + growth)
}

// limitLog replaces SQLite's automatic checkpoint, which never gets to restart
// the log while other connections keep reading or writing.
func (s *space) limitLog() {
	if s.logBytes < s.checkpointed {
		s.checkpointed = 0
	}
	if s.logBytes >= s.checkpointed+maxLogBytes {
		s.checkpoint()
	}
}

// checkpoint copies the log into the database file. If that fails, the commits
// stay in the log, and the next checkpoint writes them again.
func (s *space) checkpoint() {
	raw := s.conn.raw
	_ = raw.BusyTimeout(checkpointWait) // cannot fail on an open connection
	if _, _, err := raw.WALCheckpoint("main", sqlite3.CHECKPOINT_RESTART); err == nil {
		s.logBytes = 0
	}
	s.checkpointed = s.logBytes
	_ = raw.BusyTimeout(0) // likewise
}
