//go:build unix

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/verify"
)

type Restored = filestore.Restored

// Target describes the store that Restore creates.
type Target struct {
	FS          fsguard.FS
	Dir         string
	AllowUnsafe bool
	Now         core.Instant
	Rand        io.Reader
	Index       index.Config
	Verify      verify.Options

	// CreateReserve creates the space reserve for st, whose file has size bytes.
	CreateReserve func(namespace fsguard.Dir, st *disk.State, size int64) error
}

// fenceGap is added to the fence, so that it exceeds every fence that the
// original store can have issued since the backup.
const fenceGap = 1 << 32

// Restore builds a store under a temporary name, verifies it and renames it
// into place. After an error before the rename it removes what it created.
func Restore(ctx context.Context, from Source, t Target) (Restored, error) {
	if err := cmp.Or(ctx.Err(), t.Verify.Validate()); err != nil {
		return Restored{}, err
	}
	created, err := disk.MakeRoot(t.FS, t.Dir, true)
	if err != nil {
		return Restored{}, err
	}
	result, err := t.restore(ctx, from)
	if err != nil && created {
		disk.RemoveRoot(t.FS, t.Dir)
	}
	return result, err
}

func (t *Target) restore(ctx context.Context, from Source) (Restored, error) {
	root, err := disk.OpenRoot(t.FS, t.Dir, t.AllowUnsafe, false)
	if err != nil {
		return Restored{}, err
	}
	defer root.Close() // releases the lock
	if err := t.lockEmpty(ctx, root); err != nil {
		return Restored{}, err
	}
	result, err := t.build(ctx, from, root)
	abandon := func(cause error) (Restored, error) {
		_ = RemoveAll(root, disk.RestoringDir) // Open reports any remainder
		return Restored{}, asBackupError(cause)
	}
	if err != nil {
		return abandon(err)
	}
	if err := root.Rename(disk.RestoringDir, disk.NamespaceDir); err != nil { // the commit point
		return abandon(err)
	}
	if err := root.Sync(); err != nil {
		return Restored{}, fmt.Errorf("directory fsync failed, so the restore may not be durable; remove the store and restore again: %w", disk.SyncError(err))
	}
	return result, nil
}

// lockEmpty locks root and checks that it is empty and can be synced.
func (t *Target) lockEmpty(ctx context.Context, root fsguard.Dir) error {
	if err := disk.LockWithin(ctx, root, fsguard.Exclusive); err != nil {
		return err
	}
	switch names, err := root.ReadDir(); {
	case err != nil:
		return err
	case slices.Contains(names, disk.NamespaceDir):
		return fmt.Errorf("%s: %w", t.Dir, queue.ErrExists)
	case slices.Contains(names, disk.RestoringDir):
		return fmt.Errorf("%s: %w", t.Dir, disk.ErrInterruptedRestore)
	case len(names) > 0:
		return fmt.Errorf("%s contains %q: %w", t.Dir, names[0], queue.ErrNotEmpty)
	}
	return disk.SyncError(root.Sync())
}

// build creates a durable and verified namespace under the temporary name.
func (t *Target) build(ctx context.Context, from Source, root fsguard.Dir) (_ Restored, err error) {
	out := &output{fsys: t.FS}
	defer out.Close()
	out.dir, err = makeDir(root, disk.RestoringDir)
	if err != nil {
		return Restored{}, err
	}
	out.objects, err = makeDir(out.dir, disk.ObjectsDir)
	if err != nil {
		return Restored{}, err
	}
	old, inv, err := extract(ctx, from, out)
	if err != nil {
		return Restored{}, err
	}
	st, released, err := t.nextState(old)
	if err != nil {
		return Restored{}, err
	}
	if err := t.flushIndex(out, st, inv.Referenced); err != nil {
		return Restored{}, err
	}
	if err := t.writeNamespace(out, st); err != nil {
		return Restored{}, disk.SyncError(err)
	}
	r, err := t.readBack(ctx, out)
	return Restored{
		Store: r.Store, Revision: r.Revision, CopyOf: old.Store.String(), CopyRevision: old.Revision,
		Messages: r.Messages, Failed: r.Failed, Returned: released, OpenImports: r.OpenImports,
		Objects: r.Objects, PayloadBytes: r.PayloadBytes,
	}, cmp.Or(err, verify.FirstFault(&r))
}

// nextState returns the first state of the new store: old with a new ID, its
// removals finished and its leases released.
func (t *Target) nextState(old *disk.State) (st *disk.State, released int64, err error) {
	commit, err := disk.NewToken(t.Rand)
	if err != nil {
		return nil, 0, err
	}
	st = old.Next(commit)
	st.Resolved = nil
	st.Store, err = disk.NewToken(t.Rand)
	if err != nil {
		return nil, 0, err
	}
	err = (&core.Tx{Tables: st.Tree, Now: t.Now}).Update(func(tx *core.Tx) error {
		released = tx.Restart(fenceGap)
		return nil
	})
	return st, released, err
}

// flushIndex flushes the write buffer if nextState has filled it, and removes
// the copied objects that st no longer needs. None of them is committed yet.
func (t *Target) flushIndex(out *output, st *disk.State, copied map[disk.Token]bool) error {
	objects, err := st.Tree.Maintain(t.Index, func() (string, error) {
		name, err := disk.NewToken(t.Rand)
		return name.String(), err
	})
	if err != nil {
		return err
	}
	for _, o := range disk.AppendIndexObjects(nil, objects) {
		if err := out.put(entry{o.Name, o.File}, o.Data); err != nil {
			return err
		}
	}
	if err := out.syncWith(); err != nil { // also closes the files
		return err
	}
	needed, err := disk.ReferencedObjects(st)
	if err != nil {
		return err
	}
	for _, name := range verify.SortedTokens(copied) {
		if needed[name] {
			continue
		}
		// An object that held only cleared messages is not in the backup.
		if err := RemoveAll(out.objects, name.String()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// writeNamespace creates everything but the objects, and syncs the namespace.
func (t *Target) writeNamespace(out *output, st *disk.State) error {
	text, err := disk.EncodeState(nil, st)
	if err != nil {
		return err
	}
	if err := out.dir.Mkdir(disk.HoldersDir); err != nil {
		return err
	}
	if err := out.put(entry{file: disk.LockFile}, []byte(disk.BlankRecord)); err != nil {
		return err
	}
	if err := t.CreateReserve(out.dir, st, int64(len(text))); err != nil {
		return err
	}
	if err := out.sync(); err != nil {
		return err
	}
	return disk.WriteFirstState(out.dir, st)
}

// readBack verifies the new store from its files.
func (t *Target) readBack(ctx context.Context, out *output) (r verify.Report, err error) {
	h := &disk.Handles{Namespace: out.dir, Objects: out.objects}
	h.Format, err = out.dir.Open(disk.FormatFile)
	if err != nil {
		return r, err
	}
	defer h.Format.Close()
	h.Lock, err = out.dir.Open(disk.LockFile)
	if err != nil {
		return r, err
	}
	defer h.Lock.Close()
	stored, err := disk.ReadUnlocked(h, out.indexReader())
	if err != nil {
		return r, err
	}
	files, err := verify.List(h)
	if err != nil {
		return r, err
	}
	return verify.Run(ctx, &disk.Snapshot{State: stored.State, Objects: out.objects, Now: t.Now}, files, t.Verify)
}
