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

// A noDirectoryError reports that the directory to test is missing or is a
// file.
type noDirectoryError string

func (e noDirectoryError) Error() string        { return string(e) }
func (e noDirectoryError) Is(target error) bool { return target == clierr.ErrNoDirectory }

// requireDir checks that the directory exists. Tests do not create it, because
// the user must choose its filesystem and permissions.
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

// rejectFile returns an error if path or one of its ancestors is a file.
func rejectFile(path string) error {
	at := reachable(path)
	info, err := os.Stat(at)
	if err != nil || info.IsDir() {
		return nil // other errors surface on first use
	}
	return clierr.With(noDirectoryError(at+" is a file: give a directory"), clierr.Details{Path: at, Run: "ls -ld " + display.ShellQuote(at)})
}

// reachable returns path or its nearest ancestor for which Lstat succeeds.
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

// explainDirError adds a diagnostic command to an error from the test
// directory. It returns nil if err is nil.
func explainDirError(sess *session.Session, err error) error {
	run := ""
	switch {
	case errors.Is(err, syscall.EROFS):
		m, _ := doctor.System().Mount(reachable(sess.Dir)) // mountLine handles nil
		run = mountLine(m)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		run = "df " + display.ShellQuote(reachable(sess.Dir))
	case errors.Is(err, fs.ErrPermission):
		run = "ls -ld " + display.ShellQuote(reachable(sess.Dir))
	case clierr.KindOf(err).Err == nil: // unclassified
		run = "holdfast doctor --dir " + display.ShellQuote(sess.Dir)
	default:
		return err
	}
	return clierr.With(err, clierr.Details{Run: run})
}

// mountLine returns a command that shows m, or all mounts if m is nil.
func mountLine(m *doctor.Mount) string {
	if m == nil {
		return "mount"
	}
	return "grep -F " + display.ShellQuote(" "+strings.ReplaceAll(m.Point, " ", `\040`)+" ") + " /proc/self/mounts"
}

// unfitHint returns the command to suggest after check c has failed.
func unfitHint(sess *session.Session, r doctor.Report, c doctor.Check) string {
	place := display.ShellQuote(r.Place)
	switch {
	case c.Name == "owner" && clierr.WritableByOthers(r.Place):
		return "chmod 700 " + place
	case c.Name == "owner", c.Name == "private_modes":
		return "ls -ld " + place
	case c.Errno == "EROFS", r.Mount != nil && slices.Contains(r.Mount.Options, "ro"):
		return mountLine(r.Mount) // takes precedence over a full disk
	case c.Errno == "EACCES", c.Errno == "EPERM":
		return "ls -ld " + place
	}
	return "df " + place
}
