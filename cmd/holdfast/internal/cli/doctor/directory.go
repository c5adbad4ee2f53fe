//go:build unix

package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	holdfast "example.com/holdfast/v2"
)

// A noDirectoryError reports that the directory to test is missing or is a
// file.
type noDirectoryError string

func (e noDirectoryError) Error() string        { return string(e) }
func (e noDirectoryError) Is(target error) bool { return target == clierr.ErrNoDirectory }

// requireDir checks that the directory exists. Tests do not create it, because
// the user must choose its filesystem and permissions.
func requireDir(sess *session.Session) error {
	if err := rejectFile(sess); err != nil {
		return err
	}
	_, err := os.Stat(sess.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return noDirectoryError(fmt.Sprintf("%s does not exist; create it on the filesystem that you want to test", sess.Dir))
	}
	return explainDirError(sess, err)
}

// rejectFile returns an error if --dir or one of its ancestors is a file.
func rejectFile(sess *session.Session) error {
	at := reachable(sess.Dir)
	info, err := os.Stat(at)
	if err != nil || info.IsDir() {
		return nil // other errors surface on first use
	}
	return clierr.With(noDirectoryError(at+" is not a directory"), clierr.Details{Path: at, Run: sess.Suggest("ls -ld %s", at)})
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
		m, _ := systemMachine().Mount(reachable(sess.Dir)) // mountCommand handles nil
		run = mountCommand(sess, m)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		run = sess.Suggest("df %s", reachable(sess.Dir))
	case errors.Is(err, fs.ErrPermission):
		run = sess.Suggest("ls -ld %s", reachable(sess.Dir))
	case clierr.KindOf(err).Err == nil: // unclassified
		run = sess.Suggest("holdfast doctor {store}")
	default:
		return err
	}
	return clierr.With(err, clierr.Details{Run: run})
}

// mountEscapes writes a path as the kernel does in /proc/self/mounts.
var mountEscapes = strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`)

// mountCommand returns a command that shows m, or all mounts if m is nil.
func mountCommand(sess *session.Session, m *mountInfo) string {
	if m == nil {
		return "mount"
	}
	return sess.Suggest("grep -F %s /proc/self/mounts", " "+mountEscapes.Replace(m.Point)+" ")
}

// failureHint returns the command to suggest after check c has failed.
func failureHint(sess *session.Session, r examReport, c checkResult) string {
	if c.Name == "owner" {
		if dirs := dirsToMakePrivate(r.CheckedDir); len(dirs) > 0 {
			return sess.Suggest("chmod 700 %s", dirs)
		}
	}
	switch {
	case c.Name == "owner", c.Name == "private_modes":
		return sess.Suggest("ls -ld %s", r.CheckedDir)
	case c.Errno == "EROFS", r.Mount != nil && slices.Contains(r.Mount.Options, "ro"):
		return mountCommand(sess, r.Mount) // takes precedence over a full disk
	case c.Errno == "EACCES", c.Errno == "EPERM":
		return sess.Suggest("ls -ld %s", r.CheckedDir)
	}
	return sess.Suggest("df %s", r.CheckedDir)
}

// dirsToMakePrivate returns the directories on which chmod 700 would make the
// engine accept dir, or nil if that would not help.
func dirsToMakePrivate(dir string) []string {
	s, err := holdfast.OpenReadOnly(context.Background(), dir, nil)
	if err == nil {
		_ = s.Close() // only opened
	}
	if shared, ok := errors.AsType[*filestore.SharedDirError](err); ok {
		return shared.Own
	}
	return nil
}
