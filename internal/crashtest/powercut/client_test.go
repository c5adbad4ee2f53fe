//go:build linux

package powercut

import (
	"fmt"
	"slices"
	"testing"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

const queueName = "q"

func message(id string) queue.Message { return queue.Message{ID: id, Payload: []byte(payload(id))} }

type store interface {
	comparable
	queue.Store
}

// client is the part of an engine that is the same for every queue.Store.
type client[S store] struct {
	t        *testing.T
	store    S
	receipts map[string]queue.Receipt
}

func newClient[S store](t *testing.T) client[S] {
	return client[S]{t: t, receipts: map[string]queue.Receipt{}}
}

func (e *client[S]) transition(o op) (err error) {
	ctx := e.t.Context()
	switch o.verb {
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
		err = e.store.Purge(ctx, queue.Ref{Queue: queueName, ID: o.ids[0]})
	default:
		err = fmt.Errorf("unknown verb %q", o.verb)
	}
	return err
}

func (e *client[S]) claim(ids []string) error {
	// A holder file would stay open until the process exits and block unmount.
	options := queue.LoadOptions{Lease: rules.MaxLease, WithoutHolder: true}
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

// messages checks every payload and returns the state of each message.
func (e *client[S]) messages() (map[string]queue.State, error) {
	ctx := e.t.Context()
	const all = 10000
	live, err := e.store.List(ctx, queueName, queue.ListOptions{State: queue.Live, Limit: all})
	if err != nil {
		return nil, err
	}
	failed, err := e.store.List(ctx, queueName, queue.ListOptions{State: queue.Failed, Limit: all})
	if err != nil {
		return nil, err
	}
	found := map[string]queue.State{}
	for _, m := range slices.Concat(live.Entries, failed.Entries) {
		shown, err := e.store.Show(ctx, m.Ref())
		if err != nil {
			return nil, err
		}
		if found[m.ID] != "" || string(shown.Payload) != payload(m.ID) {
			return nil, fmt.Errorf("message %s is duplicated or has the wrong payload", m.ID)
		}
		found[m.ID] = m.State
	}
	return found, nil
}

func (e *client[S]) close() {
	if e.store != *new(S) {
		must(e.t, e.store.Close())
	}
}
