//go:build unix

package holdfast

import (
	"errors"
	"io/fs"
	"path"

	"example.com/holdfast/internal/fsguard"
)

// Retirement removes the pending name after a hard-link claim. A plain unlink
// could lose an entry, because producers replace that name without the lock.
// Instead the file is moved into a record directory and compared with the claim
// by device and inode. If it is newer, it is restored, unless an even newer
// entry has arrived. Recovery infers the step from the files:
//
//	.fs-safe-retirements/               permanent
//	.fs-safe-retirements/ID.json/       if empty, not started or already resolved
//	.fs-safe-retirements/ID.json/entry  moved but unresolved

// recover completes an interrupted retirement. It must run before any other
// step of a transition.
func (t *transfer) recover() error {
	root, err := openIn(t.q, retirementsDir)
	if root == nil || err != nil {
		return err
	}
	defer root.Close()
	record, err := openIn(root, t.pending)
	if record == nil || err != nil {
		return err
	}
	defer record.Close()
	return t.finish(root, record)
}

// openIn opens the subdirectory name, or returns nil if it does not exist.
func openIn(dir fsguard.Dir, name string) (fsguard.Dir, error) {
	sub, err := dir.OpenDir(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if notPlain(err) {
		return nil, &Error{File: path.Join(dir.Name(), name), What: ErrPathMismatch, Why: "a retirement record must be a directory", Err: err}
	}
	if err != nil {
		return nil, err
	}
	return sub, nil
}

// finish restores or discards the file in record, then removes the record.
func (t *transfer) finish(root, record fsguard.Dir) error {
	inside, err := record.ReadDir()
	switch {
	case err != nil:
		return err
	case len(inside) == 0:
		return t.removeRecord(root)
	case len(inside) != 1 || inside[0] != retiredEntry:
		return t.ambiguous("must contain exactly one entry")
	}
	taken, exists, err := lstat(record, retiredEntry)
	if err != nil {
		return err
	}
	if exists && !taken.Mode.IsRegular() {
		return t.ambiguous("contains a file that is not regular")
	}
	claim, claimed, err := regular(t.q, t.processing, ErrPathMismatch)
	if err != nil {
		return err
	}
	if !exists || !claimed {
		return t.ambiguous("has no matching claim")
	}
	if taken.Identity != claim.Identity {
		gone, err := t.restore(record, taken, claim)
		if err != nil {
			return err
		}
		if gone {
			return errors.Join(syncDir(record, retirementsDir+"/"+t.pending), t.removeRecord(root))
		}
	}
	// The file is the claim itself, was restored or was superseded, so removing
	// this name loses nothing.
	if err := record.Remove(retiredEntry); err != nil {
		return err
	}
	if err := syncDir(record, retirementsDir+"/"+t.pending); err != nil {
		return err
	}
	return t.removeRecord(root)
}

func (t *transfer) ambiguous(why string) error {
	return &Error{File: path.Join(retirementsDir, t.pending), What: ErrPathMismatch,
		Why: "the retirement record " + why + "; docs/format-v1.md describes valid records"}
}

// restore returns a newer generation from record to the pending name, unless it
// was superseded. gone reports whether that emptied the record.
func (t *transfer) restore(record fsguard.Dir, taken, claim fsguard.Info) (gone bool, err error) {
	for range 2 {
		exists, is, err := regular(t.q, t.pending, ErrPathMismatch)
		switch {
		case err != nil:
			return false, err
		case is && exists.Identity == taken.Identity:
			return false, t.sync() // restored earlier, but perhaps not synced
		case is && exists.Identity == claim.Identity && exists.Links == 2:
			// Power loss undid the producer's rename but kept the move into the
			// record. That Enqueue never succeeded, so make its file temporary
			// again.
			if err := record.Move(retiredEntry, t.q, tempName(t.s.opts.TempPrefix)); err != nil {
				return false, err
			}
			return true, t.sync()
		case is && exists.Links > 1:
			return false, &Error{File: t.pending, What: ErrPathMismatch, Why: "the newer entry has several links, so its identity is ambiguous"}
		case is:
			// Superseded. Sync the producer's rename before dropping the older
			// entry, or power loss could lose both.
			return false, t.sync()
		}
		err = t.place(record, retiredEntry, t.q, t.pending)
		if errors.Is(err, fs.ErrExist) {
			continue // lost a race with a producer
		}
		if err != nil {
			return false, err
		}
		return t.s.opts.ClaimBy == RenameNoReplace, t.sync()
	}
	return false, &Error{File: t.pending, What: ErrPathMismatch, Why: "keeps appearing and disappearing; check for a consumer that bypasses the lock"}
}

func (t *transfer) removeRecord(root fsguard.Dir) error {
	if err := root.RemoveDir(t.pending); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncDir(root, retirementsDir)
}

// retire removes the pending name of an entry that has been claimed.
func (t *transfer) retire() error {
	if err := t.recover(); err != nil {
		return err
	}
	if err := t.q.Mkdir(retirementsDir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	// Another process may have made the directory and not synced it.
	if err := t.sync(); err != nil {
		return err
	}
	root, err := t.q.OpenDir(retirementsDir)
	if notPlain(err) {
		return &Error{File: retirementsDir, What: ErrPathMismatch, Why: "not a directory", Err: err}
	}
	if err != nil {
		return err
	}
	defer root.Close()
	if err := root.Mkdir(t.pending); err != nil {
		return err
	}
	if err := syncDir(root, retirementsDir); err != nil {
		return err
	}
	record, err := root.OpenDir(t.pending)
	if err != nil {
		return err
	}
	defer record.Close()
	err = t.q.Move(t.pending, record, retiredEntry)
	if errors.Is(err, fs.ErrNotExist) {
		return t.removeRecord(root)
	}
	if err != nil {
		return err
	}
	if err := syncDir(record, retirementsDir+"/"+t.pending); err != nil {
		return err
	}
	if err := t.sync(); err != nil {
		return err
	}
	return t.finish(root, record)
}
