//go:build unix

package main

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

const mainQueue = "q"

var payload = []byte(`"` + strings.Repeat("x", 510) + `"`)

// shape is one way in which a backlog arises.
type shape struct {
	name string

	// message sets the options of message i, in the backlog and in the
	// measurement. backlog changes only the former. Both may be nil.
	message func(i int, m *queue.Message)
	backlog func(i int, c *queue.EnqueueChange)

	// If settle is set, the backlog is claimed and settle is applied to each
	// receipt. With leased, it is only claimed.
	settle func(queue.Receipt) queue.Change
	leased bool

	drained  bool // all but the last hundredth is acked after the fill
	retained bool // each acked message leaves a record
}

func ownKey(i int, m *queue.Message)       { m.Key = "chat-" + strconv.Itoa(i) }
func spread(i int, c *queue.EnqueueChange) { c.Queue = "q" + strconv.Itoa(i/10) }
func ack(r queue.Receipt) queue.Change     { return queue.AckChange{Receipt: r} }

func retry(r queue.Receipt) queue.Change {
	return queue.RetryChange{Receipt: r, Options: queue.RetryOptions{Delay: 24 * time.Hour, Cause: "dial tcp: network is unreachable"}}
}

var shapes = []shape{
	{name: "pending"},
	{name: "100-keys", message: func(i int, m *queue.Message) { ownKey(i%100, m) }},
	{name: "key-each", message: ownKey},
	{name: "random-ids", message: func(_ int, m *queue.Message) { m.ID = rand.Text() }},
	{name: "random-ids-and-keys", message: func(_ int, m *queue.Message) { m.ID, m.Key = rand.Text(), rand.Text() }},
	{name: "scheduled", backlog: func(_ int, c *queue.EnqueueChange) { c.Message.Delay = 24 * time.Hour }},
	{name: "all-due-at-once", backlog: func(_ int, c *queue.EnqueueChange) { c.Message.Delay = time.Millisecond }},
	{name: "retried", settle: retry},
	{name: "processing", leased: true},
	{name: "failed", settle: func(r queue.Receipt) queue.Change { return queue.FailChange{Receipt: r} }},
	{name: "ten-per-queue", backlog: spread},
	{name: "drained-queues", backlog: spread, settle: ack},
	{name: "end-of-drain", message: ownKey, drained: true},
	{name: "priorities", message: func(i int, m *queue.Message) { m.Priority = i % 10 }},
	{name: "outcomes", message: func(_ int, m *queue.Message) { m.Retention = 24 * time.Hour }, settle: ack, retained: true},
	{name: "unique-keys", message: func(_ int, m *queue.Message) { m.Unique = rand.Text() }, settle: ack, retained: true},
}

func (sh shape) newMessage(i int) queue.Message {
	m := queue.Message{Payload: payload}
	if sh.message != nil {
		sh.message(i, &m)
	}
	return m
}

// fill creates a backlog of depth messages, with batch messages per call.
func (sh shape) fill(ctx context.Context, s queue.Store, depth, batch int) error {
	for first := 0; first < depth; first += batch {
		var enqueues, claims []queue.Change
		for i, last := first, ""; i < min(first+batch, depth); i++ {
			c := queue.EnqueueChange{Queue: mainQueue, Message: sh.newMessage(i)}
			if sh.backlog != nil {
				sh.backlog(i, &c)
			}
			enqueues = append(enqueues, c)
			if c.Queue != last && (sh.leased || sh.settle != nil) {
				claims = append(claims, claim(c.Queue, batch))
				last = c.Queue
			}
		}
		if _, err := s.Update(ctx, enqueues...); err != nil {
			return err
		}
		if err := claimAndSettle(ctx, s, claims, sh.settle); err != nil {
			return err
		}
	}
	for left := depth - depth/100; sh.drained && left > 0; left -= batch {
		if err := claimAndSettle(ctx, s, []queue.Change{claim(mainQueue, min(left, batch))}, ack); err != nil {
			return err
		}
	}
	return nil
}

func claim(name string, n int) queue.Change {
	return queue.ClaimChange{Queue: name, Options: queue.ClaimOptions{Max: n, Lease: 24 * time.Hour}}
}

func claimAndSettle(ctx context.Context, s queue.Store, claims []queue.Change, settle func(queue.Receipt) queue.Change) error {
	outcomes, err := s.Update(ctx, claims...)
	if err != nil || settle == nil {
		return err
	}
	var changes []queue.Change
	for _, o := range outcomes {
		for _, d := range o.Claimed.Deliveries {
			changes = append(changes, settle(d.Receipt))
		}
	}
	_, err = s.Update(ctx, changes...)
	return err
}
