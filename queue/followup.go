package queue

import "sync"

// followUps is shared by the copies of a Delivery, so that middleware can pass
// a copy to the next handler without losing what that handler attaches.
type followUps struct {
	mu      sync.Mutex
	changes []Change
}

// OnAck attaches follow-up changes to the delivery. It writes nothing itself.
// If the handler then returns nil, package worker commits the ack and the
// changes together, all or none. On any other outcome it drops the changes. A
// follow-up is therefore enqueued once, however often the handler runs. See
// worker.Handler for the changes allowed and what happens if one is refused.
//
// Calls accumulate. A handler may call OnAck from several goroutines, and on
// copies of its delivery, until it returns. It must not modify the payloads
// afterwards.
//
// Store.Ack sees only a receipt and ignores follow-ups. Without a worker,
// pass an [AckChange] and the changes to Store.Update.
func (d *Delivery) OnAck(changes ...Change) {
	if d.followUps == nil {
		d.followUps = new(followUps)
	}
	d.followUps.mu.Lock()
	defer d.followUps.mu.Unlock()
	d.followUps.changes = append(d.followUps.changes, changes...)
}

// TakeFollowUps removes and returns the changes attached with [Delivery.OnAck].
// Middleware that runs a handler again after an error calls it in between.
func (d *Delivery) TakeFollowUps() []Change {
	if d.followUps == nil {
		return nil
	}
	d.followUps.mu.Lock()
	defer d.followUps.mu.Unlock()
	changes := d.followUps.changes
	d.followUps.changes = nil
	return changes
}
