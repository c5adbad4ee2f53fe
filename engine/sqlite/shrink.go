package sqlite

import (
	"fmt"
	"os"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// SQLite's automatic checkpoint never makes the log's file smaller, and cannot
// restart the log while any connection reads an earlier state. This file gives
// the space back. Its only cost for a log of normal size is one stat.

const (
	// maxLogBytes is a little more than SQLite's automatic checkpoint allows with
	// the default page size. A log of this size or more is oversized.
	maxLogBytes = 5 << 20

	// An oversized log is tried after every shrinkEvery transactions, because
	// SQLite sorts its frames for each checkpoint.
	shrinkEvery = 3

	// waitsPerGrowth limits the attempts that wait for other connections, for each
	// maxLogBytes by which the log grows.
	waitsPerGrowth = 4

	checkpointWaitMillis = 50

	endReader = "end that read (a slow backup, or an open transaction or unclosed rows in any program that uses the database)"
)

// shrinker decides when a writer tries to truncate the log.
type shrinker struct {
	skip int // transactions until the next attempt

	size   int64 // of the log when waits was last renewed
	waits  int   // left until the log has grown again
	copied int64 // frames that could be copied before the last wait
}

// afterTransaction truncates an oversized log, unless it is in use.
func (s *shrinker) afterTransaction(l *loan, log *writeAheadLog) {
	size := log.bytes()
	if size < s.size {
		*s = shrinker{}
	}
	if size < maxLogBytes {
		return
	}
	if size >= s.size+maxLogBytes {
		*s = shrinker{size: size, waits: waitsPerGrowth, copied: -1}
	}
	if s.skip > 0 {
		s.skip--
		return
	}
	s.skip = shrinkEvery - 1
	copied, _, err := l.truncateLog()
	if err != nil {
		return // the commits stay in the log, and the next checkpoint writes them again
	}
	// Short transactions that overlap leave no free moment, so wait for them. If no
	// more was copied than before the last wait, the same reader is still there.
	if log.bytes() >= maxLogBytes && s.waits > 0 && copied != s.copied {
		s.waits--
		s.copied = copied
		l.checkpointAndWait("TRUNCATE")
	}
}

// truncateLog empties the log if it can do so without waiting. It returns how
// many frames the database file has, and whether a reader is in the way. While
// another checkpoint runs, it returns errBusy.
func (l *loan) truncateLog() (copied int64, reader bool, err error) {
	// Unlike TRUNCATE, this lets others write while it copies.
	result, err := l.checkpoint("PASSIVE")
	switch {
	case err != nil:
		return 0, false, err
	case result.busy:
		return 0, false, errBusy
	case result.copied < result.frames:
		return result.copied, true, nil
	}
	truncated, err := l.checkpoint("TRUNCATE")
	if err != nil || !truncated.busy {
		return result.copied, false, err
	}
	return result.copied, l.tryWriteLock() == nil, nil // otherwise a writer is in the way
}

// tryWriteLock takes the write lock and releases it, which changes no file.
func (l *loan) tryWriteLock() error {
	return l.transact("BEGIN IMMEDIATE", func() error { return nil })
}

// checkpointAndWait runs a checkpoint that briefly waits for other connections.
// If it fails, the commits stay in the log.
func (l *loan) checkpointAndWait(mode string) {
	if l.busyTimeout == 0 { // setting one would remove the application's busy handler
		_, _ = l.checkpoint(mode)
		return
	}
	if err := l.setBusyTimeout(checkpointWaitMillis); err != nil {
		return
	}
	_, _ = l.checkpoint(mode)
	_ = l.setBusyTimeout(0) // at worst, the rest of the loan waits briefly too
}

// makeRoom frees the log after a transaction did not fit on the disk. It returns
// an error that names a long reader, if one prevents that.
func (w *writeAheadLog) makeRoom(l *loan) error {
	if w.bytes() < maxLogBytes {
		l.checkpointAndWait("RESTART") // keeps the file's blocks for the next commits
		return nil
	}
	l.checkpointAndWait("TRUNCATE")
	size := w.bytes()
	if size < maxLogBytes {
		return nil
	}
	if _, reader, err := l.truncateLog(); err != nil || !reader {
		return nil
	}
	return fmt.Errorf("%s; %s: %w", describeLongReader(size), endReader, queue.ErrFull)
}

func describeLongReader(logBytes int64) string {
	return "a long reader keeps the write-ahead log from shrinking, and it has grown to " + core.FormatBytes(logBytes)
}

// bytes returns the size of the log, or 0 on error. The next loan reports a
// missing log.
func (w *writeAheadLog) bytes() int64 {
	info, err := os.Stat(w.path)
	if err != nil {
		return 0
	}
	return info.Size()
}
