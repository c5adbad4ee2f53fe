package sqlite

import (
	"fmt"
	"os"
	"path/filepath"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// space keeps a store usable on a disk that its own messages fill.
//
// Left alone, SQLite accepts commits into the log that do not fit into the
// database file. It can then neither checkpoint nor commit, not even a DELETE.
// So a commit that adds pages must leave enough free space for the checkpoint.
type space struct {
	path     string
	dir      fsguard.Dir
	pageSize int64 // cannot change in WAL mode

	untruncated int64 // size of the log after the last attempt to truncate it
}

const (
	// maxLogBytes is a little more than SQLite's automatic checkpoint allows with
	// the default page size.
	maxLogBytes = 5 << 20

	// reservedBytes is what enqueues leave free, for the log and for claims.
	reservedBytes = 8 << 20

	checkpointWaitMillis = 50
)

func newSpace(c *conn, path string) (*space, error) {
	s := &space{path: path}
	if err := c.run("PRAGMA page_size", &s.pageSize); err != nil {
		return nil, err
	}
	dir, err := fsguard.OS().OpenRoot(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	s.dir = dir
	return s, nil
}

// checkGrowth returns queue.ErrFull if the database file cannot grow to the given
// number of pages.
func (s *space) checkGrowth(pages int64, enqueues bool) error {
	file, err := os.Stat(s.path)
	if err != nil {
		return err
	}
	disk, err := s.dir.Space()
	if err != nil {
		return err
	}
	needed := max(pages*s.pageSize-file.Size(), 0)
	if enqueues {
		needed += reservedBytes
	}
	if disk.Free < uint64(needed) {
		return fmt.Errorf("the database cannot grow with %d bytes free; finish messages or free disk space: %w", disk.Free, queue.ErrFull)
	}
	return nil
}

// exhausted reports whether the -shm file cannot grow by another region.
func (s *space) exhausted() bool {
	const regionBytes = 32 << 10
	disk, err := s.dir.Space()
	return err == nil && disk.Free < regionBytes
}

// limitLog helps SQLite's automatic checkpoint, which never gets to restart the
// log while other connections keep reading or writing.
func (s *space) limitLog(l *loan) {
	size := s.logBytes()
	if size < s.untruncated {
		s.untruncated = 0
	}
	if size >= s.untruncated+maxLogBytes {
		checkpointAndWait(l, "TRUNCATE")
		s.untruncated = s.logBytes()
	}
}

// logBytes returns 0 on error. The next loan reports a missing log.
func (s *space) logBytes() int64 {
	info, err := os.Stat(s.path + "-wal")
	if err != nil {
		return 0
	}
	return info.Size()
}

// checkpointAndWait runs a checkpoint that briefly waits for readers. If it
// fails, the commits stay in the log, and the next checkpoint writes them again.
func checkpointAndWait(l *loan, mode string) {
	if l.busyTimeout == 0 { // setting one would remove the application's busy handler
		_ = l.checkpoint(mode)
		return
	}
	if err := l.setBusyTimeout(checkpointWaitMillis); err == nil { // release restores it
		_ = l.checkpoint(mode)
	}
}
