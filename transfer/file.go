//go:build unix

package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
)

// partialSuffix is added to a backup's name until it is complete and synced.
const partialSuffix = ".holdfast-partial"

// BackupFile is like [Backup], but writes a new file with mode 0600, whose
// directory must exist. It makes no hard link.
//
// On nil the file is durable. After an error or a crash, path is missing or holds
// a complete backup. A crash may also leave path + ".holdfast-partial", which the
// next backup to path removes. BackupFile returns queue.ErrExists if path exists
// or another backup is writing it, and queue.ErrInvalid if it ends in a slash, is
// inside the store or among the files of another one, or names a file that SQLite
// may delete, such as the journal of this or another database.
func BackupFile(ctx context.Context, from queue.Store, path string, o Options) (BackupReport, error) {
	if _, name := filepath.Split(path); name == "" {
		return BackupReport{}, fmt.Errorf("%q has no file name: %w", path, queue.ErrInvalid)
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return BackupReport{}, err
	}
	src, err := endpointOf(from)
	if err != nil {
		return BackupReport{}, err
	}
	database := src.DatabaseFile()
	if err := cmp.Or(
		salvage.CheckOutside("path", path, database),
		salvage.CheckOutside("path", path+partialSuffix, database),
		salvage.CheckNotBesideDatabase("path", path),
		salvage.CheckNotInFileStore("path", path),
	); err != nil {
		return BackupReport{}, err
	}
	fsys := fsguard.OS()
	if file, ok := src.file.(interface{ Location() (fsguard.FS, string) }); ok {
		var store string
		fsys, store = file.Location()
		if err := checkOutside(fsys, store, path); err != nil {
			return BackupReport{}, err
		}
	}
	dir, err := fsys.OpenRoot(filepath.Dir(path))
	if err != nil {
		return BackupReport{}, err
	}
	defer dir.Close()
	name := filepath.Base(path)
	if err := checkFree(dir, name); err != nil {
		return BackupReport{}, err
	}
	partial, err := createPartial(dir, name+partialSuffix)
	if err != nil {
		return BackupReport{}, err
	}
	defer partial.Close() // releases the lock; Sync has reported any write error

	report, err := Backup(ctx, from, io.NewOffsetWriter(partial, 0), o)
	if err == nil {
		err = publish(dir, partial, name)
	}
	if err != nil {
		if isNamed(dir, name+partialSuffix, partial) == nil {
			_ = dir.Remove(name + partialSuffix) // otherwise the next backup does
		}
		return BackupReport{}, err
	}
	return report, nil
}

// publish makes a partial file durable under its final name.
func publish(dir fsguard.Dir, partial fsguard.File, name string) error {
	if err := partial.Sync(); err != nil {
		return err
	}
	// Android allows neither link nor, before version 9, renameat2. The lock on the
	// partial file keeps other backups from taking the name after this check.
	if err := checkFree(dir, name); err != nil {
		return err
	}
	if err := dir.Rename(name+partialSuffix, name); err != nil { // the commit point
		return err
	}
	if err := dir.Sync(); err != nil {
		return fmt.Errorf("directory fsync failed, so the backup may not be durable; remove it and back up again: %w", err)
	}
	return nil
}

func checkFree(dir fsguard.Dir, name string) error {
	_, err := dir.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return rules.Subclass(name+" exists, and a backup overwrites nothing", queue.ErrExists)
}

// createPartial creates and locks a file, in place of one that nobody has locked.
func createPartial(dir fsguard.Dir, name string) (fsguard.File, error) {
	if err := removeAbandoned(dir, name); err != nil {
		return nil, err
	}
	file, err := dir.Create(name)
	if errors.Is(err, fs.ErrExist) {
		return nil, errWriting(name)
	}
	if err != nil {
		return nil, err
	}
	if err := lockPartial(dir, name, file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func removeAbandoned(dir fsguard.Dir, name string) error {
	file, err := dir.OpenWrite(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close() // nothing was written
	if err := lockPartial(dir, name, file); err != nil {
		return err
	}
	return dir.Remove(name)
}

// lockPartial takes the right to rename or remove a partial file.
func lockPartial(dir fsguard.Dir, name string, file fsguard.File) error {
	free, err := file.TryLock(fsguard.Exclusive)
	if err != nil {
		return err
	}
	if !free {
		return errWriting(name)
	}
	return isNamed(dir, name, file)
}

// isNamed returns an error unless name still refers to file.
func isNamed(dir fsguard.Dir, name string, file fsguard.File) error {
	opened, err := file.Info()
	if err != nil {
		return err
	}
	named, err := dir.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && named.Identity != opened.Identity {
		return errWriting(name)
	}
	return err
}

func errWriting(name string) error {
	return rules.Subclass("another backup is writing "+name, queue.ErrExists)
}

// checkOutside returns queue.ErrInvalid if path is inside the store's directory.
// It compares inodes to see through symlinks.
func checkOutside(fsys fsguard.FS, store, path string) error {
	root, err := fsys.Stat(store)
	if err != nil {
		return err
	}
	var child fsguard.Identity
	for dir := filepath.Dir(path); ; dir += "/.." {
		info, err := fsys.Stat(dir)
		switch {
		case errors.Is(err, fs.ErrPermission): // as above Termux's home; the store has no such directory
			return nil
		case err != nil:
			return fmt.Errorf("the directory of %s: %w", path, err)
		case info.Identity == root.Identity:
			return fmt.Errorf("%s is inside the store; put the backup elsewhere: %w", path, queue.ErrInvalid)
		case info.Identity == child: // "/" is its own parent
			return nil
		}
		child = info.Identity
	}
}
