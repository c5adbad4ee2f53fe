//go:build linux

package powercut

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

type holdfastEngine struct {
	client[*holdfast.Store]
	dir     string
	options *holdfast.Options
}

func holdfastWith(o *holdfast.Options) func(*testing.T, string) engine {
	return func(t *testing.T, dir string) engine {
		return &holdfastEngine{newClient[*holdfast.Store](t), filepath.Join(dir, "store"), o}
	}
}

func (e *holdfastEngine) apply(o op) (err error) {
	ctx := e.t.Context()
	switch o.verb {
	case "create":
		e.store, err = holdfast.Create(ctx, e.dir, e.options)
	case "collect":
		err = e.collect()
	case "crash":
		err = e.crash(o.ids[0])
	default:
		err = e.transition(o)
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
	report, err := filestore.Of(e.store).Collect(e.t.Context(), filestore.CollectOptions{
		StepEntries: 1,
		Progress:    func(filestore.CollectReport) { must(e.t, unix.Syncfs(int(dir.Fd()))) },
	})
	if err == nil && report.Objects == 0 {
		return errors.New("nothing was collected")
	}
	return err
}

// crash leaves a commit that is visible but not durable, and recovers it.
func (e *holdfastEngine) crash(id string) error {
	if err := testrun.RoleCommand(e.t, "crash", e.dir, id).Run(); testrun.KilledBy(err) != syscall.SIGKILL {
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
	case errors.Is(err, queue.ErrNoStore):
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
	r, err := filestore.Of(e.store).Verify(ctx, filestore.VerifyOptions{})
	if err != nil || !r.OK || !r.Confirmed || r.Temps > 0 {
		return nil, fmt.Errorf("verify: %+v, %v", r, err)
	}
	return e.messages()
}
