//go:build unix

package fsguard

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

var (
	// ErrSymlink is returned when a name is unexpectedly a symlink.
	ErrSymlink = errors.New("is a symbolic link")

	// ErrNotPlain is returned when a name is not the regular file or directory
	// that the call requires.
	ErrNotPlain = errors.New("has the wrong file type")

	// ErrLinked is returned when a file has more than one link.
	ErrLinked = errors.New("has more than one hard link")

	// ErrTooLong is returned by ReadAll when a file exceeds the limit.
	ErrTooLong = errors.New("exceeds the size limit")
)

// An Error records a failed operation. Name is relative to the directory, or is
// the directory's own name for an operation on it.
type Error struct {
	Op   Op
	Name string
	Err  error
}

func (e *Error) Error() string { return fmt.Sprintf("%s %s: %v", e.Op, e.Name, e.Err) }
func (e *Error) Unwrap() error { return e.Err }

// An Op is a kind of operation. A wrapper counts and fails operations by kind.
type Op string

// The operations. Add new ones to AllOps, which tests use to check coverage.
const (
	OpOpenRoot  Op = "openroot"
	OpStat      Op = "stat"
	OpSpace     Op = "space"
	OpInfo      Op = "info" // of a descriptor
	OpLstat     Op = "lstat"
	OpReadDir   Op = "readdir"
	OpOpenDir   Op = "opendir"
	OpMkdir     Op = "mkdir"
	OpCreate    Op = "create"
	OpOpen      Op = "open"
	OpWriteFile Op = "writefile"
	OpRename    Op = "rename"
	OpMove      Op = "move"    // to another directory
	OpMoveNew   Op = "movenew" // without replacing
	OpLink      Op = "link"
	OpRemove    Op = "remove"
	OpRemoveDir Op = "removedir"
	OpSyncDir   Op = "syncdir"
	OpRead      Op = "read"
	OpWrite     Op = "write"
	OpAllocate  Op = "allocate"
	OpSync      Op = "sync"
	OpLock      Op = "lock"
	OpUnlock    Op = "unlock"
	OpDup       Op = "dup"
	OpWatch     Op = "watch"
	OpClose     Op = "close"
)

// AllOps lists every Op.
var AllOps = []Op{
	OpOpenRoot, OpStat, OpSpace, OpInfo, OpLstat, OpReadDir, OpOpenDir, OpMkdir, OpCreate, OpOpen,
	OpWriteFile, OpRename, OpMove, OpMoveNew, OpLink, OpRemove, OpRemoveDir, OpSyncDir, OpRead,
	OpWrite, OpAllocate, OpSync, OpLock, OpUnlock, OpDup, OpWatch, OpClose,
}

// An Identity identifies a file. It cannot be reused while the file is open.
type Identity struct{ Dev, Ino uint64 }

// Info is the result of fstat or lstat.
type Info struct {
	Identity
	Mode       fs.FileMode // type and permission bits
	Links      uint64
	Size       int64 // a hint: some filesystems report 0 for a non-empty file
	Allocated  int64 // bytes of disk blocks
	UID, GID   uint32
	CtimeNanos int64 // last inode change
	MtimeNanos int64 // last content change; programs can set it
}

// Plain reports whether the file is regular and has at most one link. Even lstat
// reports no link if the name is replaced or removed during the call.
func (i Info) Plain() bool { return i.Mode.IsRegular() && i.Links <= 1 }

// A LockMode is how a lock is held.
type LockMode int

const (
	Shared LockMode = iota
	Exclusive
)

// A Locker controls the flock of an open file description. Descriptions exclude
// each other even within a process. Close or process exit releases the lock.
type Locker interface {
	// Lock blocks until the lock is held, retrying on EINTR. Contention is never
	// an error.
	Lock(mode LockMode) error

	// TryLock is like Lock but returns false instead of blocking.
	TryLock(mode LockMode) (bool, error)

	Unlock() error
}

// A Syncer can make its own content durable.
type Syncer interface{ Sync() error }

// FS is a filesystem.
type FS interface {
	// OpenRoot opens the directory at path, following symlinks.
	OpenRoot(path string) (Dir, error)

	// Stat returns the metadata of path, following symlinks.
	Stat(path string) (Info, error)

	// SyncAll syncs every target, concurrently if possible, waits for all of
	// them and joins their errors.
	SyncAll(targets ...Syncer) error

	// Watch reports later replacements of name in the directory dir, following
	// symlinks in dir. It may return errors.ErrUnsupported.
	Watch(dir, name string) (Watch, error)
}

// A Watch signals that a file may have been replaced. It is safe for concurrent
// use.
type Watch interface {
	// C receives when the name is created, replaced, removed or renamed, or the
	// watch is lost. Writes to the file do not signal. Signals are coalesced,
	// and C is never closed.
	C() <-chan struct{}

	// Lost reports whether the watch has stopped because of an overflow, a read
	// error, or a moved, removed or unmounted directory. Close a lost watch and
	// create another.
	Lost() bool

	// Reliable reports whether the watch, until lost, sees every change made through
	// this mount.
	Reliable() bool

	// Close stops the watch and releases its descriptors.
	Close() error
}

// Space describes a filesystem's type and free space.
type Space struct {
	Type    string // such as "ext4" or "nfs"; "0x…" when unknown
	Network bool   // locks and syncs cannot be trusted there
	Free    uint64 // bytes that the caller may still use
	Used    uint64 // bytes in use; with Free, it leaves out the superuser's reserve

	// Inodes is the total number of inodes. It is zero if the filesystem has no
	// such limit, as on btrfs.
	Inodes, FreeInodes uint64
}

// A Dir is an open directory. It keeps its identity if its path is renamed. It
// is safe for concurrent use.
type Dir interface {
	Locker // flock on the directory's own descriptor

	// Name is the name or path that the directory was opened by.
	Name() string

	// Info returns the directory's metadata.
	Info() (Info, error)

	// Lstat returns the metadata of name without following symlinks. It returns
	// fs.ErrNotExist only if name is missing.
	Lstat(name string) (Info, error)

	// ReadDir lists the names, sorted.
	ReadDir() ([]string, error)

	// OpenDir opens a subdirectory, or returns ErrSymlink or ErrNotPlain. The
	// name "." opens a new description of this directory.
	OpenDir(name string) (Dir, error)

	// Mkdir creates a directory with mode 0700 regardless of umask, or returns
	// fs.ErrExist. It is durable after Sync.
	Mkdir(name string) error

	// Create creates a read-write file with mode 0600 regardless of umask, or
	// returns fs.ErrExist. It is durable once both file and directory are
	// synced.
	Create(name string) (File, error)

	// Open opens a regular file with one link for reading. For anything else it
	// returns ErrSymlink, ErrNotPlain or ErrLinked. It never blocks on a FIFO.
	// If name is replaced meanwhile, it returns the old file or the new one.
	Open(name string) (File, error)

	// OpenWrite opens a file for reading and writing, with the checks of Open.
	// It truncates nothing.
	OpenWrite(name string) (File, error)

	// WriteFile atomically replaces name with a file of mode 0600. The content
	// is durable on return, the name only after Sync. A crash may leave a
	// temporary file named "." + name + digits. It may return ErrMoved if the
	// directory was renamed since it was opened.
	WriteFile(name string, data []byte) error

	// Rename atomically renames oldName over newName. It is durable after Sync
	// and may take effect despite an error. If both names link to the same file,
	// it succeeds and keeps both.
	Rename(oldName, newName string) error

	// Move is like Rename into another directory on the same filesystem. Until
	// both directories are synced, a crash may leave either name or both. Move,
	// MoveNew and Link return ErrForeign if to is from another FS.
	Move(oldName string, to Dir, newName string) error

	// MoveNew is like Move but returns fs.ErrExist if newName exists, even as
	// the same file. There is no fallback: it returns errors.ErrUnsupported on
	// systems without such a call, and ENOSYS, EINVAL or EXDEV from the kernel.
	MoveNew(oldName string, to Dir, newName string) error

	// Link creates a hard link to oldName without following symlinks, or returns
	// fs.ErrExist. It is durable after to.Sync and may take effect despite an
	// error. Systems that emulate links may create something else, so check the
	// result. Only v1 may call Link, because Android denies it.
	Link(oldName string, to Dir, newName string) error

	// Remove removes the file name; RemoveDir the empty directory name.
	Remove(name string) error
	RemoveDir(name string) error

	// Sync makes every name operation in this directory durable. After a failure
	// it must not be called on this Dir again.
	Sync() error

	// Space returns the filesystem's type and free space.
	Space() (Space, error)

	Close() error
}

// A File is an open plain file. Only ReadAt, Info and Dup may be called
// concurrently.
type File interface {
	Locker

	Name() string

	// Info is fstat of the descriptor.
	Info() (Info, error)

	// ReadAt is io.ReaderAt.
	ReadAt(p []byte, off int64) (int, error)

	// WriteAt is io.WriterAt. Not durable until Sync; a crash may leave any part.
	WriteAt(p []byte, off int64) (int, error)

	// Allocate reserves size bytes, extending the file if necessary. On
	// filesystems that honor the reservation, writing them cannot hit ENOSPC.
	Allocate(size int64) error

	// Sync makes the content durable, but not the name. Never retry it on the
	// same File: the kernel may have dropped the data and would report success.
	Sync() error

	// Dup returns a close-on-exec duplicate for exec.Cmd.ExtraFiles. It shares
	// the lock, which lasts until all duplicates are closed or any is unlocked.
	// Simulated files return errors.ErrUnsupported.
	Dup() (*os.File, error)

	Close() error
}
