//go:build unix

package session

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

// isV1Directory reports whether an error of kind k was caused by pointing --dir
// at a v1 queue.
func (sess *Session) isV1Directory(k clierr.Kind) bool {
	if !slices.Contains([]error{queue.ErrNoStore, queue.ErrNotEmpty}, k.Err) {
		return false
	}
	listed, err := os.ReadDir(sess.Dir)
	if err != nil {
		return false
	}
	names := make([]string, len(listed))
	for i, e := range listed {
		names[i] = e.Name()
	}
	return v1.LooksLikeQueue(names)
}

// explainNoStore describes a directory that has no store and suggests a
// command. It suggests init only if the directory is empty or missing.
func explainNoStore(dir string) (text, run string) {
	listed, err := os.ReadDir(dir)
	const mount = "; check the path and that its disk is mounted, or create a store"
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && len(listed) == 0:
		return mount, "holdfast init {store}"
	case err != nil:
		return mount, "ls -ld {dir}"
	}
	return "; select a store with --store or HOLDFAST_STORE, or create one in an empty directory with holdfast init", "holdfast help stores"
}

// ExplainMissingParent rewords err if the store's parent directory does not
// exist.
func (sess *Session) ExplainMissingParent(err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(sess.URL.Path())
	if _, statErr := os.Stat(parent); !errors.Is(statErr, fs.ErrNotExist) {
		return err
	}
	return clierr.With(fmt.Errorf("the parent directory %s does not exist", parent),
		clierr.Details{Run: sess.Suggest("mkdir -p %s", parent)})
}

// mayBeDatabase reports whether path is a file of whole SQLite pages. It does not
// read the header: only the driver may open a database.
func mayBeDatabase(path string) bool {
	const smallestPage = 512
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Size() > 0 && info.Size()%smallestPage == 0
}
