//go:build unix

package doctorcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/doctor"
)

// A noDirectoryError says that there is no directory to make a test in.
type noDirectoryError string

func (e noDirectoryError) Error() string        { return string(e) }
func (e noDirectoryError) Is(target error) bool { return target == clierr.ErrNoDirectory }

// requireDir looks whether the directory of a test is there. A test makes none: which one is
// meant, and who may write it, is for its user to say.
func requireDir(sess *session.Session) error {
	if err := rejectFile(sess.Dir); err != nil {
		return err
	}
	_, err := os.Stat(sess.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return noDirectoryError(fmt.Sprintf("%s is not there: make it first, on the filesystem that is to be tested", sess.Dir))
	}
	return explainDirError(sess, err)
}

// rejectFile tells a path that is a file, or that leads through one.
func rejectFile(path string) error {
	at := reachable(path)
	info, err := os.Stat(at)
	if err != nil || info.IsDir() {
		return nil // what else is wrong shows when it is used
	}
	return clierr.With(noDirectoryError(at+" is a file: give a directory"), clierr.Details{Path: at, Run: "ls -ld " + display.ShellQuote(at)})
}

// reachable is path, or the lowest directory above it that can be looked at: where the
// way is barred, that is the one that bars it.
func reachable(path string) string {
	for {
		_, err := os.Lstat(path)
		parent := filepath.Dir(path)
		if err == nil || parent == path {
			return path
		}
		path = parent
	}
}

// explainDirError joins the next command to an error that the directory of a test answered
// with. A nil error stays nil.
func explainDirError(sess *session.Session, err error) error {
	run := ""
	switch {
	case errors.Is(err, syscall.EROFS):
		m, _ := doctor.System().Mount(reachable(sess.Dir)) // where there is none the list is shown
		run = mountLine(m)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		run = "df " + display.ShellQuote(reachable(sess.Dir))
	case errors.Is(err, fs.ErrPermission):
		run = "ls -ld " + display.ShellQuote(reachable(sess.Dir))
	case clierr.KindOf(err).Err == nil: // nothing more is known of it
		run = "holdfast doctor --dir " + display.ShellQuote(sess.Dir)
	default:
		return err
	}
	return clierr.With(err, clierr.Details{Run: run})
}

// mountLine is the command that shows how a place is mounted.
func mountLine(m *doctor.Mount) string {
	if m == nil {
		return "mount"
	}
	return "grep -F " + display.ShellQuote(" "+strings.ReplaceAll(m.Point, " ", `\040`)+" ") + " /proc/self/mounts"
}

// unfitHint is the command to run when a place is not fit.
func unfitHint(sess *session.Session, r doctor.Report, c doctor.Check) string {
	place := display.ShellQuote(r.Place)
	switch {
	case c.Name == "owner" && clierr.WritableByOthers(r.Place):
		return "chmod 700 " + place
	case c.Name == "owner", c.Name == "private_modes":
		return "ls -ld " + place
	case c.Errno == "EROFS", r.Mount != nil && slices.Contains(r.Mount.Options, "ro"):
		return mountLine(r.Mount) // it may be full too, which nobody can change there
	case c.Errno == "EACCES", c.Errno == "EPERM":
		return "ls -ld " + place
	}
	return "df " + place // another filesystem, or room on this one
}
