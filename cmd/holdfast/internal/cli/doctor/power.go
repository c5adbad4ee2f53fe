//go:build unix

package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor/steps"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// powerStore is the store's name inside the test directory. Prepare holds a
// lock on the test directory, so that check can detect a running test.
const powerStore = "store"

// powerStarted is the first JSON line of prepare.
type powerStarted struct {
	Dir  string `json:"dir"`
	Seed uint64 `json:"seed"`
	Boot string `json:"boot"` // boot ID; empty if unknown
}

// powerStep is the JSON line that prepare prints after each step.
type powerStep struct {
	Acknowledged uint64 `json:"acknowledged"`
}

// powerPrepare creates a store and runs steps until the power is cut or ctx is
// canceled. It prints each step number once the step is durable. If setup
// fails, it removes what it created.
func powerPrepare(ctx context.Context, sess *session.Session, fsys fsguard.FS, f doctorFlags) (err error) {
	if err := requireDir(sess); err != nil {
		return err
	}
	p := powerTest{
		sess: sess, dir: filepath.Join(sess.Dir, powerName), origin: powerOrigin{f.seed, systemBoot().ID},
		path: f.journal, maxSteps: f.steps,
	}
	if p.maxSteps == 0 {
		p.maxSteps = steps.MaxSteps
	}
	root, err := fsys.OpenRoot(sess.Dir)
	if err != nil {
		return explainDirError(sess, err)
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	if err := p.checkDir(fsys, root); err != nil {
		return err
	}
	lock, err := p.make(root)
	if err != nil {
		return explainDirError(sess, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	defer func() { err = errors.Join(err, p.journal.close()) }()
	o := sess.Options()
	o.OnDeadOwner = holdfast.Stop
	err = session.Use(ctx, sess.Engine.Create, filepath.Join(p.dir, powerStore), o, func(s session.FileStore) error {
		if err := p.begin(ctx, fsys, root, lock, s); err != nil {
			return err
		}
		return p.work(ctx, s)
	})
	switch {
	case sess.Out.Flush() != nil:
		return nil // cli.Run reports the write error
	case !p.started && clierr.Interrupted(err):
		sess.Note("stopped", "stopped before the first step")
		return p.remove()
	case !p.started:
		return explainDirError(sess, errors.Join(err, p.remove()))
	case err != nil && !clierr.Interrupted(err):
		return explainDirError(sess, fmt.Errorf("after step %d: %w", p.state.Steps, err))
	}
	sess.Note("stopped", "stopped after step %d without a power cut; the test store was kept and can be checked; run: %s", p.state.Steps, p.checkCommand())
	return nil
}

// A powerTest holds the state of prepare.
type powerTest struct {
	sess     *session.Session
	dir      string // test directory
	origin   powerOrigin
	path     string        // journal path; empty without --journal
	journal  *powerJournal // nil until begin creates it
	started  bool          // output has started, so keep the store
	maxSteps uint64
	state    steps.State
}

// checkDir rejects an unsuitable directory or journal before anything is
// created.
func (p *powerTest) checkDir(fsys fsguard.FS, root fsguard.Dir) error {
	switch _, err := root.Lstat(powerName); {
	case err == nil:
		return p.existsError()
	case !errors.Is(err, fs.ErrNotExist):
		return explainDirError(p.sess, err)
	}
	space, err := root.Space()
	if err != nil {
		return explainDirError(p.sess, err)
	}
	if inMemory(space) {
		return fmt.Errorf("%s is on %s: %w; choose a directory on a disk", p.sess.Dir, space.Type, clierr.ErrPowerMemory)
	}
	if p.path == "" {
		return nil
	}
	return checkJournalPath(p.sess, fsys, p.path, p.sess.Dir)
}

func (p *powerTest) existsError() error {
	return fmt.Errorf("%s: %w; check its result, then remove that directory", p.dir, clierr.ErrPowerTestExists)
}

// make creates and locks the test directory.
func (p *powerTest) make(root fsguard.Dir) (fsguard.Dir, error) {
	err := root.Mkdir(powerName)
	if errors.Is(err, fs.ErrExist) {
		return nil, p.existsError()
	}
	if err != nil {
		return nil, err
	}
	lock, err := root.OpenDir(powerName)
	if err != nil {
		return nil, errors.Join(err, p.remove())
	}
	if err := lock.Lock(fsguard.Exclusive); err != nil {
		return nil, errors.Join(err, lock.Close(), p.remove())
	}
	return lock, nil
}

// remove deletes the test directory. It is only called before the journal
// exists.
func (p *powerTest) remove() error { return os.RemoveAll(p.dir) }

// begin records the origin and syncs the enclosing directories, so that a
// missing test later proves data loss. It then creates the journal and
// announces the test.
func (p *powerTest) begin(ctx context.Context, fsys fsguard.FS, root, dir fsguard.Dir, s session.FileStore) (err error) {
	if _, err := s.Update(ctx, queue.CursorChange{Queue: steps.Queue, Cursor: p.origin.String()}); err != nil {
		return err
	}
	if err := errors.Join(dir.Sync(), root.Sync()); err != nil {
		return err
	}
	err = syncDirectory(fsys, filepath.Dir(p.sess.Dir))
	if err != nil && !errors.Is(err, fs.ErrPermission) { // on Android the parent may be unreadable
		return err
	}
	if p.path != "" {
		p.journal, err = newPowerJournal(p.sess, fsys, p.path, p.dir, p.origin)
		if err != nil {
			return err
		}
	}
	p.started = true
	if p.sess.JSON {
		p.sess.PrintJSON(powerStarted{p.dir, p.origin.seed, p.origin.boot})
		return nil
	}
	paragraph(p.sess, "", fmt.Sprintf("Power test in %s (seed %d). Cut the power at any time.", p.dir, p.origin.seed))
	intro := "After the reboot, run:"
	if p.path == "" {
		intro = "Note the last number printed below. After the reboot, pass it as --acknowledged to:"
	}
	printCommand(p.sess, intro, p.checkCommand())
	p.sess.Printf("\n")
	return nil
}

// checkCommand returns the command to run after the reboot.
func (p *powerTest) checkCommand() string {
	return p.sess.Suggest("holdfast doctor --power-test check {store} --journal %s", p.path)
}

func (p *powerTest) work(ctx context.Context, s session.FileStore) error {
	p.state = *steps.New(p.origin.seed)
	for {
		if err := p.acknowledge(); err != nil || p.state.Steps == p.maxSteps || ctx.Err() != nil {
			return err
		}
		if err := p.state.Do(ctx, s); err != nil {
			return err
		}
	}
}

// acknowledge writes the last committed step to the journal and to stdout.
func (p *powerTest) acknowledge() error {
	if p.journal != nil {
		if err := p.journal.note(fmt.Sprintf("acknowledged %d", p.state.Steps)); err != nil {
			return explainJournalError(p.sess, p.path, fmt.Errorf("writing the journal: %w", err))
		}
	}
	if p.sess.JSON {
		p.sess.PrintJSON(powerStep{p.state.Steps})
		return p.sess.Out.Flush()
	}
	return printStep(p.sess, "acknowledged", p.state.Steps)
}
