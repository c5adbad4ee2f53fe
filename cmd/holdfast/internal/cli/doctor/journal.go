//go:build unix

package doctor

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor/steps"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/fsguard"
)

// parseStep reads a line of the form "WORD N".
func parseStep(line, word string) (uint64, bool) {
	number, ok := strings.CutPrefix(line, word+" ")
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(number, 10, 64)
	return n, err == nil
}

// checkSteps rejects a step number above the maximum.
func checkSteps(flag string, n uint64) error {
	if n > steps.MaxSteps {
		return clierr.Usagef("%s %d: a power test has at most %d steps", flag, n, steps.MaxSteps)
	}
	return nil
}

// A powerOrigin identifies a power test. It is stored in the journal's first
// line and in the cursor of the test queue.
type powerOrigin struct {
	seed uint64
	boot string // boot ID; empty if unknown
}

const originForm = "holdfast-power-test-1"

func (o powerOrigin) String() string {
	return fmt.Sprintf("%s seed %d boot %s", originForm, o.seed, cmp.Or(o.boot, "unknown"))
}

func parseOrigin(text string) (o powerOrigin, ok bool) {
	words := strings.Split(text, " ")
	if len(words) != 5 || words[0] != originForm || words[1] != "seed" || words[3] != "boot" {
		return o, false
	}
	seed, err := strconv.ParseUint(words[2], 10, 64)
	o.boot = words[4]
	if o.boot == "unknown" {
		o.boot = ""
	}
	o.seed = seed
	return o, err == nil
}

// A powerJournal records acknowledged steps on another device:
//
//	holdfast-power-test-1 seed N boot ID
//	dir "PATH"                               the test directory, in Go syntax
//	acknowledged 0
//	acknowledged 1
type powerJournal struct{ file *os.File }

// newPowerJournal creates a journal and writes its header. The file must not
// exist.
func newPowerJournal(sess *session.Session, fsys fsguard.FS, path, dir string, o powerOrigin) (*powerJournal, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, explainJournalError(sess, path, err)
	}
	j := &powerJournal{f}
	discard := func(cause error) error {
		return explainJournalError(sess, path, errors.Join(cause, f.Close(), os.Remove(path)))
	}
	if err := j.note(fmt.Sprintf("%v\ndir %q", o, dir)); err != nil {
		return nil, discard(err)
	}
	if err := syncDirectory(fsys, filepath.Dir(path)); err != nil {
		return nil, discard(err)
	}
	return j, nil
}

// explainJournalError adds the journal's path and a diagnostic command to err.
func explainJournalError(sess *session.Session, path string, err error) error {
	run := sess.Suggest("ls -ld %s", reachable(path))
	switch info, statErr := os.Stat(path); {
	case statErr == nil && info.IsDir():
		err = fmt.Errorf("%s is a directory, but --journal takes a file name: %w", path, clierr.ErrJournal)
	case errors.Is(err, fs.ErrExist):
		err = fmt.Errorf("%s already exists; choose another file name: %w", path, clierr.ErrJournal)
		run = sess.Suggest("ls -l %s", path)
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		run = sess.Suggest("df %s", filepath.Dir(path))
		if errors.Is(err, syscall.EROFS) {
			m, _ := systemMachine().Mount(filepath.Dir(path)) // mountCommand handles nil
			run = mountCommand(sess, m)
		}
	}
	return clierr.With(err, clierr.Details{Path: path, Run: run})
}

// layered lists filesystem types that may be stacked on the store's filesystem.
var layered = []string{"fuse", "sdcardfs", "overlay", "ecryptfs", "union", "nullfs"}

// checkJournalPath rejects a journal that exists, is in memory, or may share a
// device with the store.
func checkJournalPath(sess *session.Session, fsys fsguard.FS, path, dir string) error {
	switch _, err := os.Stat(path); {
	case err == nil:
		return explainJournalError(sess, path, fs.ErrExist)
	case !errors.Is(err, fs.ErrNotExist):
		return explainJournalError(sess, path, err)
	}
	parent := filepath.Dir(path)
	root, err := fsys.OpenRoot(parent)
	if err != nil {
		return explainJournalError(sess, path, err)
	}
	defer root.Close()
	info, infoErr := root.Info()
	space, spaceErr := root.Space()
	store, storeErr := fsys.Stat(dir)
	if err := errors.Join(infoErr, spaceErr, storeErr); err != nil {
		return explainJournalError(sess, path, err)
	}
	over := func(kind string) bool { return strings.Contains(space.Type, kind) }
	why := ""
	switch {
	case info.Dev == store.Dev:
		why = "on the same filesystem as the store"
	case inMemory(space):
		why = "on " + space.Type + ", which is erased by a reboot"
	case slices.ContainsFunc(layered, over):
		why = "on " + space.Type + ", which may share a device with the store"
	default:
		return nil
	}
	return clierr.With(fmt.Errorf("%s is %s; use another device, or omit --journal and watch the output over ssh or adb: %w", parent, why, clierr.ErrJournal),
		clierr.Details{Path: parent, Run: sess.Suggest("df %s %s", parent, dir)})
}

func inMemory(s fsguard.Space) bool { return s.Type == "tmpfs" || s.Type == "ramfs" }

func syncDirectory(fsys fsguard.FS, path string) error {
	d, err := fsys.OpenRoot(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// note appends a line and syncs it.
func (j *powerJournal) note(line string) error {
	if _, err := j.file.WriteString(line + "\n"); err != nil {
		return err
	}
	return j.file.Sync()
}

// close does nothing if j is nil.
func (j *powerJournal) close() error {
	if j == nil {
		return nil
	}
	return j.file.Close()
}

// A powerRecord is a parsed journal.
type powerRecord struct {
	path         string
	origin       powerOrigin
	dir          string  // test directory; empty if that line is torn
	acknowledged *uint64 // last step; nil if none
}

// readPowerJournal parses a journal. Each line was synced before the next was
// written, so only the end can be torn. Parsing stops at the first line that is
// out of sequence.
func readPowerJournal(sess *session.Session, path string) (r powerRecord, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return r, explainJournalError(sess, path, err)
	}
	lines := bufio.NewScanner(bytes.NewReader(text[:bytes.LastIndexByte(text, '\n')+1])) // drop a torn line
	lines.Scan()
	origin, ok := parseOrigin(lines.Text())
	if !ok {
		return r, clierr.With(fmt.Errorf("%s was not written by a power test: %w", path, clierr.ErrJournal), clierr.Details{Path: path, Run: sess.Suggest("ls -l %s", path)})
	}
	r.path = path
	r.origin = origin
	lines.Scan()
	quoted, ok := strings.CutPrefix(lines.Text(), "dir ")
	r.dir, err = strconv.Unquote(quoted)
	if err != nil || !ok {
		return powerRecord{path: path, origin: origin}, nil
	}
	for lines.Scan() {
		n, ok := parseStep(lines.Text(), "acknowledged")
		if !ok || r.acknowledged == nil && n != 0 || r.acknowledged != nil && n != *r.acknowledged+1 {
			break
		}
		r.acknowledged = &n
	}
	return r, nil
}
