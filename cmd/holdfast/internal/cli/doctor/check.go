//go:build unix

package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor/steps"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// A powerChecker checks the store left by a power test.
type powerChecker struct {
	sess    *session.Session
	result  powerResult
	journal *powerRecord // nil without --journal
	boot    string       // current boot ID; empty if unknown
	mount   *mountInfo   // nil if unknown
	behind  bool         // consistent, but behind --acknowledged
}

// powerCheck compares a power test's store with the steps acknowledged before
// the power cut.
func powerCheck(ctx context.Context, sess *session.Session, f doctorFlags) error {
	if err := rejectFile(sess); err != nil {
		return err
	}
	dir := filepath.Join(sess.Dir, powerName)
	c := &powerChecker{sess: sess, boot: systemBoot().ID, result: powerResult{
		Dir: dir, Reasons: []string{}, Proven: []string{}, NotProven: []string{}, Next: sess.Suggest("rm -r %s", dir),
	}}
	c.mount, _ = systemMachine().Mount(reachable(dir)) // conclude handles nil
	if f.hasAcknowledged {
		c.result.Acknowledged = &f.acknowledged
	}
	if f.journal != "" {
		record, err := readPowerJournal(sess, f.journal)
		if err != nil {
			return err
		}
		c.journal = &record
		c.result.Acknowledged = record.acknowledged
	}
	if err := c.find(ctx); err != nil {
		return explainDirError(sess, err)
	}
	c.conclude()
	c.print()
	return c.failure()
}

func (c *powerChecker) reason(format string, args ...any) {
	c.result.Reasons = append(c.result.Reasons, fmt.Sprintf(format, args...))
}

// find locates and reads the test's store. It fails if prepare is still
// running.
func (c *powerChecker) find(ctx context.Context) error {
	dir, err := fsguard.OS().OpenRoot(c.result.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return c.missing()
	}
	if err != nil {
		return err
	}
	defer dir.Close() // releases the lock
	free, err := dir.TryLock(fsguard.Shared)
	if err != nil {
		return err
	}
	if !free {
		return fmt.Errorf("%s: %w; cut the power or stop it with Ctrl-C first", c.result.Dir, clierr.ErrPowerTestRunning)
	}
	return c.readStore(ctx)
}

// missing handles an absent test directory. Prepare syncs that directory before
// it acknowledges anything, so an acknowledged step means either total loss or
// a wrong --dir. A journal distinguishes the two.
func (c *powerChecker) missing() error {
	last := c.result.Acknowledged
	_, err := os.Lstat(c.sess.Dir)
	switch gone := errors.Is(err, fs.ErrNotExist); {
	case err != nil && !gone:
		return err
	case c.journal != nil && c.journal.dir != "" && c.journal.dir != c.result.Dir:
		return clierr.With(fmt.Errorf("%w: it belongs to the test in %s", clierr.ErrJournal, c.journal.dir), clierr.Details{
			Run: c.sess.Suggest("holdfast doctor --power-test check --dir %s --journal %s", filepath.Dir(c.journal.dir), c.journal.path),
		})
	case c.journal != nil && last != nil:
		c.reason("%s is missing; either its filesystem is not mounted or the whole test was lost", c.result.Dir)
	case gone:
		return clierr.With(fmt.Errorf("%s does not exist: %w; use the same --dir as for prepare", c.sess.Dir, clierr.ErrNoPowerTest), clierr.Details{Run: c.sess.Suggest("ls -la %s", reachable(c.sess.Dir))})
	case c.journal == nil && last != nil && *last > 0:
		c.reason("%s is missing; either --dir is wrong or the whole test was lost", c.result.Dir)
	default:
		return fmt.Errorf("%s: %w", c.result.Dir, clierr.ErrNoPowerTest)
	}
	return nil
}

// readStore recovers and checks the store. Damage is recorded in the result; an
// error means that no verdict is possible.
func (c *powerChecker) readStore(ctx context.Context) error {
	var cursor string
	var seen steps.Snapshot
	dir := filepath.Join(c.result.Dir, powerStore)
	err := session.Use(ctx, c.sess.Engine.Open, dir, c.sess.Options(), func(s session.FileStore) error {
		r, err := s.Recover(ctx)
		if err != nil {
			return err
		}
		c.result.Recovered = r.Owner != nil
		cursor, err = s.Cursor(ctx, steps.Queue)
		if err != nil {
			return err
		}
		seen, err = steps.Read(ctx, s)
		return err
	})
	var report filestore.Report
	if err == nil {
		report, err = c.sess.Engine.Verify(ctx, dir, c.sess.Options(), filestore.VerifyOptions{})
	}
	switch {
	case clierr.Interrupted(err):
		return &clierr.StoppedError{Text: "interrupted; the test store was kept"}
	case isEnvironmentError(err):
		return err
	case err != nil && c.result.Acknowledged == nil:
		return c.unreadable(err)
	case err != nil:
		c.reason("the store cannot be read: %v", err)
		return nil
	}
	for _, f := range report.Faults {
		c.reason("verify found a fault: %s: %s", f.File, f.Reason)
	}
	return c.compare(cursor, seen)
}

// unreadable explains an unreadable store when no step is known to be
// acknowledged.
func (c *powerChecker) unreadable(err error) error {
	if errors.Is(err, queue.ErrNoStore) || errors.Is(err, holdfast.ErrInterruptedInit) || errors.Is(err, fs.ErrNotExist) {
		return c.incomplete()
	}
	return clierr.With(fmt.Errorf("cannot read the test store: %w", err),
		clierr.Details{Advice: "pass the last number that prepare printed as --acknowledged; if it printed none, remove " + c.result.Dir})
}

func (c *powerChecker) incomplete() error {
	return clierr.With(fmt.Errorf("%s: prepare stopped before its first step: %w", c.result.Dir, clierr.ErrNoPowerTest), clierr.Details{Run: c.result.Next})
}

// isEnvironmentError reports whether err is caused by permissions or resource
// limits rather than by the store's contents.
func isEnvironmentError(err error) bool {
	for _, e := range []error{
		fs.ErrPermission, queue.ErrUnsafe, holdfast.ErrFilesystem, queue.ErrFull, syscall.EROFS, syscall.ENOSPC, syscall.EDQUOT,
		syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// compare finds the last step in the store and checks it against the last
// acknowledged step.
func (c *powerChecker) compare(cursor string, seen steps.Snapshot) error {
	origin, ok := parseOrigin(cursor)
	if !ok {
		if c.result.Acknowledged == nil {
			return c.incomplete()
		}
		c.reason("the store lost its first commit")
		return nil
	}
	c.result.Seed = &origin.seed
	if origin.boot != "" && c.boot != "" {
		rebooted := origin.boot != c.boot
		c.result.Rebooted = &rebooted
	}
	if c.journal != nil && c.journal.origin != origin {
		return clierr.With(fmt.Errorf("the journal is for %q, but the store is for %q: %w", c.journal.origin, origin, clierr.ErrJournal),
			clierr.Details{Run: c.sess.Suggest("holdfast doctor --power-test check {store}")}) // checks consistency only
	}
	state, why := steps.Find(origin.seed, seen)
	if state == nil {
		c.reason("the store does not match any step of the test: %s", why)
		return nil
	}
	c.result.Steps = &state.Steps
	if last := c.result.Acknowledged; last != nil && state.Steps < *last {
		c.behind = len(c.result.Reasons) == 0 && c.journal == nil
		c.reason("step %d was acknowledged, but the store ends at step %d", *last, state.Steps)
	}
	return nil
}
