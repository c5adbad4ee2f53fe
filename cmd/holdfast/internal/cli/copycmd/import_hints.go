//go:build unix

package copycmd

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/migrate"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

// commandLine returns an import-v1 command for c's directories and queue. mode
// is a flag such as --abandon.
func commandLine(sess *session.Session, c *options, mode string, locks ...string) string {
	return sess.Suggest("holdfast import-v1 --from %s --failed %s --queue %s "+mode+" --remove-lock %s {store}", c.from, c.failed, c.queue, locks)
}

// repeatCommand returns the command that repeats this import and also removes
// moreLocks.
func repeatCommand(sess *session.Session, c *options, moreLocks ...string) string {
	mode := "--all-stopped"
	if c.dryRun {
		mode = "--dry-run"
	}
	if c.skip {
		mode += " --skip-invalid"
	}
	if c.claimBy == "link" {
		mode += " --claim-by link"
	}
	locks := slices.DeleteFunc(slices.Clone(c.locks), func(l string) bool { return slices.Contains(c.goneLocks, l) })
	return commandLine(sess, c, mode, append(locks, moreLocks...)...)
}

// sourceErrors concern the v1 directory rather than the store.
var sourceErrors = []error{
	migrate.ErrLocked, migrate.ErrUnimportable, migrate.ErrSourceChanged, migrate.ErrNoImport, v1.ErrPathMismatch,
}

func hinted(err error, more string) error { return fmt.Errorf("%w; %s", err, more) }

// missingDirectory rewords err to name the flag that gave the missing
// directory.
func (c *options) missingDirectory(file string, err error) error {
	flag := "--from"
	if file == c.failed {
		flag = "--failed"
	}
	why := "no such directory"
	if !errors.Is(err, fs.ErrNotExist) {
		why = "not a directory"
	}
	return clierr.Wrapf(err, "%s %s: %s", flag, file, why)
}

// explainError adds a suggested command or advice to an import error.
func explainError(sess *session.Session, c *options, err error) error {
	if err == nil {
		return nil
	}
	f := clierr.Details{Queue: c.queue}
	var file *v1.Error
	var dir *migrate.DirectoryError
	inSource := errors.As(err, &file) || errors.As(err, &dir)
	if inSource || slices.Contains(sourceErrors, clierr.KindOf(err).Err) {
		f.Path = c.from
	}
	var source *v1.SourceError
	if errors.As(err, &source) {
		f.Path = source.Dir
	}
	var where *migrate.MarkerError
	marked := errors.As(err, &where)
	var locks *migrate.LocksError
	var records *migrate.RecordsError
	switch {
	case errors.As(err, &locks) && locks.Active():
		preview := *c
		preview.dryRun = true
		f.Run = repeatCommand(sess, &preview)
	case errors.As(err, &locks):
		more := []string{}
		for _, l := range locks.Locks {
			more = append(more, l.File)
		}
		f.Run = repeatCommand(sess, c, more...)
	case errors.As(err, &records):
		f.Run = sess.Suggest("ls -laR %s", filepath.Join(c.from, filepath.Dir(records.Records[0].File)))
	case errors.Is(err, migrate.ErrUnimportable):
		other := *c
		other.skip = true
		f.Run = repeatCommand(sess, &other)
	case errors.Is(err, migrate.ErrSourceChanged):
		f.Run = commandLine(sess, c, "--abandon")
	case errors.Is(err, queue.ErrNeedsOperator) && file != nil && filepath.Base(file.File) == v1.MarkerFile:
		f.Run = sess.Suggest("ls -l %s", markerFiles(c.from, c.failed))
	case marked:
		f.Queue = where.Queue
		f.Path = where.Dir
		err = explainMarker(sess, c, err, where, &f)
	case errors.Is(err, queue.ErrDuplicate), errors.Is(err, queue.ErrFailedExists):
		err = explainTaken(sess, err, &f)
	case dir != nil && dir.Swapped:
		other := *c
		other.from = c.failed
		other.failed = c.from
		other.dryRun = true
		f.Run = repeatCommand(sess, &other)
	case errors.Is(err, migrate.ErrEmptySource):
		f.Run = sess.Suggest("ls -la %s", c.from)
	case dir != nil: // it overlaps a store
		err = clierr.Wrapf(clierr.ErrOverlap, "%v", err)
	case errors.Is(err, v1.ErrNoDirectory) && file != nil && c.abandon && file.File == c.from:
		f.Path = file.File
		err = hinted(c.missingDirectory(file.File, err), "if the directory is lost, omit --from")
		f.Run = commandLine(sess, &options{queue: c.queue}, "--abandon")
	case errors.Is(err, v1.ErrNoDirectory) && file != nil:
		err = c.missingDirectory(file.File, err)
		f.Path = file.File
		f.Run = sess.Suggest("ls -la %s", filepath.Dir(file.File))
	case errors.Is(err, v1.ErrHelperUnavailable):
		other := *c
		other.claimBy = "link"
		if c.claimBy == "link" {
			other.claimBy = "rename"
		}
		f.Run = repeatCommand(sess, &other)
	case errors.Is(err, v1.ErrUncertain), errors.Is(err, queue.ErrFull):
		f.Run = repeatCommand(sess, c)
	case errors.Is(err, v1.ErrPathMismatch), errors.Is(err, v1.ErrNotFile):
		f.Run = sess.Suggest("ls -la %s", c.from)
	case clierr.Interrupted(err):
		if stopped := (*clierr.StoppedError)(nil); errors.As(err, &stopped) {
			f.Run = repeatCommand(sess, c)
		}
	case source != nil && errors.Is(err, fs.ErrPermission):
		f.Run = sess.Suggest("ls -la %s", source.Dir)
	case source != nil:
		f.Run = sess.Suggest("df %s", source.Dir)
	}
	return clierr.With(err, f)
}
