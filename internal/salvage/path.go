package salvage

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// partialSuffix ends the name of a lost-and-found file while it is written.
const partialSuffix = ".partial"

// DatabaseSuffixes end the names of a SQLite database and of the files beside it,
// which SQLite overwrites or deletes without asking.
var DatabaseSuffixes = []string{"", "-wal", "-shm", "-journal"}

// CheckLostPath is CheckOutside for each file that WriteLost writes, and
// CheckNotBesideDatabase and CheckNotInFileStore.
func CheckLostPath(field, path, store string) error {
	if path == "" {
		return nil
	}
	return cmp.Or(
		CheckOutside(field, path, store),
		CheckOutside(field, path+partialSuffix, store),
		CheckNotBesideDatabase(field, path),
		CheckNotInFileStore(field, path),
	)
}

// CheckNotInFileStore returns a *queue.FieldError if path leads into the directory
// that holds the files of any file store, which may delete what it finds there.
// path need not exist, and may be empty.
func CheckNotInFileStore(field, path string) error {
	if path == "" {
		return nil
	}
	path, err := absolute(path)
	if err != nil {
		return err
	}
	for _, at := range meanings(path) {
		for ; at != filepath.Dir(at); at = filepath.Dir(at) {
			if strings.EqualFold(filepath.Base(at), filestore.StoreDir) {
				return belongsError(field, filepath.Dir(at))
			}
		}
	}
	return nil
}

// CheckNotBesideDatabase returns a *queue.FieldError if path is named like the
// journal or log of an existing file. It does not look whether that file is a
// database, because closing it would drop this process's locks on it.
func CheckNotBesideDatabase(field, path string) error {
	path, err := absolute(path)
	if err != nil {
		return err
	}
	path = resolve(path, new(maxLinks))
	for _, suffix := range DatabaseSuffixes[1:] {
		database, found := cutSuffixFold(path, suffix)
		if !found {
			continue
		}
		if info, err := os.Stat(database); err == nil && info.Mode().IsRegular() {
			reason := "ends in " + suffix + ", so SQLite may delete it when it opens " + database + "; choose another name"
			return &queue.FieldError{Field: field, Reason: reason, Err: queue.ErrInvalid}
		}
	}
	return nil
}

// cutSuffixFold is strings.CutSuffix for filesystems that may ignore case.
func cutSuffixFold(path, suffix string) (before string, found bool) {
	end := len(path) - len(suffix)
	if end < 0 || !strings.EqualFold(path[end:], suffix) {
		return path, false
	}
	return path[:end], true
}

// CheckOutside returns a *queue.FieldError if path belongs to the directory or
// database at store. Neither has to exist, and either may be empty.
func CheckOutside(field, path, store string) error {
	if path == "" || store == "" {
		return nil
	}
	path, err := absolute(path)
	if err != nil {
		return err
	}
	resolved, err := absolute(store)
	if err != nil {
		return err
	}
	resolved = resolve(resolved, new(maxLinks))
	for _, meaning := range meanings(path) {
		if isWithin(meaning, resolved) {
			return belongsError(field, store)
		}
	}
	return nil
}

func belongsError(field, store string) error {
	return &queue.FieldError{Field: field, Reason: "belongs to the store at " + store + "; choose a path outside it", Err: queue.ErrInvalid}
}

// meanings resolves an absolute path twice. After a symbolic link, ".." has one
// meaning for the kernel and another for a program that cleans the path.
func meanings(path string) []string {
	return []string{resolve(path, new(maxLinks)), resolve(filepath.Clean(path), new(maxLinks))}
}

// absolute is like filepath.Abs, but keeps "..".
func absolute(path string) (string, error) {
	if filepath.IsAbs(path) {
		return path, nil
	}
	dir, err := os.Getwd()
	return dir + string(filepath.Separator) + path, err
}

// maxLinks ends a loop of symbolic links.
const maxLinks = 40

// resolve follows the symbolic links in an absolute path, including those whose
// target does not exist yet. links counts down those that it may still follow.
func resolve(path string, links *int) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	dir, name := filepath.Split(strings.TrimRight(path, string(filepath.Separator)))
	if name == "" {
		return path
	}
	dir = resolve(dir, links)
	path = filepath.Join(dir, name)
	target, err := os.Readlink(path)
	if err != nil || *links == 0 {
		return path
	}
	*links--
	if !filepath.IsAbs(target) {
		target = dir + string(filepath.Separator) + target
	}
	return resolve(target, links)
}

// isWithin reports whether a resolved path leads into store.
func isWithin(path, store string) bool {
	for !isFileOf(path, store) {
		parent := filepath.Dir(path)
		if parent == path {
			return false
		}
		path = parent
	}
	return true
}

// SameFile reports whether the paths a and b lead to one file, following symbolic
// links. It returns false if either cannot be examined.
func SameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// isFileOf reports whether path is store, or a file that SQLite keeps beside it.
func isFileOf(path, store string) bool {
	suffixes := DatabaseSuffixes
	if info, err := os.Stat(store); err == nil && info.IsDir() {
		suffixes = []string{""}
	}
	for _, suffix := range suffixes {
		base, found := cutSuffixFold(path, suffix)
		if found && (base == store || SameFile(base, store)) {
			return true
		}
	}
	return false
}
