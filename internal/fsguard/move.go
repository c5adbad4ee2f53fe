//go:build unix

package fsguard

import (
	"cmp"
	"errors"

	"golang.org/x/sys/unix"
)

// ErrForeign is returned by Move, MoveNew and Link when the directories come
// from different FS implementations.
var ErrForeign = errors.New("the directories belong to different FS implementations")

// Rename calls renameat, which is atomic (rename(2)). It does not retry EINTR,
// because the rename may have happened. os.Root.Rename is avoided because it
// checks both names first and rejects some.
func (d *dirHandle) Rename(oldName, newName string) error {
	return d.atBoth(OpRename, oldName, d, newName, unix.Renameat)
}

func (d *dirHandle) Move(oldName string, to Dir, newName string) error {
	return d.atBoth(OpMove, oldName, d.peer(to), newName, unix.Renameat)
}

// MoveNew, like Rename, does not retry EINTR.
func (d *dirHandle) MoveNew(oldName string, to Dir, newName string) error {
	return d.atBoth(OpMoveNew, oldName, d.peer(to), newName, renameNew)
}

// Link calls linkat without AT_SYMLINK_FOLLOW, so it links a symlink itself or
// fails (linkat(2)). It does not retry EINTR, because the link may exist.
func (d *dirHandle) Link(oldName string, to Dir, newName string) error {
	return d.atBoth(OpLink, oldName, d.peer(to), newName, linkat)
}

func linkat(fromfd int, oldName string, tofd int, newName string) error {
	return unix.Linkat(fromfd, oldName, tofd, newName, 0)
}

// peer returns the handle of to, or nil if to is from another FS.
func (d *dirHandle) peer(to Dir) *dirHandle {
	ours, isOurs := to.(interface{ base() *dirHandle })
	if !isOurs || (ours.base().path == "") != (d.path == "") {
		return nil
	}
	return ours.base()
}

// atBoth is like at for a system call that takes two names.
func (d *dirHandle) atBoth(op Op, oldName string, to *dirHandle, newName string, call func(int, string, int, string) error) error {
	names := oldName + " to " + newName
	if err := cmp.Or(CheckName(oldName), CheckName(newName)); err != nil {
		return wrap(op, names, err)
	}
	if to == nil {
		return wrap(op, names, ErrForeign)
	}
	err := d.at(oldName, func(fromfd int, from string) error {
		return to.at(newName, func(tofd int, new string) error { return call(fromfd, from, tofd, new) })
	})
	return wrap(op, names, err)
}
