package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

const (
	lockPoll = 5 * time.Millisecond

	// readerPatience is how long a reader must stay in the way of an oversized log
	// to count as long.
	readerPatience = 250 * time.Millisecond

	// enqueueBytes is the growth that the smallest enqueue may need.
	enqueueBytes = 32 << 10
)

// Health implements queue.Store. It adds the findings stuck_lock, long_reader and
// low_space.
//
// If another connection has the write lock, it watches for progress for up to
// 1.5 s. Without progress, stuck_lock is a warning until nothing has been written
// for 5 s, because a slow disk looks the same.
//
// If the write-ahead log has 5 MiB or more, Health tries to truncate it, since
// only a checkpoint shows whether a reader is in the way.
func (s operations) Health(ctx context.Context, o queue.HealthOptions) (queue.Health, error) {
	db := s.db
	report, err := db.examine(ctx, o)
	if err != nil {
		return queue.Health{}, err
	}
	if err := report.AddError(ctx, db.addStuckLock(ctx, report)); err != nil {
		return queue.Health{}, err
	}
	longReader, err := db.addLongReader(ctx, report)
	if err := report.AddError(ctx, err); err != nil {
		return queue.Health{}, err
	}
	if err := report.AddError(ctx, db.addLowSpace(ctx, report, o, longReader)); err != nil {
		return queue.Health{}, err
	}
	return report.Health(), nil
}

func (db *database) examine(ctx context.Context, o queue.HealthOptions) (*core.Report, error) {
	r := impatientReader{db}
	return core.Examine(ctx, r, core.NewClient(r, 0, 0).Status, o)
}

// impatientReader reads with a limit on the wait for locks. Writers do not block
// readers, but a process that is stopped while it recovers the log does.
type impatientReader struct{ db *database }

func (r impatientReader) Run(ctx context.Context, op *core.Op) error {
	return r.read(ctx, func(_ *conn, tx *core.Tx) error { return op.Apply(tx) })
}

func (r impatientReader) read(ctx context.Context, f func(*conn, *core.Tx) error) error {
	return r.db.readWith(ctx, whileBusyBriefly, func(l *loan) error { return r.db.view(l, f) })
}

// whileBusyBriefly calls f until it is not refused by a lock, for core.LockPatience.
// It counts the pauses, not the time, in case this process is suspended itself.
func whileBusyBriefly(ctx context.Context, f func() error) error {
	for left := core.LockPatience; ; left -= lockPoll {
		if ctx.Err() != nil {
			return whyEnded(ctx)
		}
		if err := f(); !isBusy(err) || left <= 0 {
			return err
		}
		time.Sleep(lockPoll)
	}
}

// addStuckLock tries to take the write lock, which changes no file.
func (db *database) addStuckLock(ctx context.Context, report *core.Report) error {
	if report.Unreadable() {
		return nil
	}
	written := db.lastWrite()
	err := db.readWith(ctx, whileBusyBriefly, func(l *loan) error {
		if !db.lastWrite().Equal(written) {
			return nil
		}
		return l.tryWriteLock()
	})
	if !isBusy(err) {
		return err
	}
	severity := queue.Outage
	// A negative age means that the clock was set back, and proves nothing.
	if age := db.now().Wall.Sub(written); age >= 0 && age < core.SlowCommit {
		severity = queue.Warning
	}
	report.Add(queue.Finding{
		Code: queue.FindingStuckLock, Severity: severity,
		Detail: "a connection holds the database's write lock and commits nothing",
		Remedy: fmt.Sprintf("end the open transaction, or continue or kill its process (fuser or lsof lists those that have %s open)", db.path),
	})
	return nil
}

// addLongReader adds a finding if the same reader is in the way of an oversized
// log at two looks, readerPatience apart.
func (db *database) addLongReader(ctx context.Context, report *core.Report) (found bool, err error) {
	if report.Unreadable() {
		return false, nil
	}
	first, found, err := db.findReader(ctx)
	if !found {
		return false, err
	}
	select {
	case <-time.After(readerPatience):
	case <-ctx.Done():
		return false, ctx.Err()
	}
	second, found, err := db.findReader(ctx)
	if !found || second != first {
		return false, err
	}
	report.Add(queue.Finding{
		Code: queue.FindingLongReader, Severity: queue.Warning,
		Detail: describeLongReader(db.log.bytes()),
		Remedy: fmt.Sprintf("%s; fuser or lsof lists the processes that have %s open", endReader, db.path),
	})
	return true, nil
}

// findReader returns the position of a reader that keeps an oversized log from
// being truncated.
func (db *database) findReader(ctx context.Context) (position int64, found bool, err error) {
	if db.log.bytes() < maxLogBytes {
		return 0, false, nil
	}
	// This is repeated while another connection runs a checkpoint.
	err = db.readWith(ctx, whileBusyBriefly, func(l *loan) (err error) {
		position, found, err = l.truncateLog()
		return err
	})
	if isBusy(err) || errors.Is(err, queue.ErrFull) || errors.Is(err, queue.ErrReadOnly) {
		return 0, false, nil
	}
	return position, found, err
}

// lastWrite returns when a commit or a checkpoint last wrote. Unlike the
// revision, it includes the application's own transactions.
func (db *database) lastWrite() (last time.Time) {
	for _, name := range []string{db.path, db.path + "-wal"} {
		if info, err := os.Stat(name); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
}

// addLowSpace applies the rule of space.checkGrowth: enqueues use the free pages of
// the file, and then the disk down to reservedBytes. Beside a long reader every
// page is written to the end of the log, so free pages do not help.
func (db *database) addLowSpace(ctx context.Context, report *core.Report, o queue.HealthOptions, longReader bool) error {
	if report.Unreadable() {
		return nil
	}
	var pages, freePages, size, diskFree, diskUsed int64
	err := impatientReader{db}.read(ctx, func(c *conn, _ *core.Tx) error {
		info, err := os.Stat(db.path)
		if err != nil {
			return err
		}
		disk, err := db.writer.space.dir.Space() // Close waits for this read
		size = info.Size()
		diskFree = int64(min(disk.Free, math.MaxInt64/4))
		diskUsed = int64(min(disk.Used, math.MaxInt64/4))
		return cmp.Or(err, c.run("PRAGMA page_count", &pages), c.run("PRAGMA freelist_count", &freePages))
	})
	if err != nil {
		return err
	}
	inUse := (pages - freePages) * db.writer.space.pageSize
	reusable := freePages * db.writer.space.pageSize
	unwritten := max(pages*db.writer.space.pageSize-size, 0) // only in the log so far
	log := db.log.bytes()
	spare := diskFree - unwritten - reservedBytes
	supply := core.Supply{Free: reusable + max(spare, 0), Used: diskUsed + unwritten - reusable, Floor: enqueueBytes}
	detail := fmt.Sprintf("the database has %s of free pages, and the disk has", core.FormatBytes(reusable))
	logShare := core.Share{Bytes: log, What: "write-ahead log"}
	if longReader {
		supply.Free -= reusable
		detail = "the disk has"
		logShare.What += ", which a long reader keeps from shrinking"
		logShare.Remedy = endReader
	}
	if !supply.Low() {
		return nil
	}
	usage, err := core.StoreUsage(ctx, report, o, db.examine)
	if err != nil {
		return err
	}
	shares, payloads := core.PayloadShares(usage)
	shares = append(shares,
		core.Share{Bytes: inUse - payloads, What: "records, indexes and other tables in the database"},
		logShare,
		core.Share{Bytes: diskUsed - size - log, What: "other files on the disk", Remedy: "delete other files on that disk"})
	detail += fmt.Sprintf(" %s free, of which enqueues leave %s, so one of more than about %s is refused",
		core.FormatBytes(diskFree), core.FormatBytes(reservedBytes+unwritten), core.FormatBytes(supply.Free))
	finding := core.LowSpace(supply.Severity(), detail, shares, "enlarge the disk")
	if longReader && reusable+max(spare+log, 0) >= enqueueBytes {
		finding.Remedy = endReader // until then, deleting messages only adds to the log
	}
	report.Add(finding)
	return nil
}
