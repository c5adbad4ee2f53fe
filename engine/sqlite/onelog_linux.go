package sqlite

import (
	"fmt"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"
	"golang.org/x/sys/unix"

	"example.com/holdfast/queue"
)

// The bytes of the database file that requireOneLog locks. SQLite's own locks
// are at 1 GiB.
const logLocksStart, logLocks = 1 << 32, 1 << 32

// requireOneLog refuses a database that another handle uses with a different
// write-ahead log. SQLite finds the log by name and does not notice that; each
// side would overwrite the other's commits.
//
// Every handle locks the byte that its log files select, and then looks for a
// lock on any other. The driver releases it together with c's own locks.
func (db *database) requireOneLog(c *conn) error {
	file, err := fileOf[interface {
		vfs.File
		Fd() uintptr
	}](c, sqlite3.FCNTL_FILE_POINTER)
	if err != nil {
		return err
	}
	var hash uint64
	for _, suffix := range []string{"-wal", "-shm"} {
		var stat unix.Stat_t
		if err := unix.Stat(db.path+suffix, &stat); err != nil {
			return err
		}
		hash = hash*1_000_003 + stat.Ino
	}
	own := logLocksStart + 1 + int64(hash%logLocks)
	if err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK, Start: own, Len: 1}); err != nil {
		return err
	}
	for _, other := range []unix.Flock_t{
		{Type: unix.F_WRLCK, Start: logLocksStart, Len: own - logLocksStart},
		{Type: unix.F_WRLCK, Start: own + 1, Len: logLocks},
	} {
		if err := unix.FcntlFlock(file.Fd(), unix.F_OFD_GETLK, &other); err != nil {
			return err
		}
		if other.Type != unix.F_UNLCK {
			return fmt.Errorf("%w: another client has this database open with other -wal and -shm files; stop it, use one file name, and mount the whole directory into containers", queue.ErrUnsafe)
		}
	}
	return nil
}
