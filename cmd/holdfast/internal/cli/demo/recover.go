//go:build unix

package demo

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// recover checks that the interrupted commit blocks writes, recovers the store
// and requeues the messages of the dead workers.
func (d *demo) recover(ctx context.Context) error {
	d.heading("Recover")
	if _, err := d.s.Reap(ctx, queue.ReapOptions{}); !errors.Is(err, holdfast.ErrStaleLock) {
		return fmt.Errorf("%w: a write before recovery returned %v, want ErrStaleLock", clierr.ErrDemo, err)
	}
	if _, err := d.s.Recover(ctx); err != nil {
		return err
	}
	d.narrate(`The store detected the interrupted commit and refused writes until the demo recovered it. ` +
		`You can do that with "holdfast recover" or make it automatic.`)
	returned, err := d.s.Reap(ctx, queue.ReapOptions{})
	if err != nil {
		return err
	}
	d.result.Requeued = len(returned)
	if len(returned) != 2 {
		return fmt.Errorf("%w: requeued %d messages of the dead workers, want 2", clierr.ErrDemo, len(returned))
	}
	d.narrate("The dead workers' messages, %s and %s, are ready again.", returned[0].ID, returned[1].ID)
	return nil
}

// lateAck claims worker A's message, shows that the old receipt is refused, and
// completes the message.
func (d *demo) lateAck(ctx context.Context) error {
	d.heading("Reject a late acknowledgement")
	id := d.result.KilledInMessage
	m, err := d.s.Load(ctx, demoQueue, id, queue.LoadOptions{Label: "demo", WithoutHolder: true})
	if err != nil {
		return err
	}
	if hashOf(m.Payload) != d.ledger.sent[id] {
		d.ledger.altered = append(d.ledger.altered, id)
	}
	if err := d.s.Ack(ctx, d.ledger.openOf("worker-A")[id].receipt); !errors.Is(err, queue.ErrStale) {
		return fmt.Errorf("%w: an ack with worker A's receipt returned %v, want ErrStale", clierr.ErrDemo, err)
	}
	if err := d.s.Ack(ctx, m.Receipt); err != nil {
		return err
	}
	d.ledger.ack(id)
	d.narrate("%s was delivered again. The store refused to mark it done under worker A's old lease, so only its new owner could complete it.", id)
	return nil
}
