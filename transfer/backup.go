package transfer

import (
	"context"
	"io"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// BackupReport describes a backup that was written or restored.
type BackupReport struct {
	Store string    `json:"store"` // ID of the store that was backed up
	Taken time.Time `json:"taken"`
	Totals
	Skipped []Skipped `json:"skipped,omitempty"`
}

// Backup writes one consistent state of a store to w, in the format of
// docs/format-backup.md. It never writes to from, which may be read-only. Making
// the output durable is up to the caller; [BackupFile] does that for a file.
//
// File, SQLite and memory stores keep working meanwhile. A file store collects no
// garbage until Backup returns, and SQLite lends it one connection of the pool.
// A Redis store must not change, or Backup returns [ErrSourceChanged]. Workers
// that only wait change nothing.
//
// Other errors include queue.ErrDamaged (see Options.SkipDamaged), queue.ErrCorrupt
// and queue.ErrNeedsOperator. [Restore] refuses what was written before an error.
func Backup(ctx context.Context, from queue.Store, w io.Writer, o Options) (BackupReport, error) {
	src, err := endpointOf(from)
	if err != nil {
		return BackupReport{}, err
	}
	o = o.withDefaults()
	header := backupHeader{Store: src.id, Taken: time.Now().UTC().Truncate(time.Millisecond)}
	if src.file != nil {
		settings, err := src.file.Settings(ctx)
		if err != nil {
			return BackupReport{}, &SourceError{err}
		}
		header.OnDeadOwner = string(settings.OnDeadOwner)
	}
	out, err := newBackupWriter(w, header)
	if err != nil {
		return BackupReport{}, err
	}
	var s summary
	var moveErr error
	err = src.Snapshot(ctx, func(snapshot core.Exporter) error {
		records, err := newStoreSource(ctx, snapshot, o)
		if err != nil {
			return err
		}
		s, moveErr = move(ctx, records, backupSink{out}, o, func(done int64) { o.Progress(Copying, done, 0) })
		return nil
	})
	if err != nil {
		return BackupReport{}, &SourceError{err}
	}
	if moveErr != nil {
		return BackupReport{}, moveErr
	}
	if err := s.checkCounts(); err != nil {
		return BackupReport{}, err
	}
	r := s.report()
	if err := out.Close(backupEnd{Released: r.Released}); err != nil {
		return BackupReport{}, err
	}
	return BackupReport{header.Store, header.Taken, r.Totals, r.Skipped}, nil
}

type backupSink struct{ out *backupWriter }

func (b backupSink) write(_ context.Context, p page) error {
	for _, r := range p.records {
		if err := b.out.Write(backupEntry{Record: r, Skipped: p.skipped[r.Key]}); err != nil {
			return err
		}
	}
	return nil
}
