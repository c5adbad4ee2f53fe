//go:build unix

package demo

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/supervise"
	"example.com/holdfast/internal/clock"
	"example.com/holdfast/internal/filestore"
)

// stallAt is the message at which workers A and B stop making progress.
const stallAt = 15

// start runs this program as a worker and records its output in the ledger.
func (d *demo) start(label string, stalled chan<- struct{}, args ...string) (*supervise.Child, error) {
	args = append([]string{"demo-worker", "--dir", d.sess.Dir, "--label", label}, args...)
	return supervise.StartChild(args, func(text string) {
		if d.ledger.record(label, text) && stalled != nil {
			close(stalled)
		}
	})
}

// startAndStall starts a worker and waits until it reaches message stallAt.
func (d *demo) startAndStall(ctx context.Context, label string, args ...string) (*supervise.Child, error) {
	stalled := make(chan struct{})
	p, err := d.start(label, stalled, append(args, "--stall-at", fmt.Sprint(stallAt))...)
	if err != nil {
		return nil, err
	}
	select {
	case <-stalled:
		return p, nil
	case <-p.Done:
		err = d.exitedEarly(label)
	case <-ctx.Done():
		err = ctx.Err()
	}
	return nil, errors.Join(err, p.Kill())
}

func (d *demo) exitedEarly(label string) error {
	return fmt.Errorf("%w: %s exited early: %v", clierr.ErrDemo, label, d.ledger.otherOutput())
}

// killInMessage kills worker A between a claim and its ack.
func (d *demo) killInMessage(ctx context.Context) error {
	d.heading("Kill a worker while it handles a message")
	p, err := d.startAndStall(ctx, "worker-A")
	if err != nil {
		return err
	}
	if err := p.Kill(); err != nil {
		return err
	}
	for id := range d.ledger.openOf("worker-A") {
		d.result.KilledInMessage = id
	}
	d.narrate("Worker A completed %d messages and was killed while processing %s.", d.ledger.ackedCount(), d.result.KilledInMessage)
	return nil
}

// killInCommit suspends worker B at irregular intervals until it is caught
// holding the transfer lock, and then kills it.
func (d *demo) killInCommit(ctx context.Context) error {
	d.heading("Kill another while it writes to the store")
	before := d.ledger.ackedCount()
	p, err := d.startAndStall(ctx, "worker-B", "--renew")
	if err != nil {
		return err
	}
	defer p.Kill()
	for caught := false; !caught; d.result.Probes++ {
		if err := errors.Join(p.Resume(), clock.Sleep(ctx, rand.N(4*time.Millisecond))); err != nil {
			return err
		}
		if stopped, err := p.Stop(); !stopped {
			return cmp.Or(err, d.exitedEarly("worker-B"))
		}
		caught, err = d.ownedBy(p.PID)
		if err != nil {
			return err
		}
	}
	if err := p.Kill(); err != nil {
		return err
	}
	d.result.KilledInCommit = p.PID
	d.narrate("Worker B completed %d more and was killed in the middle of a commit.", d.ledger.ackedCount()-before)
	return nil
}

// ownedBy reports whether the owner record in the transfer lock names pid. The
// record is blank between commits; see docs/format-v2.md.
func (d *demo) ownedBy(pid int) (bool, error) {
	record, err := os.ReadFile(filepath.Join(d.sess.Dir, filestore.StoreDir, ".state-transfer.lock"))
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
