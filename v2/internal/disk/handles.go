//go:build unix

package disk

import (
	"errors"
	"fmt"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// Handles holds the open descriptors of a store. flock belongs to a descriptor,
// so each Store needs its own.
type Handles struct {
	Root      fsguard.Dir
	Namespace fsguard.Dir
	Objects   fsguard.Dir
	Format    fsguard.File // the turnstile
	Lock      fsguard.File // the transfer lock

	RootID, NamespaceID, objectsID, LockID fsguard.Identity

	accepted metadata // as of the last time that the store passed the checks of Open

	Poisoned bool // an fsync or unlock failed: close them after this commit
}

// OpenHandles opens and validates a store's directories and fixed files. It
// follows no symlink inside the store.
func OpenHandles(fsys fsguard.FS, dir string, allowUnsafe, readOnly bool) (*Handles, error) {
	p, err := openWithoutObjects(fsys, dir, allowUnsafe, readOnly)
	if err != nil {
		return nil, err
	}
	if err := p.openObjects(); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (p *Handles) openObjects() (err error) {
	p.Objects, err = OpenDir(p.Namespace, ObjectsDir)
	if err != nil {
		return err
	}
	p.accepted.objects, err = p.Objects.Info()
	p.objectsID = p.accepted.objects.Identity
	return err
}

// openWithoutObjects is like OpenHandles, but leaves Objects nil.
func openWithoutObjects(fsys fsguard.FS, dir string, allowUnsafe, readOnly bool) (*Handles, error) {
	p := &Handles{}
	done := false
	defer func() {
		if !done {
			p.Close()
		}
	}()
	var err error
	p.Root, p.accepted.root, err = openRoot(fsys, dir, allowUnsafe, readOnly)
	if err != nil {
		return nil, err
	}
	p.Namespace, p.accepted.namespace, err = openNamespace(p.Root, allowUnsafe, readOnly)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", dir, queue.ErrNoStore)
	}
	if err != nil {
		return nil, err
	}
	p.Format, err = OpenFile(p.Namespace.Open, FormatFile)
	if err != nil {
		return nil, err
	}
	open := p.Namespace.OpenWrite
	if readOnly {
		open = p.Namespace.Open
	}
	p.Lock, err = OpenFile(open, LockFile)
	if err != nil {
		return nil, err
	}
	p.accepted.format, err = p.Format.Info()
	if err != nil {
		return nil, err
	}
	p.accepted.lock, err = p.Lock.Info()
	if err != nil {
		return nil, err
	}
	p.RootID = p.accepted.root.Identity
	p.NamespaceID = p.accepted.namespace.Identity
	p.LockID = p.accepted.lock.Identity
	done = true
	return p, nil
}

// OpenRoot opens dir and checks its filesystem type, owner and permissions.
func OpenRoot(fsys fsguard.FS, dir string, allowUnsafe, readOnly bool) (fsguard.Dir, error) {
	root, _, err := openRoot(fsys, dir, allowUnsafe, readOnly)
	return root, err
}

// openRoot is like OpenRoot, and also returns the metadata that it checked.
func openRoot(fsys fsguard.FS, dir string, allowUnsafe, readOnly bool) (fsguard.Dir, fsguard.Info, error) {
	root, err := fsys.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fsguard.Info{}, fmt.Errorf("%s: %w: %w", dir, queue.ErrNoStore, err)
	}
	if err != nil {
		return nil, fsguard.Info{}, AsUnsafe(err)
	}
	if err := checkLocal(root, dir); err != nil {
		return nil, fsguard.Info{}, errors.Join(err, root.Close())
	}
	info, err := checkOwner(root, root, allowUnsafe, readOnly)
	if err != nil {
		return nil, info, errors.Join(err, root.Close())
	}
	return root, info, nil
}

// openNamespace opens the store directory and checks its owner and permissions.
// It also returns the metadata that it checked.
func openNamespace(root fsguard.Dir, allowUnsafe, readOnly bool) (fsguard.Dir, fsguard.Info, error) {
	namespace, err := OpenDir(root, NamespaceDir)
	if err != nil {
		return nil, fsguard.Info{}, err
	}
	info, err := checkOwner(root, namespace, allowUnsafe, readOnly)
	if err != nil {
		return nil, info, errors.Join(err, namespace.Close())
	}
	return namespace, info, nil
}

// checkLocal refuses a network filesystem.
func checkLocal(root fsguard.Dir, dir string) error {
	space, err := root.Space()
	if err != nil {
		return err
	}
	if space.Network {
		return fmt.Errorf("%s is on %s, a network filesystem, where locks and syncs cannot be trusted: %w", dir, space.Type, ErrFilesystem)
	}
	return nil
}

// OpenDir opens a directory of the store.
func OpenDir(in fsguard.Dir, name string) (fsguard.Dir, error) {
	d, err := in.OpenDir(name)
	return d, AsUnsafe(err)
}

// OpenFile opens a file of the store with open.
func OpenFile(open func(string) (fsguard.File, error), name string) (fsguard.File, error) {
	f, err := open(name)
	return f, AsUnsafe(err)
}

// AsUnsafe makes an error about a symlink, a hard link or an unexpected file
// type match ErrUnsafe.
func AsUnsafe(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fsguard.ErrSymlink), errors.Is(err, fsguard.ErrNotPlain), errors.Is(err, fsguard.ErrLinked):
		return fmt.Errorf("%w: %w", err, queue.ErrUnsafe)
	}
	return err
}

// ReopenObjects replaces the descriptor of objects/ after a failed fsync. A
// second fsync on the same descriptor could falsely succeed.
func (p *Handles) ReopenObjects() error {
	if !p.Poisoned {
		return nil
	}
	d, err := OpenDir(p.Namespace, ObjectsDir)
	if err != nil {
		return err
	}
	info, err := d.Info()
	if err := CheckIdentity(ObjectsDir, info, err, p.objectsID); err != nil {
		return errors.Join(err, d.Close())
	}
	_ = p.Objects.Close() // it has no unsynced data that is needed
	p.Objects = d
	return nil
}

// CheckPlain returns ErrUnsafe unless info describes a regular file with one
// link.
func CheckPlain(name string, info fsguard.Info) error {
	if !info.Plain() {
		return fmt.Errorf("%s must be a regular file with one hard link: %w", name, queue.ErrUnsafe)
	}
	return nil
}

// CheckIdentity takes the result of a stat and returns ErrReplaced unless it
// describes the file id.
func CheckIdentity(name string, info fsguard.Info, err error, id fsguard.Identity) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s was removed: %w", name, queue.ErrReplaced)
	case err != nil:
		return err
	case info.Identity != id:
		return fmt.Errorf("%s was replaced: %w", name, queue.ErrReplaced)
	}
	return nil
}

// Close closes all descriptors, which releases their locks.
func (p *Handles) Close() {
	// Nothing was written through these that a close could lose: every file that
	// matters was synced, and a failed close changes nothing about it.
	for _, d := range []fsguard.Dir{p.Objects, p.Namespace, p.Root} {
		if d != nil {
			_ = d.Close()
		}
	}
	for _, f := range []fsguard.File{p.Lock, p.Format} {
		if f != nil {
			_ = f.Close()
		}
	}
}
