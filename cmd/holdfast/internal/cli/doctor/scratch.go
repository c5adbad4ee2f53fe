//go:build unix

package doctor

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"example.com/holdfast/internal/fsguard"
)

// scratchPrefix begins the name of every scratch directory.
const scratchPrefix = ".holdfast-doctor-"

// Directory names used by the kill test and the power test.
const (
	killPrefix = "holdfast-kill-test-"
	powerName  = "holdfast-power-test"
)

// noScratch is the Detail text of a check that was skipped because there is
// no scratch directory.
const noScratch = "no scratch directory"

// isLeftover reports whether a name belongs to a doctor test.
func isLeftover(name string) bool {
	return name == powerName || strings.HasPrefix(name, scratchPrefix) || strings.HasPrefix(name, killPrefix)
}

// makeScratch creates the scratch directory. A failure is recorded for the
// report.
func (e *checker) makeScratch() error {
	e.name = scratchPrefix + strings.ToLower(rand.Text())
	e.scratchErr = e.root.Mkdir(e.name)
	if e.scratchErr != nil {
		return nil
	}
	scratch, err := e.root.OpenDir(e.name)
	if err != nil {
		return errors.Join(err, e.root.RemoveDir(e.name))
	}
	e.scratch = scratch
	return nil
}

// removeScratch removes the scratch directory and its contents.
func (e *checker) removeScratch() error {
	if e.scratch == nil {
		return nil
	}
	err := errors.Join(emptyDir(e.scratch), e.scratch.Close(), e.root.RemoveDir(e.name))
	if err != nil {
		return fmt.Errorf("the scratch directory %s could not be removed: %w", e.name, err)
	}
	return nil
}

// emptyDir empties a directory. A symlink is removed and never followed.
func emptyDir(d fsguard.Dir) error {
	names, err := d.ReadDir()
	if err != nil {
		return err
	}
	var errs []error
	for _, name := range names {
		info, err := d.Lstat(name)
		switch {
		case err != nil:
		case info.Mode.IsDir():
			err = emptySubdir(d, name)
		default:
			err = d.Remove(name)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func emptySubdir(d fsguard.Dir, name string) error {
	below, err := d.OpenDir(name)
	if err != nil {
		return err
	}
	return errors.Join(emptyDir(below), below.Close(), d.RemoveDir(name))
}
