//go:build unix

package main

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

const (
	mainQueue = "q"
	day       = 24 * time.Hour
)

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

	settings queue.ConfigureOptions // of mainQueue
	retries  int                    // failed attempts of each message before settle
	paused   bool                   // the group of each message in the backlog is paused
	drained  bool                   // all but the last hundredth is acked after the fill

	// extraBytes is a lower bound for what the store keeps for each message of the
	// backlog, besides the record and payload of a live or failed one.
	extraBytes int
}

func ownKey(i int, m *queue.Message)       { m.Key = "chat-" + strconv.Itoa(i) }
func spread(i int, c *queue.EnqueueChange) { c.Queue = "q" + strconv.Itoa(i/10) }
func ack(r queue.Receipt) queue.Change     { return queue.AckChange{Receipt: r} }

func ownGroup(i int, c *queue.EnqueueChange) { c.Message.Group = "tenant-" + strconv.Itoa(i) }

// retryNow has an error long enough to fill the bytes of a history.
func retryNow(r queue.Receipt) queue.Change {
	cause := strings.Repeat("e", rules.MaxHistoryBytes/rules.MaxHistory)
	return queue.RetryChange{Receipt: r, Options: queue.RetryOptions{Error: cause, MaxFailures: 1000}}
}

func retry(r queue.Receipt) queue.Change {
	return queue.RetryChange{Receipt: r, Options: queue.RetryOptions{Delay: day, Error: "dial tcp: network is unreachable", MaxFailures: 1000}}
}

var shapes = []shape{
	{name: "pending"},
	{name: "100-keys", message: func(i int, m *queue.Message) { ownKey(i%100, m) }},
	{name: "key-each", message: ownKey},
	{name: "random-ids", message: func(_ int, m *queue.Message) { m.ID = rand.Text() }},
	{name: "random-ids-and-keys", message: func(_ int, m *queue.Message) { m.ID, m.Key = rand.Text(), rand.Text() }},
	{name: "scheduled", backlog: func(_ int, c *queue.EnqueueChange) { c.Message.Delay = day }},
	{name: "all-due-at-once", backlog: func(_ int, c *queue.EnqueueChange) { c.Message.Delay = time.Millisecond }},
	{name: "retried", settle: retry},
	{name: "processing", leased: true},
	{name: "failed", settle: func(r queue.Receipt) queue.Change { return queue.FailChange{Receipt: r} }},
	{name: "ten-per-queue", backlog: spread},
	{name: "drained-queues", backlog: spread, settle: ack},
	{name: "end-of-drain", message: ownKey, drained: true},
	{name: "priorities", message: func(i int, m *queue.Message) { m.Priority = i % 10 }},
	{name: "retained", settings: queue.ConfigureOptions{Retention: new(day)}, settle: ack, extraBytes: 3*recordBytes + len(payload)},
	{name: "unique-keys", message: func(_ int, m *queue.Message) { m.Unique = rand.Text() }, settle: ack, extraBytes: recordBytes},
	{name: "ready-groups", backlog: ownGroup, extraBytes: recordBytes},
	{name: "paused-groups", backlog: ownGroup, paused: true, extraBytes: recordBytes},
	{name: "limited-groups", backlog: ownGroup, settings: queue.ConfigureOptions{GroupConcurrency: new(1)}, leased: true, extraBytes: recordBytes},
	{name: "idle-groups", backlog: ownGroup, settings: queue.ConfigureOptions{GroupRate: &queue.Rate{Count: 1, Per: day}}, settle: ack, extraBytes: recordBytes},
	{name: "full-histories", retries: rules.MaxHistory - 1, settle: retry, extraBytes: rules.MaxHistoryBytes},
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
	if sh.settings != (queue.ConfigureOptions{}) {
		if err := s.Configure(ctx, mainQueue, sh.settings); err != nil {
			return err
		}
	}
	for first := 0; first < depth; first += batch {
		var enqueues, pauses, claims []queue.Change
		for i, last := first, ""; i < min(first+batch, depth); i++ {
			c := queue.EnqueueChange{Queue: mainQueue, Message: sh.newMessage(i)}
			if sh.backlog != nil {
				sh.backlog(i, &c)
			}
			enqueues = append(enqueues, c)
			if sh.paused {
				pauses = append(pauses, queue.PauseChange{Queue: c.Queue, Options: queue.PauseOptions{Group: c.Message.Group, For: day}})
			}
			if c.Queue != last && (sh.leased || sh.settle != nil) {
				claims = append(claims, claim(c.Queue, batch))
				last = c.Queue
			}
		}
		if _, err := s.Update(ctx, enqueues...); err != nil {
			return err
		}
		if _, err := s.Update(ctx, pauses...); err != nil {
			return err
		}
		for range sh.retries {
			if err := claimAndSettle(ctx, s, claims, retryNow); err != nil {
				return err
			}
		}
		if err := claimAndSettle(ctx, s, claims, sh.settle); err != nil {
			return err
		}
		if sh.settings.GroupConcurrency != nil { // a second message waits behind each limit
			if _, err := s.Update(ctx, enqueues...); err != nil {
				return err
			}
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
	return queue.ClaimChange{Queue: name, Options: queue.ClaimOptions{Max: n, Lease: day}}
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
