//go:build unix && !holdfast_lite

// Package sqlitedriver registers the SQLite driver of the holdfast command. It is
// ncruces/go-sqlite3, changed so that a command cannot lock an application out of
// its own database.
//
// Whoever opens a database first creates its -wal and -shm files. The plain driver
// makes them belong to that user. An application that runs as another user could
// then not write while the command runs, or ever again if the command is killed.
// A command that is suspended in a transaction would block it too.
package sqlitedriver

import (
	"database/sql"
	"database/sql/driver"
	"fmt"
	"io/fs"
	"os"
	"sync/atomic"

	ncruces "github.com/ncruces/go-sqlite3/driver"
	"github.com/ncruces/go-sqlite3/vfs"

	"example.com/holdfast/internal/emptyfile"
)

// Name is the name of the driver for sql.Open. A data source name must be a URI
// with parameters.
const Name = "holdfast-sqlite"

func init() {
	vfs.Register(Name, sharingVFS{vfs.Find("os").(vfs.VFSFilename)})
	sql.Register(Name, sharingDriver{})
}

type sharingDriver struct{}

func (sharingDriver) Open(uri string) (driver.Conn, error) {
	// Connecting may recover the log, under the write lock.
	startWriting()
	defer writing.RUnlock()
	c, err := new(ncruces.SQLite).Open(uri + "&vfs=" + Name)
	if err != nil {
		if cause := lastRefusal.Swap(nil); cause != nil {
			return nil, *cause
		}
		return nil, err
	}
	return &conn{plainConn: c.(plainConn)}, nil
}

// lastRefusal is the latest error of sharingVFS, which SQLite only reports as
// "unable to open database file".
var lastRefusal atomic.Pointer[error]

type sharingVFS struct{ vfs.VFSFilename }

// OpenFilename creates the files beside the database before the driver does.
// SQLite holds a lock on the database here, so no other process can delete them
// in between.
func (v sharingVFS) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	var paths []string
	switch {
	case flags&vfs.OPEN_WAL != 0:
		paths = []string{name.String(), name.Database() + "-shm"}
	case flags&vfs.OPEN_MAIN_JOURNAL != 0 && flags&vfs.OPEN_CREATE != 0:
		paths = []string{name.String()}
	}
	for _, path := range paths {
		err := emptyfile.Create(path, func(f *os.File) error { return shareLike(name.Database(), f) })
		if err != nil {
			lastRefusal.Store(&err)
			return nil, flags, err
		}
	}
	return v.VFSFilename.OpenFilename(name, flags)
}

// shareLike makes f writable for everyone who can write the database, or returns
// an error.
func shareLike(database string, f *os.File) error {
	info, err := os.Stat(database)
	if err != nil {
		return err
	}
	mode := info.Mode().Perm()
	uid, gid := emptyfile.Owner(info)
	_ = f.Chmod(mode) // fails on filesystems that have one mode for all files
	if f.Chown(uid, gid) == nil {
		return nil
	}
	_ = f.Chown(-1, gid) // the result is checked below
	created, err := f.Stat()
	if err != nil {
		return err
	}
	const groupWrite, otherWrite = 0o020, 0o002
	newUID, newGID := emptyfile.Owner(created)
	forGroup := mode&groupWrite != 0
	switch {
	case mode&otherWrite != 0:
		return nil
	case forGroup && newGID != gid:
		return refusal(fmt.Sprintf("group %d", gid))
	case newUID == uid, forGroup && (uid == 0 || emptyfile.IsMember(uid, gid)):
		return nil
	}
	return refusal(fmt.Sprintf("user %d", uid))
}

func refusal(writer string) error {
	return fmt.Errorf("%s can write the database, but could not write the files that this command would create beside it; "+
		"run the command as %[1]s or as root, or while the application has the database open: %w", writer, fs.ErrPermission)
}
