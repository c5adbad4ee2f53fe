//go:build unix

package fsguard

import (
	"io/fs"
	"os"
	"sync/atomic"
)

// descriptor is an open file or directory and the name it was opened by.
//
// It is in blocking mode and outside the runtime poller, so Close does not wait
// for calls in progress. The number stays open until the last call returns, so
// no call can reach another file that reused it.
type descriptor struct {
	file   *os.File
	name   string
	closed atomic.Bool
}

// newDescriptor takes ownership of fd, which must be in blocking mode to keep
// os.NewFile from adding it to the poller.
func newDescriptor(fd int, name string) *descriptor {
	return &descriptor{file: os.NewFile(uintptr(fd), name), name: name}
}

func (d *descriptor) Name() string { return d.name }

func (d *descriptor) Info() (info Info, err error) {
	err = d.control(func(fd int) error {
		info, err = fstat(fd)
		return err
	})
	return info, wrap(OpInfo, d.name, err)
}

// Close releases the descriptor and its lock. It does not interrupt Lock.
func (d *descriptor) Close() error {
	d.closed.Store(true)
	return wrap(OpClose, d.name, d.file.Close())
}

// control calls f with the descriptor number. Unlike os.File.Fd, it keeps the
// descriptor open until f returns. Calls may run concurrently.
func (d *descriptor) control(f func(fd int) error) error {
	conn, err := d.file.SyscallConn()
	if err != nil {
		return err
	}
	var ferr error
	if err := conn.Control(func(fd uintptr) { ferr = f(int(fd)) }); err != nil {
		return fs.ErrClosed // Control's only reason to fail
	}
	return ferr
}

// sync calls fsync, or F_FULLFSYNC on darwin, where fsync does not flush the
// drive's cache (fsync(2)). It avoids fdatasync because length and block
// allocation are metadata. Package os retries EINTR.
func (d *descriptor) sync(op Op) error {
	if err := d.file.Sync(); err != nil {
		return wrap(op, d.name, err)
	}
	if op != OpSyncDir {
		return nil
	}
	// After a shutdown, XFS reports success for a directory fsync although it
	// lost the unlogged changes. fstat does return EIO.
	_, err := d.file.Stat()
	return wrap(op, d.name, err)
}
