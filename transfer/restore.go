package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// Restore fills a store of any engine from a backup. The store must be empty or
// hold an interrupted transfer, which Restore discards; create it with the
// engine's Options.ForRestore. The result differs from the original in three ways:
//
//   - It has its own ID, so it refuses the original's receipts.
//   - Processing messages are pending, and those attempts are not counted.
//   - Its fence is 2^32 higher, to exceed what the original has issued since.
//
// On nil the store is durable, verified and open. After an error or a crash it is
// unchanged or closed, and Restore may be called again. Only if the last commit
// was interrupted may it be complete.
//
// Errors include queue.ErrNotEmpty and [ErrBackup]. A backup with an unfinished v1
// import needs a file store, or Restore returns queue.ErrImporting.
func Restore(ctx context.Context, r io.Reader, to queue.Store, o Options) (BackupReport, error) {
	dst, err := endpointOf(to)
	if err != nil {
		return BackupReport{}, err
	}
	return restore(ctx, r, dst, o.withDefaults())
}

func restore(ctx context.Context, r io.Reader, to endpoint, o Options) (BackupReport, error) {
	in, err := newBackupReader(r)
	if err != nil {
		return BackupReport{}, &SourceError{err}
	}
	if in.Header.Store == to.id { // it would accept the old receipts
		return BackupReport{}, errUsed
	}
	var from source = backupSource{in, o.pageSize}
	if to.file == nil {
		from = withoutImports{from}
	}
	d, s, err := fillClosed(ctx, from, to, o)
	if errors.Is(err, queue.ErrDamaged) {
		return BackupReport{}, fmt.Errorf("%w: %w", ErrBackup, err)
	}
	if err != nil {
		return BackupReport{}, err
	}
	err = to.Check(ctx) // the checksums do not prove that the records fit together
	if errors.Is(err, queue.ErrCorrupt) || errors.Is(err, core.ErrInconsistent) {
		return BackupReport{}, &SourceError{fmt.Errorf("%w: %w", ErrBackup, err)}
	}
	if err != nil {
		return BackupReport{}, err
	}
	if to.file != nil && in.Header.OnDeadOwner != "" {
		if err := to.file.Set(ctx, filestore.Settings{OnDeadOwner: filestore.DeadOwnerPolicy(in.Header.OnDeadOwner)}); err != nil {
			return BackupReport{}, err
		}
	}
	if err := d.open(ctx, s.skipped); err != nil {
		return BackupReport{}, err
	}
	report := s.report()
	report.Released = in.End.Released
	return BackupReport{in.Header.Store, in.Header.Taken, report.Totals, report.Skipped}, nil
}

// fenceGap is added to the fence, so that it exceeds every fence that the
// original store can have issued since the backup.
const fenceGap = 1 << 32

// backupSource reads the records of a backup, and raises its fence.
type backupSource struct {
	in       *backupReader
	pageSize int
}

func (b backupSource) read(_ context.Context, yield func(page) error) error {
	var p page
	var fence uint64
	for start := b.in.Offset(); ; {
		e, err := b.in.Read()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		if n, ok := e.Value.(uint64); ok {
			fence = n
			continue
		}
		p.records = append(p.records, e.Record)
		p.skip(e.Key, e.Skipped...)
		if len(p.records) < b.pageSize && b.in.Offset()-start < core.ExportBytes {
			continue
		}
		p.next = e.Key
		if err := yield(p); err != nil {
			return err
		}
		p = page{}
		start = b.in.Offset()
	}
	if fence <= core.MaxNumber-fenceGap {
		fence += fenceGap
	}
	p.records = append(p.records, core.FenceRecord(fence))
	return yield(p)
}

// CheckBackupHeader reads the start of r and returns nil if it is the header of
// a backup that [Restore] can read. Use it to refuse a wrong file before
// creating a store for it. It checks no records, and may read past the header.
// Its error is a [SourceError] that wraps [ErrBackup] or the error of r.
func CheckBackupHeader(r io.Reader) error {
	if _, err := newBackupReader(r); err != nil {
		return &SourceError{Err: err}
	}
	return nil
}
