//go:build linux

package powercut

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

const queueName = "q"

type holdfastEngine struct {
	t        *testing.T
	dir      string
	options  *holdfast.Options
	store    *holdfast.Store
	receipts map[string]queue.Receipt
}

func holdfastWith(o *holdfast.Options) func(*testing.T, string) engine {
	return func(t *testing.T, dir string) engine {
		return &holdfastEngine{t: t, dir: filepath.Join(dir, "store"), options: o, receipts: map[string]queue.Receipt{}}
	}
}

func message(id string) queue.Message { return queue.Message{ID: id, Payload: []byte(payload(id))} }

func (e *holdfastEngine) apply(o op) (err error) {
	ctx := e.t.Context()
	switch o.verb {
	case "create":
		e.store, err = holdfast.Create(ctx, e.dir, e.options)
	case "enqueue":
		var batch []queue.Message
		for _, id := range o.ids {
			batch = append(batch, message(id))
		}
		_, err = e.store.EnqueueBatch(ctx, queueName, batch)
	case "claim":
		err = e.claim(o.ids)
	case "ack":
		err = e.store.Ack(ctx, e.receipts[o.ids[0]])
	case "retry":
		_, err = e.store.Retry(ctx, e.receipts[o.ids[0]], queue.RetryOptions{})
	case "fail":
		_, err = e.store.Fail(ctx, e.receipts[o.ids[0]], queue.FailOptions{})
	case "purge":
		err = e.store.Purge(ctx, o.ids[0], queue.PurgeOptions{})
	case "collect":
		err = e.collect()
	case "crash":
		err = e.crash(o.ids[0])
	default:
		err = fmt.Errorf("unknown verb %q", o.verb)
	}
	return err
}

func (e *holdfastEngine) claim(ids []string) error {
	// A holder file would stay open until the process exits and block unmount.
	options := queue.LoadOptions{Lease: queue.MaxLease, WithoutHolder: true}
	var changes []queue.Change
	for _, id := range ids {
		changes = append(changes, queue.LoadChange{Queue: queueName, ID: id, Options: options})
	}
	outcomes, err := e.store.Update(e.t.Context(), changes...)
	for _, o := range outcomes {
		for _, d := range o.Claimed.Deliveries {
			e.receipts[d.Receipt.ID] = d.Receipt
		}
	}
	return err
}

// collect syncs the filesystem between steps, as background writeback or
// another program might, so that half-finished collections reach the disk.
func (e *holdfastEngine) collect() error {
	dir, err := os.Open(e.dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	report, err := e.store.Collect(e.t.Context(), holdfast.CollectOptions{
		StepEntries: 1,
		Progress:    func(holdfast.CollectReport) { must(e.t, unix.Syncfs(int(dir.Fd()))) },
	})
	if err == nil && report.Objects == 0 {
		return errors.New("nothing was collected")
	}
	return err
}

// crash leaves a commit that is visible but not durable, and recovers it.
func (e *holdfastEngine) crash(id string) error {
	if err := reexec.Command(e.t, "crash", e.dir, id).Run(); reexec.KilledBy(err) != syscall.SIGKILL {
		return fmt.Errorf("the child was not killed in its commit: %v", err)
	}
	r, err := e.store.Recover(e.t.Context())
	if err == nil && r.Owner == nil {
		return errors.New("recovery found no stale lock")
	}
	return err
}

// enqueueAndDie is killed between the rename and the directory fsync of an
// enqueue. Its arguments are the store and the message ID.
func enqueueAndDie(args []string) error {
	ctx := context.Background()
	s, err := holdfast.Open(ctx, args[0], replaceCommitSync(func() error {
		return syscall.Kill(os.Getpid(), syscall.SIGKILL)
	}))
	if err == nil {
		_, err = s.Enqueue(ctx, queueName, message(args[1]))
	}
	return err
}

func (e *holdfastEngine) recover() (existed bool, err error) {
	ctx := e.t.Context()
	switch e.store, err = holdfast.Open(ctx, e.dir, nil); {
	case errors.Is(err, holdfast.ErrNoStore):
		e.store, err = holdfast.Create(ctx, e.dir, nil)
	case errors.Is(err, holdfast.ErrInterruptedInit):
		e.store, err = holdfast.ResumeCreate(ctx, e.dir, nil)
	case err == nil:
		existed = true
		_, err = e.store.Recover(ctx)
	}
	return existed, err
}

func (e *holdfastEngine) read() (map[string]queue.State, error) {
	ctx := e.t.Context()
	r, err := e.store.Verify(ctx, holdfast.VerifyOptions{})
	if err != nil || !r.OK || !r.Confirmed || r.Temps > 0 {
		return nil, fmt.Errorf("verify: %+v, %v", r, err)
	}
	all := queue.ListOptions{Limit: 10000}
	live, err := e.store.List(ctx, queueName, all)
	if err != nil {
		return nil, err
	}
	failed, err := e.store.ListFailed(ctx, queue.FailedFilter{}, all)
	if err != nil {
		return nil, err
	}
	found := map[string]queue.State{}
	for _, m := range slices.Concat(live.Entries, failed.Entries) {
		shown := make([]queue.Entry, 1)
		if m.State == queue.Failed {
			shown[0], err = e.store.ShowFailed(ctx, m.FailedName, queue.FailedFilter{})
		} else {
			shown, err = e.store.Show(ctx, queueName, m.ID)
		}
		if err != nil {
			return nil, err
		}
		if found[m.ID] != "" || string(shown[0].Payload) != payload(m.ID) {
			return nil, fmt.Errorf("message %s is duplicated or has the wrong payload", m.ID)
		}
		found[m.ID] = m.State
	}
	return found, nil
}

func (e *holdfastEngine) close() {
	if e.store != nil {
		must(e.t, e.store.Close())
	}
}
