//go:build unix

package demo

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/queue"
)

// takeOver recovers the dead workers' messages. It loads worker-A's and
// releases worker-B's, if there is one.
func (d *demo) takeOver(ctx context.Context) error {
	d.narrate("5. What the dead workers held:")
	if err := d.decideInFlight(ctx); err != nil {
		return err
	}
	var held []queue.Entry
	err := inspect.EachLive(ctx, d.s, demoQueue, queue.Processing, func(e queue.Entry) { held = append(held, e) })
	if err != nil {
		return err
	}
	for _, e := range held {
		d.narrate("   %s, held by %s as attempt %d:", e.ID, e.Label, e.Attempts)
		if e.Label == "worker-A" {
			err = d.load(ctx, e)
		} else {
			err = d.release(ctx, e)
		}
		if err != nil {
			return err
		}
	}
	if d.result.TakenOver != 1 {
		return fmt.Errorf("%w: worker-A's message was taken over %d times", clierr.ErrDemo, d.result.TakenOver)
	}
	return nil
}

// decideInFlight resolves worker-B's open claims. If a message has left the
// store, the ack was committed before the worker could report it.
func (d *demo) decideInFlight(ctx context.Context) error {
	for id := range d.ledger.openOf("worker-B") {
		_, err := d.s.Show(ctx, demoQueue, id)
		switch {
		case errors.Is(err, queue.ErrNotFound):
			d.ledger.ack(id)
			d.result.AckedInFlight++
			d.narrate("   %s is gone: worker-B's ack was committed, only its answer was lost.", id)
		case err != nil:
			return err
		}
	}
	return nil
}

// load takes a lease over, shows that the old receipt is refused from then on,
// and finishes the message.
func (d *demo) load(ctx context.Context, e queue.Entry) error {
	old := d.ledger.openOf("worker-A")[e.ID].receipt
	taken, err := d.s.Load(ctx, demoQueue, e.ID, queue.LoadOptions{Label: "demo", WithoutHolder: true})
	if err != nil {
		return err
	}
	if hashOf(taken.Payload) != d.ledger.sent[e.ID] {
		d.ledger.altered = append(d.ledger.altered, e.ID)
	}
	late := d.s.Ack(ctx, old)
	if !errors.Is(late, queue.ErrStale) {
		return fmt.Errorf("%w: the dead worker's receipt was answered with: %v", clierr.ErrDemo, late)
	}
	if err := d.s.Ack(ctx, taken.Receipt); err != nil {
		return err
	}
	d.ledger.ack(e.ID)
	d.result.TakenOver++
	d.narrate("   Load takes it over as attempt %d; worker-A's receipt is refused from now on:", taken.Receipt.Attempt)
	d.narrate("   %v. Worked and acked.", late)
	return nil
}

func (d *demo) release(ctx context.Context, e queue.Entry) error {
	if err := d.s.Release(ctx, e.Receipt, queue.ReleaseOptions{}); err != nil {
		return err
	}
	d.result.Released++
	d.narrate("   Released: it is pending again, in its old place.")
	return nil
}
