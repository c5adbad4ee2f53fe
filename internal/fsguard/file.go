//go:build unix

package fsguard

import "io"

// An osFile is one open file description on a plain file.
type osFile struct{ *descriptor }

// ReadAt returns io.EOF unwrapped, as io.ReaderAt requires.
func (f *osFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.file.ReadAt(p, off)
	if err == io.EOF {
		return n, err
	}
	return n, wrap(OpRead, f.name, err)
}

func (f *osFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.file.WriteAt(p, off)
	return n, wrap(OpWrite, f.name, err)
}

// Sync must not be retried. After a failure Linux marks the pages clean, so a
// second call would report success for lost data (fsync(2), "EIO";
// lwn.net/Articles/752063).
func (f *osFile) Sync() error { return f.sync(OpSync) }
