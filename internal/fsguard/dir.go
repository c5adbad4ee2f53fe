//go:build unix

package fsguard

import (
	"errors"
	"os"
	"slices"
)

// errReplaced is returned when a directory was swapped for another between the
// two steps of opening it.
var errReplaced = errors.New("was replaced while it was being opened")

// osDir holds two handles on one directory: an os.Root for package os, and a
// descriptor for fsync, flock and the *at calls.
type osDir struct {
	dirHandle
	root *os.Root
}

// newOSDir takes ownership of root, closing it on error.
func newOSDir(root *os.Root, name string) (Dir, error) {
	file, err := root.Open(".")
	if err != nil {
		root.Close()
		return nil, err
	}
	return &osDir{dirHandle{descriptor: &descriptor{file: file, name: name}}, root}, nil
}

// ReadDir reopens the directory so that concurrent calls share no offset.
func (d *osDir) ReadDir() ([]string, error) {
	list, err := d.root.Open(".")
	if err != nil {
		return nil, wrap(OpReadDir, d.name, err)
	}
	defer list.Close()
	names, err := list.Readdirnames(-1)
	if err != nil {
		return nil, wrap(OpReadDir, d.name, err)
	}
	slices.Sort(names)
	return names, nil
}

// OpenDir opens name with O_NOFOLLOW and O_DIRECTORY. An os.Root cannot be
// built from a descriptor, so it opens name again and compares the two.
func (d *osDir) OpenDir(name string) (Dir, error) {
	if name == "." {
		root, err := d.root.OpenRoot(".")
		if err != nil {
			return nil, wrap(OpOpenDir, name, err)
		}
		dir, err := newOSDir(root, name)
		return dir, wrap(OpOpenDir, name, err)
	}
	var sub *osDir
	err := d.at(name, func(fd int, _ string) (err error) {
		sub, err = d.openDir(fd, name)
		return err
	})
	if err != nil {
		return nil, wrap(OpOpenDir, name, err)
	}
	return sub, nil
}

func (d *osDir) openDir(dirfd int, name string) (*osDir, error) {
	fd, err := openDirectory(dirfd, name)
	if err != nil {
		return nil, err
	}
	sub := &osDir{dirHandle: dirHandle{descriptor: newDescriptor(fd, name)}}
	// With "/." the kernel rejects a non-directory without opening it.
	sub.root, err = d.root.OpenRoot(name + "/.")
	if err != nil {
		sub.file.Close()
		return nil, err
	}
	if err := sub.sameAsRoot(); err != nil {
		sub.Close()
		return nil, err
	}
	return sub, nil
}

// sameAsRoot checks that both descriptors are on one directory.
func (d *osDir) sameAsRoot() error {
	fileInfo, err := d.file.Stat()
	if err != nil {
		return err
	}
	rootInfo, err := d.root.Stat(".")
	if err != nil {
		return err
	}
	if !os.SameFile(fileInfo, rootInfo) {
		return errReplaced
	}
	return nil
}

// Close closes both descriptors. A second Close is fs.ErrClosed and does nothing.
func (d *osDir) Close() error {
	err := d.descriptor.Close()
	d.root.Close() // never fails
	return err
}
