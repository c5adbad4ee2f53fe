package salvage

import (
	"os"
	"path/filepath"

	"example.com/holdfast/queue"
)

// CheckOutside returns a *queue.FieldError if writing to path would change the
// directory or database at source. Either may be empty.
func CheckOutside(field, path, source string) error {
	store, err := os.Stat(source)
	if err != nil || path == "" {
		return nil // reading the source reports that
	}
	path, err = filepath.Abs(path)
	if err != nil {
		return err
	}
	for {
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			path = resolved
		}
		if info, err := os.Stat(path); err == nil && os.SameFile(info, store) {
			return &queue.FieldError{Field: field, Reason: "must be outside the damaged store, which a salvage never changes", Err: queue.ErrInvalid}
		}
		if path == filepath.Dir(path) {
			return nil
		}
		path = filepath.Dir(path)
	}
}
