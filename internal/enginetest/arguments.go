package enginetest

import (
	"fmt"
	"time"

	"example.com/holdfast/internal/history"
	"example.com/holdfast/queue"
)

// change returns a random change for Update, and the equivalent direct call.
func (p *program) change() (_ queue.Change, method string, args []any) {
	name, r := p.queue(), recent(p, p.receipts)
	switch kind := p.IntN(30); {
	case kind < 7:
		c := queue.EnqueueChange{Queue: name, Message: p.message()}
		return c, "Enqueue", []any{name, c.Message}
	case kind < 13 || p.receipts == nil:
		o := queue.ClaimOptions{
			Max: p.count(), MaxBytes: pick[int64](p, 0, 0, 0, 1, 150), Fair: p.flip(),
			Lease: p.lease(), Label: p.text(), WithoutHolder: p.flip(),
		}
		return queue.ClaimChange{Queue: name, Options: o}, "Claim", []any{name, o}
	case kind < 15:
		o := queue.LoadOptions{Lease: p.lease(), Label: p.text(), WithoutHolder: p.flip()}
		c := queue.LoadChange{Queue: name, ID: p.id(), Options: o}
		return c, "Load", []any{name, c.ID, o}
	case kind < 17:
		return queue.AckChange{Receipt: r}, "Ack", []any{r}
	case kind < 18:
		o := queue.ReleaseOptions{Delay: p.delay()}
		return queue.ReleaseChange{Receipt: r, Options: o}, "Release", []any{r, o}
	case kind < 21:
		o := queue.RetryOptions{Delay: p.delay(), MaxFailures: p.Uint64N(3), Cause: p.text()}
		return queue.RetryChange{Receipt: r, Options: o}, "Retry", []any{r, o}
	case kind < 22:
		c := queue.ExtendChange{Receipt: r, Lease: p.lease()}
		return c, "Extend", []any{r, c.Lease}
	case kind < 24:
		o := queue.FailOptions{Cause: p.text(), As: pick(p, "", p.id())}
		return queue.FailChange{Receipt: r, Options: o}, "Fail", []any{r, o}
	case kind < 25:
		c := queue.ReplacePayloadChange{Receipt: r, Payload: p.payload()}
		return c, "ReplacePayload", []any{r, c.Payload}
	case kind < 26:
		c := queue.ReapChange{Receipt: r, MaxExpiries: p.Uint64N(3)}
		return c, "Reap", []any{queue.ReapOptions{Receipt: &r, MaxExpiries: c.MaxExpiries}}
	case kind < 28:
		c := queue.ReprocessChange{FailedName: p.failedName(), Options: queue.ReprocessOptions{Namespace: p.namespace()}}
		return c, "Reprocess", []any{c.FailedName, c.Options}
	case kind < 29:
		c := queue.PurgeChange{FailedName: p.failedName(), Options: queue.PurgeOptions{Namespace: p.namespace()}}
		return c, "Purge", []any{c.FailedName, c.Options}
	}
	c := queue.CursorChange{Queue: name, Cursor: pick(p, p.text(), "\x00\n")}
	return c, "Update", []any{c}
}

func (p *program) message() queue.Message {
	m := queue.Message{ID: p.id(), Payload: p.payload(), Key: p.key(), IfExists: queue.IfExists(p.IntN(3))}
	switch p.IntN(20) {
	case 0:
		m.Payload = []byte("{")
	case 1:
		m.NotBefore = pick(p, time.UnixMilli(1), time.Date(9999, 12, 31, 23, 59, 59, 1, time.UTC))
	case 2, 3:
		m.NotBefore = p.clock.Now().Add(p.delay())
	default:
		m.Delay = p.delay()
	}
	return m
}

func pick[T any](p *program, from ...T) T { return from[p.IntN(len(from))] }

// recent returns one of the last few elements, rarely an older one.
func recent[T any](p *program, list []T) (zero T) {
	if len(list) == 0 {
		return zero
	}
	return list[len(list)-1-p.IntN(min(len(list), pick(p, 2, 4, 4, 20)))]
}

// The names include some that sort differently as bytes, as numbers and in a
// locale, and some that are prefixes of others.

func (p *program) id() string {
	if p.large && p.flip() {
		return fmt.Sprint("m", p.IntN(700))
	}
	return pick(p, "a", "a-1", "a.b", "B", "9", "10", "1e1")
}

func (p *program) key() string       { return pick(p, "", "", "", "k", "k", "k 1", "k0", "L", "é") }
func (p *program) text() string      { return pick(p, "", "007", `"é" 100%`) }
func (p *program) queue() string     { return pick(p, queues[0], queues[0], queues[1]) }
func (p *program) namespace() string { return pick(p, "", "", namespaces[1]) }
func (p *program) payload() []byte   { return history.Payload("", p.IntN(2000)) }
func (p *program) flip() bool        { return p.IntN(2) == 0 }

func (p *program) queues() []string {
	return pick(p, nil, queues[:1], queues[1:], []string{queues[1], "unknown", queues[0], queues[1]})
}

func (p *program) failedName() string {
	return pick(p, p.id(), recent(p, p.failedNames), recent(p, p.failedNames))
}

func (p *program) count() int {
	if p.IntN(40) == 0 {
		return 300
	}
	return 1 + p.IntN(3)
}

func (p *program) delay() time.Duration {
	return pick(p, 0, 0, 0, 0, time.Microsecond, time.Minute, 2*time.Minute)
}

func (p *program) lease() time.Duration {
	return pick(p, 0, queue.NoDeadline, time.Millisecond, time.Minute, time.Minute, time.Minute+1)
}
