//go:build unix

package simfs

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"example.com/holdfast/internal/fsguard"
)

// These methods set up a disk for a test. They bypass permissions, need no
// process and are durable at once. They panic if the request is impossible.

// MkdirAll makes the directory at p and those above it, mode 0700.
func (d *Disk) MkdirAll(p string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	at := d.root
	for part := range strings.SplitSeq(strings.Trim(path.Clean("/"+p), "/"), "/") {
		if part == "" {
			continue
		}
		next := at.names[part]
		if next == nil {
			next = d.newInode(fs.ModeDir|0o700, d.conf.uid)
			d.attach(at, part, next, fsguard.OpMkdir, opSynced)
		}
		at = next
	}
}

// WriteRaw creates the file at p or overwrites it in place.
func (d *Disk) WriteRaw(p string, data []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir, name := d.parent(p)
	n := dir.names[name]
	if n == nil {
		n = d.newInode(0o600, d.conf.uid)
		d.attach(dir, name, n, fsguard.OpCreate, opSynced)
	}
	d.used += uint64(len(data)) - uint64(len(n.data))
	n.data = slices.Clone(data)
	n.settle()
	d.touch(n)
}

// Replace is like WriteRaw but always creates a new inode.
func (d *Disk) Replace(p string, data []byte) {
	if !d.Exists(p) {
		d.WriteRaw(p, data)
		return
	}
	d.WriteRaw(p+".replace", data) // both exist for a moment, so that the numbers differ
	d.mu.Lock()
	defer d.mu.Unlock()
	dir, name := d.parent(p)
	d.move(dir, name+".replace", dir, name, opSynced)
}

// ReadRaw returns what processes see in the file at p.
func (d *Disk) ReadRaw(p string) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.at(p).data)
}

// Exists reports whether p exists, without following a final symlink.
func (d *Disk) Exists(p string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir, err := d.resolve(path.Dir(p), d.conf.uid, 0)
	return err == nil && dir.names[path.Base(p)] != nil
}

// Remove removes p recursively.
func (d *Disk) Remove(p string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir, name := d.parent(p)
	d.removeAll(dir, name)
}

func (d *Disk) removeAll(dir *inode, name string) {
	n := dir.names[name]
	if n == nil {
		panic("simfs: nothing at " + name)
	}
	for child := range n.names {
		d.removeAll(n, child)
	}
	d.detach(dir, name, fsguard.OpRemove, opSynced)
}

// Symlink makes a symbolic link at p.
func (d *Disk) Symlink(target, p string) { d.addInode(p, fs.ModeSymlink|0o777).target = target }

// Fifo makes a FIFO at p.
func (d *Disk) Fifo(p string) { d.addInode(p, fs.ModeNamedPipe|0o600) }

// HardLink gives the file at oldPath a second name.
func (d *Disk) HardLink(oldPath, newPath string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir, name := d.parent(newPath)
	d.attach(dir, name, d.at(oldPath), fsguard.OpCreate, opSynced)
}

// Chmod sets the permission bits of p.
func (d *Disk) Chmod(p string, perm fs.FileMode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.at(p)
	n.mode = n.mode.Type() | perm.Perm()
	d.touch(n)
}

func (d *Disk) Chown(p string, uid uint32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.at(p)
	n.uid = uid
	d.touch(n)
}

func (d *Disk) addInode(p string, mode fs.FileMode) *inode {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir, name := d.parent(p)
	if dir.names[name] != nil {
		panic(fmt.Sprintf("simfs: %s: %v", p, syscall.EEXIST))
	}
	n := d.newInode(mode, d.conf.uid)
	d.attach(dir, name, n, fsguard.OpCreate, opSynced)
	return n
}

// parent returns the directory and base name of p.
func (d *Disk) parent(p string) (*inode, string) {
	dir := d.walk(path.Dir(p))
	if !dir.mode.IsDir() {
		panic("simfs: no directory at " + path.Dir(p))
	}
	return dir, path.Base(p)
}

// at returns the inode at p.
func (d *Disk) at(p string) *inode {
	dir, name := d.parent(p)
	n := dir.names[name]
	if n == nil {
		panic("simfs: nothing at " + p)
	}
	return n
}

// walk resolves p, ignoring permissions and symlinks.
func (d *Disk) walk(p string) *inode {
	at := d.root
	for part := range strings.SplitSeq(strings.Trim(path.Clean("/"+p), "/"), "/") {
		if part == "" {
			continue
		}
		next := at.names[part]
		if next == nil {
			panic("simfs: nothing at " + p)
		}
		at = next
	}
	return at
}
