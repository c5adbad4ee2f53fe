package sqlite

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/util/vfsutil"
	"github.com/ncruces/go-sqlite3/vfs"
)

// vfsName names the default VFS with a logFile around each write-ahead log.
const vfsName = "holdfast"

func init() { vfs.Register(vfsName, logVFS{vfs.Find("os").(vfs.VFSFilename)}) }

type logVFS struct{ vfs.VFSFilename }

func (v logVFS) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	f, flags, err := v.VFSFilename.OpenFilename(name, flags)
	if err == nil && flags&vfs.OPEN_WAL != 0 {
		f = &logFile{File: f}
	}
	return f, flags, err
}

// fileOf returns the open database file or log that pointer selects.
func fileOf[T vfs.File](c *conn, pointer sqlite3.FcntlOpcode) (file T, err error) {
	f, err := c.raw.FileControl("", pointer)
	if err == nil {
		file, _ = vfsutil.UnwrapFile[T](f.(vfs.File))
	}
	return file, err
}

// logFile merges the writes of a COMMIT, of which SQLite makes two per page.
// That is safe with synchronous=FULL: SQLite syncs the log before it shows the
// commit to other connections. Outside of commit, nothing is buffered.
type logFile struct {
	vfs.File
	committing bool
	buffer     []byte
	offset     int64 // of buffer
	cause      error // of the last failure, which the driver does not report
}

const maxLogBuffer = 256 << 10

// commit commits the transaction of c, whose log f is.
func (f *logFile) commit(c *conn) error {
	f.committing, f.cause = true, nil
	err := c.run("COMMIT")
	f.committing, f.buffer = false, f.buffer[:0]
	if err != nil && f.cause != nil {
		return fmt.Errorf("%w: %w", err, f.cause)
	}
	return err
}

func (f *logFile) WriteAt(p []byte, offset int64) (int, error) {
	if !f.committing {
		return f.File.WriteAt(p, offset)
	}
	if offset != f.offset+int64(len(f.buffer)) || len(f.buffer) >= maxLogBuffer {
		if err := f.flush(); err != nil {
			return 0, err
		}
		f.offset = offset
	}
	f.buffer = append(f.buffer, p...)
	return len(p), nil
}

func (f *logFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.flush(); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}

func (f *logFile) Sync(flags vfs.SyncFlag) error {
	if err := f.flush(); err != nil {
		return err
	}
	f.cause = f.File.Sync(flags)
	return f.cause
}

func (f *logFile) flush() error {
	if len(f.buffer) == 0 {
		return nil
	}
	_, f.cause = f.File.WriteAt(f.buffer, f.offset)
	f.buffer = f.buffer[:0]
	if errors.Is(f.cause, syscall.ENOSPC) || errors.Is(f.cause, syscall.EDQUOT) {
		return sqlite3.FULL
	}
	return f.cause
}
