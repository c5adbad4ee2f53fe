//go:build unix

package simfs

import (
	"math"

	"example.com/holdfast/internal/fsguard"
)

// SetSpace sets the result of Space. A nonzero s.Free is passed to SetFree.
func (d *Disk) SetSpace(s fsguard.Space) {
	d.mu.Lock()
	d.conf.space = s
	d.mu.Unlock()
	if s.Free > 0 {
		d.SetFree(s.Free)
	}
}

// SetFree sets the free space in bytes. Writes beyond it fail with ENOSPC, as
// do Create and Mkdir at zero. A file's space is freed once it is unlinked and
// closed.
func (d *Disk) SetFree(bytes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.conf.capacity = d.used + min(bytes, math.MaxInt64-d.used)
}

// SetReadOnly makes changes and OpenWrite fail with EROFS. Locks and syncs
// still work, as on a read-only mount.
func (d *Disk) SetReadOnly(on bool) { d.set(func(c *conf) { c.readOnly = on }) }

// SetLockError makes Lock and TryLock fail with err. Nil restores them.
func (d *Disk) SetLockError(err error) { d.set(func(c *conf) { c.lockErr = err }) }

// SetSyncDirError makes directory syncs fail with err and have no effect.
func (d *Disk) SetSyncDirError(err error) { d.set(func(c *conf) { c.dirErr = err }) }

// SetZeroSizes makes Info.Size of every file 0, as some filesystems do.
func (d *Disk) SetZeroSizes(on bool) { d.set(func(c *conf) { c.zeroSizes = on }) }

// SetSyncRetryable lets a later sync persist changes whose first sync failed. By
// default they never become durable.
func (d *Disk) SetSyncRetryable(on bool) { d.set(func(c *conf) { c.syncRetryable = on }) }

// SetLinkError makes Link fail with err.
func (d *Disk) SetLinkError(err error) { d.set(func(c *conf) { c.linkErr = err }) }

// SetMoveNewError makes MoveNew fail with err.
func (d *Disk) SetMoveNewError(err error) { d.set(func(c *conf) { c.moveNewErr = err }) }

// SetLinksAreSymlinks emulates Link as proot does on Android: the file is
// renamed to ".l2s." + name and both names become symlinks to it.
func (d *Disk) SetLinksAreSymlinks(on bool) { d.set(func(c *conf) { c.linksAreSymlinks = on }) }

func (d *Disk) set(change func(*conf)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.conf)
}
