//go:build unix

// Package liveness proves that the process behind a lease is dead.
//
// Each claiming process keeps its own empty file in holders/ locked with flock,
// and its leases name that file. If another process obtains the lock, the
// kernel has closed every descriptor of the file: the holder and all children
// that inherited it are gone.
//
// Holder files are created, probed and removed only under the exclusive transfer
// lock. They are never synced, because no process survives a power loss.
package liveness

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Holder represents this process in one store.
type Holder struct {
	Name  disk.Token
	File  fsguard.File // locked
	space fsguard.Dir  // kept open so that Key.Namespace is not reused
}

// Key identifies a store within a process.
type Key struct {
	FS        fsguard.FS
	Namespace fsguard.Identity
	Store     disk.Token
}

// Registry has the holders of one process. They outlive the handles that created
// them, because closing a handle does not end its claims.
type Registry struct{ holders sync.Map } // Key → *Holder

// Get returns the holder for a store, or nil.
func (r *Registry) Get(key Key) *Holder {
	value, _ := r.holders.Load(key)
	h, _ := value.(*Holder)
	return h
}

// Has reports whether name is one of the holders.
func (r *Registry) Has(name string) bool {
	for _, value := range r.holders.Range {
		if value.(*Holder).Name.String() == name {
			return true
		}
	}
	return false
}

// Create creates and registers the holder for a store that has none.
func (r *Registry) Create(key Key, p *disk.Handles, rand io.Reader) (*Holder, error) {
	h, err := create(p, rand)
	if err != nil {
		return nil, err
	}
	r.holders.Store(key, h)
	return h, nil
}

// CloseAll releases every holder. Tests use it to simulate a process's death.
func (r *Registry) CloseAll() {
	for key, value := range r.holders.Range {
		h := value.(*Holder)
		_ = h.File.Close() // neither holds data
		_ = h.space.Close()
		r.holders.Delete(key)
	}
}

func create(p *disk.Handles, rand io.Reader) (*Holder, error) {
	name, err := disk.NewToken(rand)
	if err != nil {
		return nil, err
	}
	dir, err := openHolders(p)
	if err != nil {
		return nil, err
	}
	defer dir.Close() // read-only
	space, err := p.Namespace.OpenDir(".")
	if err != nil {
		return nil, err
	}
	file, err := dir.Create(name.String())
	if errors.Is(err, fs.ErrExist) { // not ours to remove
		return nil, errors.Join(err, space.Close())
	}
	discard := func() {
		_ = dir.Remove(name.String()) // even a failed create may have left the file
		_ = space.Close()             // read-only
	}
	if err != nil {
		discard()
		return nil, err
	}
	if err := lockHolder(file); err != nil {
		_ = file.Close() // nothing was written to it
		discard()
		return nil, err
	}
	return &Holder{name, file, space}, nil
}

func lockHolder(file fsguard.File) error {
	free, err := file.TryLock(fsguard.Exclusive)
	if err == nil && !free {
		return fmt.Errorf("%s/%s was locked by another process right after its creation: %w", disk.HoldersDir, file.Name(), queue.ErrUnsafe)
	}
	return disk.LockError(err)
}

// openHolders opens holders/, which creation makes.
func openHolders(p *disk.Handles) (fsguard.Dir, error) {
	d, err := disk.OpenDir(p.Namespace, disk.HoldersDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &disk.DirMissingError{Name: disk.HoldersDir}
	}
	return d, err
}
