//go:build unix

package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"example.com/holdfast/internal/cli/child"
	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/cli/status"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// demoStall is the message at which worker-A hangs.
const demoStall = 15

// maxProbes limits the attempts to catch worker-B inside a commit.
const maxProbes = 500

// start runs this program as a worker and records its output in the ledger.
func (d *demo) start(label string, stalled chan<- struct{}, args ...string) (*child.Process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args = append([]string{"demo-worker", "--dir", d.sess.Dir, "--label", label}, args...)
	return child.Start(self, args, func(text string) {
		if d.ledger.record(label, text) && stalled != nil {
			close(stalled)
		}
	})
}

// kill runs two workers and kills both: worker-A in the middle of a message,
// worker-B inside a commit.
func (d *demo) kill(ctx context.Context) error {
	stalled := make(chan struct{})
	workerA, err := d.start("worker-A", stalled, "--stall-after", fmt.Sprint(demoStall))
	if err != nil {
		return err
	}
	defer workerA.Kill()
	workerB, err := d.start("worker-B", nil)
	if err != nil {
		return err
	}
	defer workerB.Kill()
	d.narrate("2. Two workers, worker-A (pid %d) and worker-B (pid %d).", workerA.PID, workerB.PID)

	select {
	case <-stalled:
	case <-workerA.Done:
		return fmt.Errorf("%w: worker-A ended early: %v", clierr.ErrDemo, d.ledger.otherOutput())
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := workerA.Kill(); err != nil {
		return err
	}
	for id := range d.ledger.openOf("worker-A") {
		d.result.KilledInMessage = id
	}
	d.narrate("   worker-A hangs in the middle of %s: SIGKILL.", d.result.KilledInMessage)

	if err := d.killInCommit(ctx, workerB); err != nil {
		return err
	}
	d.narrate("   worker-B was stopped at random until it stood inside a commit (%s): SIGKILL.", display.Plural(int64(d.result.Looks), "look"))
	d.narrate("   %d of %d are acked so far.", d.ledger.ackedCount(), d.result.Messages)
	return nil
}

// killInCommit suspends the worker at irregular intervals until it is caught
// holding the transfer lock, and then kills it.
func (d *demo) killInCommit(ctx context.Context, p *child.Process) error {
	for look := range maxProbes {
		if err := child.Sleep(ctx, time.Duration(1+look*7%13)*300*time.Microsecond); err != nil {
			return err
		}
		stopped, err := p.Stop()
		if err != nil {
			return err
		}
		if !stopped {
			return fmt.Errorf("%w: worker-B ended before it was met inside a commit: %v", clierr.ErrDemo, d.ledger.otherOutput())
		}
		inside, err := d.ownedBy(p.PID)
		if err != nil {
			return err
		}
		if inside {
			d.result.Looks, d.result.KilledInCommit = look+1, p.PID
			return p.Kill()
		}
		if err := p.Resume(); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: worker-B was not met inside a commit in %d looks", clierr.ErrDemo, maxProbes)
}

// ownedBy reports whether the owner record in the transfer lock names pid. The
// record is blank between commits; see docs/format-v2.md.
func (d *demo) ownedBy(pid int) (bool, error) {
	record, err := os.ReadFile(filepath.Join(d.sess.Dir, ".fs-safe-queue-v2", ".state-transfer.lock"))
	if err != nil {
		return false, err
	}
	if len(bytes.TrimSpace(record)) == 0 {
		return false, nil
	}
	var owner struct {
		PID int `json:"pid"`
	}
	if json.Unmarshal(record, &owner) != nil {
		return false, nil // a partly written record
	}
	return owner.PID == pid, nil
}

// recover shows what is stuck and why, and then recovers.
func (d *demo) recover(ctx context.Context) error {
	o := d.sess.Options()
	o.ReadLockTimeout = session.DefaultReadLockTimeout
	d.narrate("3. What is stuck, and why:")
	err := session.Use(ctx, d.sess.Engine.OpenReadOnly, d.sess.Dir, o, func(s session.FileStore) error {
		st, err := s.Inspect(ctx, holdfast.InspectOptions{})
		if err != nil {
			return err
		}
		if st.Confirmed || st.Owner == nil || st.Owner.PID != d.result.KilledInCommit || st.Complete() {
			return fmt.Errorf("%w: the status does not show the dead owner: %+v", clierr.ErrDemo, st)
		}
		if !d.sess.JSON {
			status.Print(ctx, d.sess, st)
		}
		return inspect.EachLive(ctx, s, demoQueue, queue.Processing, func(e queue.Entry) {
			d.narrate("   %s: %s; %s is dead, and no deadline will end its lease.", e.ID, display.StateText(e), e.Label)
		})
	})
	if err != nil {
		return err
	}
	_, err = d.s.Claim(ctx, demoQueue, queue.ClaimOptions{WithoutHolder: true})
	if !errors.Is(err, holdfast.ErrStaleLock) {
		return fmt.Errorf("%w: a claim under a dead owner's record was answered with: %v", clierr.ErrDemo, err)
	}
	d.narrate("   A claim is refused: %v.", err)
	d.narrate("4. The operator consents: holdfast recover")
	r, err := d.s.Recover(ctx)
	if err != nil {
		return err
	}
	if r.Owner == nil {
		return fmt.Errorf("%w: there was nothing to recover", clierr.ErrDemo)
	}
	d.narrate("   Recovered at revision %d; nothing was undone.", r.Revision)
	return nil
}
