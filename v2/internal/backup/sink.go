//go:build unix

package backup

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"time"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Sink is the destination of a backup.
type Sink interface {
	put(e entry, data []byte) error

	// finish writes the manifest, which completes the backup.
	finish(manifest []byte) error

	// Close releases the sink's descriptors. It writes nothing.
	Close()
}

type dirSink struct{ output }

// DirSink returns a sink that fills dir, which must be missing or empty.
func DirSink(fsys fsguard.FS, dir string, allowUnsafe bool) (Sink, error) {
	if _, err := disk.MakeRoot(fsys, dir, true); err != nil {
		return nil, err
	}
	root, err := fsys.OpenRoot(dir)
	if err != nil {
		return nil, disk.AsUnsafe(err)
	}
	d := &dirSink{output{fsys: fsys, dir: root}}
	if err := d.prepare(dir, allowUnsafe); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// prepare checks that the destination is empty and safe, and creates objects/.
func (d *dirSink) prepare(path string, allowUnsafe bool) error {
	names, err := d.dir.ReadDir()
	if err != nil {
		return err
	}
	if err := disk.CheckOwner(d.dir, allowUnsafe, false); err != nil {
		return err
	}
	if len(names) > 0 {
		return fmt.Errorf("%s contains %q: %w", path, names[0], queue.ErrNotEmpty)
	}
	// If two backups race for the directory, this fails for the second one.
	d.objects, err = makeDir(d.dir, disk.ObjectsDir)
	return err
}

func (d *dirSink) finish(manifest []byte) error {
	// Sync first, so that a crash cannot leave a manifest without its files.
	if err := d.sync(); err != nil {
		return err
	}
	if err := d.dir.WriteFile(disk.ManifestFile, manifest); err != nil {
		return err
	}
	return disk.SyncError(d.dir.Sync())
}

// CheckOutside returns queue.ErrInvalid if dir, which need not exist, is the
// store's directory or inside it. It compares inodes to see through symlinks.
func CheckOutside(fsys fsguard.FS, store, dir string) error {
	root, err := fsys.Stat(store)
	if err != nil {
		return err
	}
	path := dir
	if info, err := fsys.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode.IsDir() {
		path = filepath.Dir(path)
	}
	for child := (fsguard.Identity{}); ; path += "/.." {
		info, err := fsys.Stat(path)
		switch {
		case err != nil:
			return fmt.Errorf("parent directory of %s: %w", dir, err)
		case info.Identity == root.Identity:
			return fmt.Errorf("%s is inside the store; put the backup elsewhere: %w", dir, queue.ErrInvalid)
		case info.Identity == child: // "/" is its own parent
			return nil
		}
		child = info.Identity
	}
}

type tarSink struct {
	w        *tar.Writer
	modified time.Time
}

// TarSink returns a sink that writes a tar stream.
func TarSink(w io.Writer, modified time.Time) Sink {
	return tarSink{tar.NewWriter(w), modified.UTC().Truncate(time.Second)}
}

func (t tarSink) put(e entry, data []byte) error {
	err := t.w.WriteHeader(&tar.Header{Name: e.path(), Size: int64(len(data)), Mode: 0o600, ModTime: t.modified})
	if err != nil {
		return err
	}
	_, err = t.w.Write(data)
	return err
}

func (t tarSink) finish(manifest []byte) error {
	if err := t.put(entry{file: disk.ManifestFile}, manifest); err != nil {
		return err
	}
	return t.w.Close()
}

func (tarSink) Close() {}
