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
// So a commit that adds pages must leave enough free space for the checkpoint,
// and so must one that makes the log's file much longer.
type space struct {
	path     string
	dir      fsguard.Dir
	pageSize int64 // cannot change in WAL mode
}

const (
	// reservedBytes is what enqueues leave free, for the log and for claims.
	reservedBytes = 8 << 20

	// commitBytes is what other commits leave free beside an oversized log. It
	// allows for the records that one commit writes.
	commitBytes = 3 << 20

	// largePayloadBytes is the size from which payloads are checked before they
	// are written. SQLite keeps smaller ones in its cache until the commit.
	largePayloadBytes = 1 << 20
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
	unwritten, err := s.unwritten(pages)
	if err != nil {
		return err
	}
	if enqueues {
		return s.checkFree(unwritten + reservedBytes)
	}
	return s.checkFree(unwritten)
}

// checkLogGrowth returns queue.ErrFull if a transaction could take the space that
// a checkpoint needs. It must come before the first write, because the log's file
// stays longer even after a rollback.
func (s *space) checkLogGrowth(c *conn, logBytes, payloadBytes int64, enqueues bool) error {
	oversized := logBytes >= maxLogBytes
	if !oversized && payloadBytes < largePayloadBytes {
		return nil
	}
	pages, err := pageCount(c)
	if err != nil {
		return err
	}
	unwritten, err := s.unwritten(pages)
	switch {
	case err != nil:
		return err
	case oversized && enqueues:
		return s.checkFree(unwritten + payloadBytes + reservedBytes)
	case oversized || unwritten > 0:
		return s.checkFree(unwritten + payloadBytes + commitBytes)
	}
	return nil
}

// unwritten returns by how much a checkpoint will make the database file grow.
func (s *space) unwritten(pages int64) (int64, error) {
	file, err := os.Stat(s.path)
	if err != nil {
		return 0, err
	}
	return max(pages*s.pageSize-file.Size(), 0), nil
}

func (s *space) checkFree(needed int64) error {
	disk, err := s.dir.Space()
	if err != nil {
		return err
	}
	if disk.Free < uint64(needed) {
		return fmt.Errorf("the database cannot grow with %d bytes free; finish messages or free disk space: %w", disk.Free, queue.ErrFull)
	}
	return nil
}

func pageCount(c *conn) (pages int64, err error) {
	// Unlike most pragmas, this one is evaluated each time it runs.
	err = c.Query("PRAGMA page_count", nil, []any{&pages}, nil)
	return pages, err
}

// exhausted reports whether the -shm file cannot grow by another region.
func (s *space) exhausted() bool {
	const regionBytes = 32 << 10
	disk, err := s.dir.Space()
	return err == nil && disk.Free < regionBytes
}
