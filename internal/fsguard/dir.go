//go:build unix

package fsguard

import "slices"

// An osDir is a directory of OS. It reaches names through its descriptor.
type osDir struct {
	dirHandle
	parent *osDir // where it was opened, or nil for a root; may be closed
}

// newOSDir takes ownership of fd.
func newOSDir(fd int, parent *osDir, name string) *osDir {
	return &osDir{dirHandle{descriptor: newDescriptor(fd, name)}, parent}
}

// openedPath returns the path that led to d when it was opened.
func (d *osDir) openedPath() string {
	if d.parent == nil {
		return d.name
	}
	return join(d.parent.openedPath(), d.name)
}

// OpenDir opens name with O_NOFOLLOW and O_DIRECTORY.
func (d *osDir) OpenDir(name string) (Dir, error) {
	var fd int
	var err error
	if name == "." {
		fd, err = d.reopen()
	} else {
		fd, err = d.atFD(name, openDirectory)
	}
	if err != nil {
		return nil, wrap(OpOpenDir, name, err)
	}
	return newOSDir(fd, d, name), nil
}

// reopen opens a new description of d.
func (d *osDir) reopen() (fd int, err error) {
	err = d.control(func(dirfd int) (err error) {
		fd, err = openDirectory(dirfd, ".")
		return err
	})
	return fd, err
}

// ReadDir reopens the directory so that concurrent calls share no offset.
func (d *osDir) ReadDir() ([]string, error) {
	fd, err := d.reopen()
	if err != nil {
		return nil, wrap(OpReadDir, d.name, err)
	}
	return d.readNames(newDescriptor(fd, d.name))
}

// readNames reads the sorted names from a new description of d, and closes that.
func (d *dirHandle) readNames(list *descriptor) ([]string, error) {
	defer list.Close()
	names, err := list.file.Readdirnames(-1)
	if err != nil {
		return nil, wrap(OpReadDir, d.name, err)
	}
	slices.Sort(names)
	return names, nil
}
