//go:build unix

package backup

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Source is a backup to restore from. Its content is not trusted.
type Source interface {
	// read calls f with the content of e. The caller asks for the files in the
	// order in which they were written.
	read(e entry, f func(io.Reader) error) error
}

func readAll(in io.Reader, path string, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(in, limit+1))
	if err != nil {
		return data, err
	}
	if int64(len(data)) > limit {
		return data, badEntry(path, "is longer than %d bytes", limit)
	}
	return data, nil
}

type dirSource struct{ root fsguard.Dir }

// DirSource returns a source that reads a directory and ignores unrelated files
// in it. It fails at once if the manifest is missing.
func DirSource(root fsguard.Dir) (Source, error) {
	d := dirSource{root}
	return d, d.read(entry{file: disk.ManifestFile}, func(io.Reader) error { return nil })
}

func (d dirSource) read(e entry, f func(io.Reader) error) error {
	file, err := d.open(e)
	switch err = disk.AsUnsafe(err); {
	case errors.Is(err, fs.ErrNotExist):
		return missing(e.path())
	case errors.Is(err, fsguard.ErrLinked):
		return &Error{Entry: e.path(), Reason: "has more than one hard link; restore from a copy made with cp -r", Err: err}
	case errors.Is(err, queue.ErrUnsafe):
		return &Error{Entry: e.path(), Reason: err.Error(), Err: err}
	case err != nil: // an I/O error does not mean that the backup is bad
		return fmt.Errorf("opening %s in the backup: %w", e.path(), err)
	}
	defer file.Close() // read-only
	return f(io.NewSectionReader(file, 0, 1<<63-1))
}

func (d dirSource) open(e entry) (fsguard.File, error) {
	if !e.inObject() {
		return d.root.Open(e.file)
	}
	objects, err := d.root.OpenDir(disk.ObjectsDir)
	if err != nil {
		return nil, err
	}
	defer objects.Close()
	return disk.OpenObject(objects, e.object, e.file)
}

type tarSource struct{ r *tar.Reader }

// TarSource returns a source that reads a tar stream. It refuses any entry
// other than the expected one.
func TarSource(r io.Reader) Source { return tarSource{tar.NewReader(r)} }

func (t tarSource) read(e entry, f func(io.Reader) error) error {
	h, err := t.r.Next()
	switch {
	case err == io.EOF:
		return missing(e.path())
	case err != nil:
		return tarError(e, err)
	case h.Typeflag != tar.TypeReg || isSparse(h):
		return badEntry(h.Name, "is not a regular file")
	case h.Name != e.path():
		return badEntry(h.Name, "is unexpected; the next entry must be %s", e.path())
	}
	if err := f(t.r); err != nil || e.file != disk.ManifestFile {
		return tarError(e, err)
	}
	h, err = t.r.Next()
	switch err {
	case io.EOF:
		return nil
	case nil:
		return badEntry(h.Name, "follows the manifest")
	}
	return tarError(e, err)
}

func tarError(e entry, err error) error {
	if disk.IsAny(err, tar.ErrHeader, tar.ErrFieldTooLong, io.ErrUnexpectedEOF) {
		return &Error{Entry: e.path(), Reason: "the tar stream is truncated or invalid: " + err.Error(), Err: err}
	}
	return err
}

// isSparse reports whether h is a PAX sparse file. It has the type of a regular
// file, but a few bytes of input can expand to any size.
func isSparse(h *tar.Header) bool {
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "GNU.sparse.") {
			return true
		}
	}
	return false
}
