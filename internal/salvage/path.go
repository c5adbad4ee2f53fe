package salvage

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"example.com/holdfast/queue"
)

// partialSuffix ends the name of a lost-and-found file while it is written.
const partialSuffix = ".partial"

// CheckLostPath is CheckOutside for each file that WriteLost writes.
func CheckLostPath(field, path, source string) error {
	return cmp.Or(CheckOutside(field, path, source), CheckOutside(field, path+partialSuffix, source))
}

// CheckOutside returns a *queue.FieldError if writing to path would change the
// directory or database at source. Either may be empty.
func CheckOutside(field, path, source string) error {
	store, err := os.Stat(source)
	if err != nil || path == "" {
		return nil // reading the source reports that
	}
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return err
		}
		path = dir + string(filepath.Separator) + path
	}
	// After a symbolic link, ".." has one meaning for the kernel and another for a
	// program that cleans the path.
	if isWithin(path, store) || isWithin(filepath.Clean(path), store) {
		return &queue.FieldError{Field: field, Reason: "must be outside the damaged store, which a salvage never changes", Err: queue.ErrInvalid}
	}
	return nil
}

// isWithin reports whether an absolute path, which need not exist, leads into store.
func isWithin(path string, store os.FileInfo) bool {
	for path != filepath.VolumeName(path) {
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			path = resolved
		}
		path = strings.TrimRight(path, string(filepath.Separator))
		if isFileOf(path, store) {
			return true
		}
		path, _ = filepath.Split(path) // unlike Dir, it keeps ".."
	}
	return false
}

// isFileOf reports whether path is store, or a file that SQLite keeps beside it.
func isFileOf(path string, store os.FileInfo) bool {
	suffixes := []string{""}
	if !store.IsDir() {
		suffixes = append(suffixes, "-wal", "-shm", "-journal")
	}
	for _, suffix := range suffixes {
		if info, err := os.Stat(strings.TrimSuffix(path, suffix)); err == nil && os.SameFile(info, store) {
			return true
		}
	}
	return false
}
