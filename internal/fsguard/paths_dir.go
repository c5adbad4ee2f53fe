//go:build unix

package fsguard

import "cmp"

// A pathDir is a directory of Paths.
type pathDir struct{ dirHandle }

// newPathDir takes ownership of fd, closing it on error.
func newPathDir(fd int, name, path string, nofollow bool) (*pathDir, error) {
	d := &pathDir{dirHandle{descriptor: newDescriptor(fd, name), path: path, nofollow: nofollow}}
	info, err := d.Info()
	if err != nil {
		d.file.Close()
		return nil, err
	}
	d.identity = info.Identity
	return d, nil
}

// OpenDir opens name with O_NOFOLLOW and O_DIRECTORY.
func (d *pathDir) OpenDir(name string) (Dir, error) {
	open := d.reopen
	if name != "." {
		open = func() (*pathDir, error) {
			fd, err := d.atFD(name, openDirectory)
			if err != nil {
				return nil, err
			}
			return newPathDir(fd, name, join(d.path, name), true)
		}
	}
	sub, err := open()
	if err != nil {
		return nil, wrap(OpOpenDir, name, err)
	}
	return sub, nil
}

// reopen opens a new description of d, or returns ErrMoved.
func (d *pathDir) reopen() (*pathDir, error) {
	var same *pathDir
	err := d.control(func(int) (err error) { // keep d open so its inode is not reused
		same, err = openRoot(d.path)
		if err != nil {
			return cmp.Or(d.inPlace(), err)
		}
		if same.identity != d.identity {
			err = ErrMoved
		} else if d.nofollow {
			err = d.inPlace() // openRoot may have followed a symlink
		}
		if err != nil {
			same.file.Close()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	same.name = "."
	same.nofollow = d.nofollow
	return same, nil
}

// ReadDir reopens the directory so that concurrent calls share no offset.
func (d *pathDir) ReadDir() ([]string, error) {
	list, err := d.reopen()
	if err != nil {
		return nil, wrap(OpReadDir, d.name, err)
	}
	return d.readNames(list.descriptor)
}
