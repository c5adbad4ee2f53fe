//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
)

// processHolders has the holders of this process.
var processHolders liveness.Registry

func (s *Store) holderKey(p *disk.Handles) liveness.Key {
	return liveness.Key{FS: s.fs, Namespace: p.NamespaceID, Store: s.id}
}

func (s *Store) newProver(p *disk.Handles) *liveness.Prover {
	return liveness.NewProver(p, func() *liveness.Holder { return s.opts.seam.Holders.Get(s.holderKey(p)) }, &s.swept)
}

// byHolderName adapts a check to the holder names that leases store.
func byHolderName(check func(disk.Token) (bool, error)) func(string) (bool, error) {
	return func(name string) (bool, error) {
		holder, _ := disk.ParseToken(name) // the zero token is neither dead nor alive
		return check(holder)
	}
}

// holder returns this process's holder name, creating its file on first use.
// The caller holds the transfer lock exclusively.
func (s *Store) holder(p *disk.Handles) (disk.Token, error) {
	key := s.holderKey(p)
	if h := s.opts.seam.Holders.Get(key); h != nil {
		return h.Name, nil
	}
	// Every commit needs an inode, so the last reserve file must keep its own.
	if _, err := p.Namespace.Lstat(disk.ReserveNames[disk.ReserveFiles-1]); errors.Is(err, fs.ErrNotExist) {
		s.session.RestoreReserve(p)
	} else if err != nil {
		return disk.Token{}, err
	}
	h, err := s.opts.seam.Holders.Create(key, p, s.rand)
	if disk.IsFull(err) {
		dead := s.newProver(p)
		dead.Sweep(s.session.Cached.State.HasLease())
		dead.Close()
		h, err = s.opts.seam.Holders.Create(key, p, s.rand)
	}
	for disk.IsFull(err) && disk.ReleaseReserve(p, 1) {
		h, err = s.opts.seam.Holders.Create(key, p, s.rand)
	}
	if errors.Is(err, ErrDirMissing) {
		return disk.Token{}, err
	}
	if err != nil {
		return disk.Token{}, disk.AsFull(fmt.Errorf("creating this process's file in %s/: %w", disk.HoldersDir, err))
	}
	return h.Name, nil
}

// Holder implements filestore.Store.
func (s admin) Holder(ctx context.Context) (*os.File, error) {
	var key liveness.Key
	err := s.submit(ctx, &call{writes: true, apply: func(v *view) error {
		key = s.holderKey(v.handles)
		_, err := s.holder(v.handles)
		return err
	}})
	if err != nil {
		return nil, err
	}
	return s.opts.seam.Holders.Get(key).File.Dup()
}
