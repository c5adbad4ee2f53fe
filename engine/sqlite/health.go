package sqlite

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

const (
	lockPoll = 5 * time.Millisecond

	// enqueueBytes is the growth that the smallest enqueue may need.
	enqueueBytes = 32 << 10
)

// Health implements queue.Store. It adds the findings stuck_lock and low_space.
//
// If another connection has the write lock, it watches for progress for up to
// 1.5 s. Without progress, stuck_lock is a warning until nothing has been written
// for 5 s, because a slow disk looks the same.
func (s operations) Health(ctx context.Context, o queue.HealthOptions) (queue.Health, error) {
	db := s.db
	report, err := db.examine(ctx, o)
	if err != nil {
		return queue.Health{}, err
	}
	if err := report.AddError(ctx, db.addStuckLock(ctx, report)); err != nil {
		return queue.Health{}, err
	}
	if err := report.AddError(ctx, db.addLowSpace(ctx, report, o)); err != nil {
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
		return l.transact("BEGIN IMMEDIATE", func() error { return nil })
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
// the file, and then the disk down to reservedBytes.
func (db *database) addLowSpace(ctx context.Context, report *core.Report, o queue.HealthOptions) error {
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
	supply := core.Supply{Free: reusable + max(diskFree-unwritten-reservedBytes, 0), Used: diskUsed + unwritten - reusable, Floor: enqueueBytes}
	if !supply.Low() {
		return nil
	}
	usage, err := core.StoreUsage(ctx, report, o, db.examine)
	if err != nil {
		return err
	}
	log := db.writer.space.logBytes()
	shares, payloads := core.PayloadShares(usage)
	shares = append(shares,
		core.Share{Bytes: inUse - payloads, What: "records, indexes and other tables in the database"},
		core.Share{Bytes: log, What: "write-ahead log"},
		core.Share{Bytes: diskUsed - size - log, What: "other files on the disk", Remedy: "delete other files on that disk"})
	detail := fmt.Sprintf("the database has %s of free pages, and the disk has %s free, of which enqueues leave %s, so one of more than about %s is refused",
		core.FormatBytes(reusable), core.FormatBytes(diskFree), core.FormatBytes(reservedBytes), core.FormatBytes(supply.Free))
	report.Add(core.LowSpace(supply.Severity(), detail, shares, "enlarge the disk"))
	return nil
}
