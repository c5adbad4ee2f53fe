//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Health implements queue.Store. It adds the findings stuck_lock, needs_recovery,
// damaged_index and low_space, and never recovers the store.
//
// It reads the last commit through descriptors of its own, so it does not wait
// behind this handle's other calls. If the lock is taken, it watches for progress
// for up to 1.5 s. Without progress, stuck_lock is a warning until the commit is
// 5 s old, because a slow disk looks the same.
func (s operations) Health(ctx context.Context, o queue.HealthOptions) (queue.Health, error) {
	check := &healthCheck{store: s.handle}
	defer check.close()
	report, err := check.examine(ctx, o)
	if err != nil {
		return queue.Health{}, err
	}
	if check.view != nil { // otherwise the report says why the store is unreadable
		check.addDamage(report)
		if err := report.AddError(ctx, check.addHolders(report)); err != nil {
			return queue.Health{}, err
		}
		if err := report.AddError(ctx, check.addLock(ctx, report)); err != nil {
			return queue.Health{}, err
		}
		if err := report.AddError(ctx, check.addSpace(ctx, report, o)); err != nil {
			return queue.Health{}, err
		}
	}
	return report.Health(), nil
}

// healthCheck is one call of Health. It implements core.Runner for reads.
type healthCheck struct {
	store   *Store
	handles *disk.Handles
	view    *view // nil until the state has been read
}

func (c *healthCheck) close() {
	if c.handles != nil {
		c.handles.Close()
	}
}

func (c *healthCheck) examine(ctx context.Context, o queue.HealthOptions) (*core.Report, error) {
	return core.Examine(ctx, c, core.NewClient(c, 0, 0).Status, o)
}

// Run reads without any lock. Locking objects/ would make a concurrent Collect
// give up. Objects never change, so a read that succeeds is valid, and one that
// fails is repeated if Collect may have deleted its objects.
func (c *healthCheck) Run(ctx context.Context, op *core.Op) error {
	for range maxReadings {
		if err := c.load(ctx); err != nil {
			return err
		}
		err := c.store.applyUnlocked(c.view, func(v *view) error { return v.tx.View(op.Apply) })
		if err == nil || !errors.Is(c.view.checkCurrent(), errMoved) {
			return err
		}
		c.view = nil
	}
	return fmt.Errorf("%s changed during each of %d reads: %w", disk.StateFile, maxReadings, ErrBusy)
}

// load opens the store and reads its state, unless that has been done.
func (c *healthCheck) load(ctx context.Context) (err error) {
	s := c.store
	if err := ctx.Err(); err != nil {
		return err
	}
	if s.batcher.State().Closed {
		return queue.ErrClosed
	}
	if c.handles == nil {
		// In the handle's own mode, to notice a disk that has become read-only.
		c.handles, err = s.session.Reopen(s.readOnly)
		if err != nil {
			return err
		}
	}
	if c.view == nil {
		c.view, err = s.unlockedView(c.handles)
	}
	return err
}

// addDamage adds a finding for each index object that stops compaction. Collect
// deletes nothing while there is one, so the read needs no lock.
func (c *healthCheck) addDamage(report *core.Report) {
	for _, d := range c.view.base.Tree.Damaged() {
		report.Add(queue.Finding{
			Code: queue.FindingDamagedIndex, Severity: queue.Problem,
			Detail: fmt.Sprintf("%s is damaged (%s); calls that need its records fail, and no space is freed", disk.IndexPath(d.Object), d.Reason),
			Remedy: "put that file back from a copy of the store; or stop all programs and move what is intact into a new store with holdfast salvage",
		})
	}
}

// addHolders adds a finding if claims fail because holders/ is missing.
func (c *healthCheck) addHolders(report *core.Report) error {
	if _, err := c.handles.Namespace.Lstat(disk.HoldersDir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	report.Add(queue.Finding{
		Code: queue.FindingNeedsRecovery, Severity: queue.Outage,
		Detail: "claims fail because the directory " + disk.HoldersDir + "/ is missing; no message is lost",
		Remedy: "run holdfast recover",
	})
	return nil
}

// addLock adds the findings about the transfer lock.
func (c *healthCheck) addLock(ctx context.Context, report *core.Report) error {
	state, err := disk.ProbeLock(ctx, c.handles, core.LockPatience)
	if err != nil {
		return err
	}
	if state.Dead != nil {
		report.Add(c.needsRecovery(*state.Dead))
	}
	if f, stuck := c.stuckLock(state); stuck {
		report.Add(f)
	}
	return nil
}

func (c *healthCheck) needsRecovery(dead Owner) queue.Finding {
	s := c.store
	f := queue.Finding{
		Code: queue.FindingNeedsRecovery, Severity: queue.Outage, Since: dead.Since,
		Detail: (&StaleLockError{Owner: dead}).Reason(),
		Remedy: "run holdfast recover; to recover unattended in future, run holdfast set on_dead_owner=recover",
	}
	consent := c.view.base.Settings.OnDeadOwner == filestore.AutoRecover ||
		!s.readOnly && s.opts.OnDeadOwner == AutoRecover || s.session.LeftRecord(dead)
	if consent {
		f.Severity = queue.Warning
		f.Remedy = "the next change recovers the store; to do it now, run holdfast recover"
	}
	return f
}

func (c *healthCheck) stuckLock(state disk.LockState) (f queue.Finding, stuck bool) {
	f = queue.Finding{Code: queue.FindingStuckLock, Severity: queue.Outage}
	file := disk.LockFile
	switch owner := state.Owner; {
	case state.Blocker == disk.NoBlocker:
		return f, false
	case state.Blocker == disk.Waiter:
		f.Detail = "a process that was waiting for the lock does not take it, and all others queue behind it"
		file = disk.FormatFile
	case state.Blocker == disk.Reader:
		f.Detail = "a reader holds the lock and does not finish"
	case owner == nil || owner.Token == "":
		f.Detail = "a writer holds the lock and commits nothing"
	default:
		// A negative age means that the clock was set back, and proves nothing.
		if age := c.store.now().Wall.Sub(owner.Since); age >= 0 && age < core.SlowCommit {
			f.Severity = queue.Warning
		}
		f.Since = owner.Since
		f.Detail = fmt.Sprintf("pid %d on %s holds the lock and has not finished the commit that it began at %s",
			owner.PID, owner.Host, owner.Since.Format(time.RFC3339))
		f.Remedy = fmt.Sprintf("if that process is stopped, continue it (kill -CONT %d) or kill it and run holdfast recover; otherwise check the disk", owner.PID)
		return f, true
	}
	f.Remedy = fmt.Sprintf("find the stopped process among those that have %s open (fuser or lsof lists them), and continue or kill it",
		filepath.Join(c.store.dir, disk.NamespaceDir, file))
	return f, true
}

// addSpace adds the finding about disk space and inodes.
func (c *healthCheck) addSpace(ctx context.Context, report *core.Report, o queue.HealthOptions) error {
	capacity, err := c.store.session.Capacity(c.handles)
	if err != nil || !capacity.Low() {
		return err
	}
	usage, err := core.StoreUsage(ctx, report, o, c.examine)
	if err != nil || c.view == nil {
		return err
	}
	bytes, inodes := capacity.Bytes, capacity.Inodes
	severity := max(bytes.Severity(), inodes.Severity())
	detail := fmt.Sprintf("the disk has %s free, and an enqueue needs %s", core.FormatBytes(bytes.Free), core.FormatBytes(bytes.Floor))
	lacksInodes := inodes.Severity() > bytes.Severity()
	if lacksInodes {
		detail = fmt.Sprintf("the disk has %d of %d inodes free, and an enqueue needs %d", inodes.Free, inodes.Free+inodes.Used, inodes.Floor)
	}
	if severity == queue.Problem && !disk.CanCommit(c.handles, capacity) {
		severity = queue.Outage
		detail += "; the reserve is used up, so claims and acks fail too"
	}

	shares, payloads := core.PayloadShares(usage)
	const collect = "run holdfast collect, or pass --collect-every to work or serve"
	const deleteOthers = "delete other files on that disk"
	store, measured := disk.MeasureStore(c.handles)
	last := "enlarge the disk. Finished or deleted messages free their space only after holdfast collect"
	switch {
	case !measured:
		detail += "; the store has too many files to measure here"
		last = collect + " (--dry-run shows what it would free); or " + deleteOthers
	case lacksInodes:
		// Sizes do not show what uses the inodes. Collect frees them in any case,
		// because it also packs small live payloads together.
		own := min(2*store.Objects, inodes.Used)
		detail += fmt.Sprintf("; the store's objects use %d, and other files %d", own, inodes.Used-own)
		last = collect + "; or " + deleteOthers
	default:
		garbage := store.ObjectBytes - payloads - c.view.base.Tree.Stored().Bytes
		shares = append(shares,
			core.Share{Bytes: garbage, What: "garbage (an estimate)", Remedy: collect},
			core.Share{Bytes: bytes.Used - store.ObjectBytes - store.OtherBytes, What: "other files on the disk", Remedy: deleteOthers})
	}
	report.Add(core.LowSpace(severity, detail, shares, last))
	return nil
}
