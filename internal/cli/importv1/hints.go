//go:build unix

package importv1

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/migrate"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

// commandLine returns an import-v1 command for c's directories with the given
// flags.
func commandLine(sess *session.Session, c *options, flags ...string) string {
	words := []string{"holdfast", "import-v1"}
	if c.from != "" {
		words = append(words, "--from", display.ShellQuote(c.from))
	}
	if c.failed != "" {
		words = append(words, "--failed", display.ShellQuote(c.failed))
	}
	if c.queue != "" {
		words = append(words, "--queue", display.ShellQuote(c.queue))
	}
	return strings.Join(append(append(words, flags...), "--dir", display.ShellQuote(sess.Dir)), " ")
}

// repeatFlags returns the flags that repeat this import, followed by more.
func (c *options) repeatFlags(more ...string) []string {
	flags := []string{"--i-have-stopped-old-programs"}
	if c.dryRun {
		flags = []string{"--dry-run"}
	}
	if c.skip {
		flags = append(flags, "--skip-invalid")
	}
	if c.claimBy == "link" {
		flags = append(flags, "--claim-by", "link")
	}
	for _, lock := range c.locks {
		if !slices.Contains(c.goneLocks, lock) {
			flags = append(flags, "--remove-lock", lock)
		}
	}
	return append(flags, more...)
}

// sourceErrors concern the v1 directory rather than the store.
var sourceErrors = []error{
	migrate.ErrLocked, migrate.ErrAmbiguous, migrate.ErrUnimportable, migrate.ErrOtherImport, migrate.ErrClosedSource, migrate.ErrMarker,
	migrate.ErrFence, migrate.ErrNoImport, migrate.ErrNotClosed, migrate.ErrOtherRole, migrate.ErrFailedTaken, migrate.ErrSwapped,
	migrate.ErrInStore, migrate.ErrEmptySource,
}

// A hintedError replaces the message of the error it wraps.
type hintedError struct {
	text string
	err  error
}

func (e *hintedError) Error() string { return e.text }
func (e *hintedError) Unwrap() error { return e.err }

func hinted(err error, more string) error { return &hintedError{err.Error() + "; " + more, err} }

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
	return &hintedError{flag + " " + file + ": " + why, err}
}

// explainError adds a suggested command or advice to an import error.
func explainError(sess *session.Session, c *options, err error) error {
	if err == nil {
		return nil
	}
	f := clierr.Details{Queue: c.queue}
	var file *v1.Error
	if k := clierr.KindOf(err); slices.Contains(sourceErrors, k.Err) || errors.As(err, &file) {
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
		f.Run = commandLine(sess, &preview, preview.repeatFlags()...)
	case errors.As(err, &locks):
		more := []string{}
		for _, l := range locks.Locks {
			more = append(more, "--remove-lock", l.File)
		}
		f.Run = commandLine(sess, c, c.repeatFlags(more...)...)
	case errors.As(err, &records):
		f.Run = "ls -laR " + display.ShellQuote(filepath.Join(c.from, filepath.Dir(records.Records[0].File)))
	case errors.Is(err, migrate.ErrUnimportable):
		f.Run = commandLine(sess, c, c.repeatFlags("--skip-invalid")...)
	case errors.Is(err, migrate.ErrFence):
		f.Run = commandLine(sess, c, "--abandon")
	case errors.Is(err, migrate.ErrMarker):
		f.Run = "ls -l " + display.ShellQuote(c.from+"/"+v1.MarkerFile)
		if c.failed != "" {
			f.Run += " " + display.ShellQuote(c.failed+"/"+v1.MarkerFile)
		}
	case marked:
		f.Queue, f.Path = where.Queue, where.Dir
		err = explainMarker(sess, c, err, where, &f)
	case errors.Is(err, migrate.ErrTaken):
		err = explainTaken(sess, err, &f)
	case errors.Is(err, migrate.ErrSwapped):
		other := *c
		other.from, other.failed, other.dryRun = c.failed, c.from, true
		f.Run = commandLine(sess, &other, other.repeatFlags()...)
	case errors.Is(err, migrate.ErrEmptySource):
		f.Run = "ls -la " + display.ShellQuote(c.from)
	case errors.Is(err, v1.ErrNoDirectory) && file != nil && c.abandon && file.File == c.from:
		f.Path = file.File
		err = hinted(c.missingDirectory(file.File, err), "if the directory is lost, omit --from")
		f.Run = commandLine(sess, &options{queue: c.queue}, "--abandon")
	case errors.Is(err, v1.ErrNoDirectory) && file != nil:
		err = c.missingDirectory(file.File, err)
		f.Path, f.Run = file.File, "ls -la "+display.ShellQuote(filepath.Dir(file.File))
	case errors.Is(err, v1.ErrHelperUnavailable):
		other := *c
		other.claimBy = "link"
		if c.claimBy == "link" {
			other.claimBy = "rename"
		}
		f.Run = commandLine(sess, &other, other.repeatFlags()...)
	case errors.Is(err, v1.ErrUncertain), errors.Is(err, queue.ErrFull):
		f.Run = commandLine(sess, c, c.repeatFlags()...)
	case errors.Is(err, v1.ErrPathMismatch), errors.Is(err, v1.ErrNotFile):
		f.Run = "ls -la " + display.ShellQuote(c.from)
	case clierr.Interrupted(err):
		if stopped := (*clierr.StoppedError)(nil); errors.As(err, &stopped) {
			f.Run = commandLine(sess, c, c.repeatFlags()...)
		}
	case source != nil && errors.Is(err, fs.ErrPermission):
		f.Run = "ls -la " + display.ShellQuote(source.Dir)
	case source != nil:
		f.Run = "df " + display.ShellQuote(source.Dir)
	}
	return clierr.With(err, f)
}
