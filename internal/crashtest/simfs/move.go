//go:build unix

package simfs

import (
	"fmt"
	"io/fs"
	"path"
	"syscall"

	"example.com/holdfast/internal/fsguard"
)

// Move returns EXDEV when moving a directory to another parent, like overlayfs.
func (s *simDir) Move(oldName string, to fsguard.Dir, newName string) error {
	return s.do(fsguard.OpMove, oldName+" to "+newName, func() error {
		return s.move(oldName, to, newName, false)
	})
}

func (s *simDir) MoveNew(oldName string, to fsguard.Dir, newName string) error {
	return s.do(fsguard.OpMoveNew, oldName+" to "+newName, func() error {
		return s.move(oldName, to, newName, true)
	})
}

// Link creates a hard link, or emulates one; see Disk.SetLinksAreSymlinks.
func (s *simDir) Link(oldName string, to fsguard.Dir, newName string) error {
	return s.do(fsguard.OpLink, oldName+" to "+newName, func() error {
		return s.link(oldName, to, newName)
	})
}

// pair looks up a source and destination. there is nil if newName is unused.
func (s *simDir) pair(oldName string, to fsguard.Dir, newName string, refused error) (t *simDir, n, existing *inode, err error) {
	for _, name := range []string{oldName, newName} {
		if err := fsguard.CheckName(name); err != nil {
			return nil, nil, nil, err
		}
	}
	t, ok := to.(*simDir)
	switch {
	case refused != nil:
		return nil, nil, nil, refused
	case !ok:
		return nil, nil, nil, fsguard.ErrForeign
	case t.p.d != s.p.d:
		return nil, nil, nil, syscall.EXDEV
	case t.closed:
		return nil, nil, nil, errClosed
	}
	n, err = s.find(oldName)
	if err == nil {
		existing, err = t.lookup(newName)
	}
	return t, n, existing, err
}

func (s *simDir) move(oldName string, to fsguard.Dir, newName string, fresh bool) error {
	var refused error
	if fresh {
		refused = s.p.d.conf.moveNewErr
	}
	t, n, existing, err := s.pair(oldName, to, newName, refused)
	switch {
	case err != nil:
		return err
	case fresh && existing != nil:
		return syscall.EEXIST
	case existing.trail(s.n) != nil:
		return syscall.ENOTEMPTY // the destination contains the source
	case n.mode.IsDir() && s.n != t.n:
		return syscall.EXDEV
	}
	return s.replace(oldName, t, newName, n, existing)
}

// replace applies the checks of rename(2) and moves n over there, if any.
func (s *simDir) replace(oldName string, t *simDir, newName string, n, existing *inode) error {
	for _, dir := range []*simDir{s, t} {
		if err := dir.changeable(); err != nil {
			return err
		}
	}
	switch {
	case t.n.links == 0:
		return syscall.ENOENT // the directory itself is gone
	case existing == nil || existing == n:
	case n.mode.IsDir() && !existing.mode.IsDir():
		return syscall.ENOTDIR
	case !n.mode.IsDir() && existing.mode.IsDir():
		return syscall.EISDIR
	case len(existing.names) > 0:
		return syscall.ENOTEMPTY
	}
	s.p.d.move(s.n, oldName, t.n, newName, opUnsynced)
	return nil
}

func (s *simDir) link(oldName string, to fsguard.Dir, newName string) error {
	t, n, existing, err := s.pair(oldName, to, newName, s.p.d.conf.linkErr)
	switch {
	case err != nil:
		return err
	case existing != nil:
		return syscall.EEXIST
	}
	if err := t.changeable(); err != nil {
		return err
	}
	switch {
	case t.n.links == 0:
		return syscall.ENOENT
	case n.mode.IsDir():
		return syscall.EPERM
	case s.p.d.conf.linksAreSymlinks:
		return s.emulateLink(oldName, n, t, newName)
	}
	s.p.d.attach(t.n, newName, n, fsguard.OpLink, opUnsynced)
	return nil
}

// emulateLink emulates a hard link with symlinks, as proot does.
func (s *simDir) emulateLink(oldName string, n *inode, t *simDir, newName string) error {
	d := s.p.d
	target := n.target // set if n is already an emulated link
	if n.mode&fs.ModeSymlink == 0 {
		hidden := ".l2s." + oldName
		for i := 2; s.n.names[hidden] != nil; i++ {
			hidden = fmt.Sprintf(".l2s.%s.%d", oldName, i)
		}
		if err := s.changeable(); err != nil {
			return err
		}
		target = path.Join(d.paths()[s.n], hidden)
		d.move(s.n, oldName, s.n, hidden, opUnsynced)
		d.symlink(target, s.n, oldName, s.p.uid)
	}
	d.symlink(target, t.n, newName, s.p.uid)
	return nil
}

func (d *Disk) symlink(target string, dir *inode, name string, uid uint32) {
	n := d.newInode(fs.ModeSymlink|0o777, uid)
	n.target = target
	d.attach(dir, name, n, opSymlink, opUnsynced)
}
