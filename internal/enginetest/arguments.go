package enginetest

import (
	"fmt"
	"time"

	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// change returns a random change for Update, and the equivalent direct call.
func (p *program) change() (_ queue.Change, method string, args []any) {
	name := p.queue()
	r := recent(p, p.receipts)
	if p.extended && p.receipts != nil && p.IntN(12) == 0 {
		c := queue.CheckpointChange{Receipt: r, Checkpoint: p.value()}
		return c, "SaveCheckpoint", []any{r, c.Checkpoint}
	}
	if p.extended && p.IntN(30) == 0 {
		c := queue.ForgetChange{Ref: p.ref()}
		return c, "Update", []any{c}
	}
	if p.extended && p.IntN(30) == 0 {
		c := queue.FreeUniqueChange{Queue: name, Unique: p.unique()}
		return c, "Update", []any{c}
	}
	switch kind := p.IntN(36); {
	case kind >= 33 && p.extended:
		f := p.flow(0)
		return f, "Update", []any{f}
	case kind >= 31:
		c := queue.CancelChange{Ref: p.ref()}
		return c, "Cancel", []any{c.Ref}
	case kind == 30:
		c := queue.RunNowChange{Ref: p.ref()}
		return c, "Update", []any{c}
	case kind < 7:
		c := queue.EnqueueChange{Queue: name, Message: p.message()}
		return c, "Enqueue", []any{name, c.Message}
	case kind < 13 || p.receipts == nil:
		o := queue.ClaimOptions{
			Max: p.count(), MaxBytes: pick[int64](p, 0, 0, 0, 1, 150),
			Lease: p.lease(), Label: p.text(), WithoutHolder: p.flip(),
		}
		return queue.ClaimChange{Queue: name, Options: o}, "Claim", []any{name, o}
	case kind < 15:
		o := queue.LoadOptions{Lease: p.lease(), Label: p.text(), WithoutHolder: p.flip()}
		c := queue.LoadChange{Queue: name, ID: p.id(), Options: o}
		if ref := recent(p, p.enqueued); p.flip() {
			c.Queue = ref.Queue
			c.ID = ref.ID
		}
		return c, "Load", []any{c.Queue, c.ID, o}
	case kind < 16:
		return queue.AckChange{Receipt: r}, "Ack", []any{r}
	case kind < 17:
		c := queue.AckChange{Receipt: r, Result: p.value()}
		return c, "Update", []any{c}
	case kind < 18:
		o := queue.ReleaseOptions{Delay: p.delay(), Error: p.text(), Snooze: p.flip(), Unhandled: p.IntN(3) == 0, Sleep: p.IntN(3) == 0}
		return queue.ReleaseChange{Receipt: r, Options: o}, "Release", []any{r, o}
	case kind < 21:
		o := queue.RetryOptions{Delay: p.delay(), FirstDelay: p.delay(), MaxFailures: p.Uint64N(3), Error: p.text()}
		return queue.RetryChange{Receipt: r, Options: o}, "Retry", []any{r, o}
	case kind < 22:
		c := queue.ExtendChange{Receipt: r, Lease: p.lease()}
		if p.flip() {
			c.Progress = p.value()
			return c, "Update", []any{c}
		}
		return c, "Extend", []any{r, c.Lease}
	case kind < 24:
		o := queue.FailOptions{Error: p.text(), As: pick(p, "", p.id())}
		return queue.FailChange{Receipt: r, Options: o}, "Fail", []any{r, o}
	case kind < 25:
		// An Update cannot migrate, so it gets another change that keeps the receipt.
		return queue.ExtendChange{Receipt: r}, "Migrate", []any{r, p.migration(r)}
	case kind < 26:
		c := queue.ReapChange{Receipt: r, MaxExpiries: p.Uint64N(3)}
		return c, "Reap", []any{queue.ReapOptions{Receipt: &r, MaxExpiries: c.MaxExpiries}}
	case kind < 28:
		o := queue.ReprocessOptions{WithoutChildren: p.flip(), FromStart: p.flip()}
		c := queue.ReprocessChange{Ref: p.failedRef(), Options: o}
		if p.IntN(3) == 0 {
			return c, "Reprocess", []any{p.ref()}
		}
		return c, "Update", []any{c}
	case kind < 29:
		c := queue.PurgeChange{Ref: p.failedRef()}
		if p.IntN(3) == 0 {
			return c, "Purge", []any{c.Ref}
		}
		return c, "Update", []any{c}
	}
	if p.extended && p.flip() {
		c := queue.PauseChange{Queue: name, Options: queue.PauseOptions{For: pick(p, 1, time.Minute)}}
		return c, "Pause", []any{name, c.Options}
	}
	c := queue.CursorChange{Queue: name, Cursor: pick(p, p.text(), "\x00\n")}
	return c, "Update", []any{c}
}

// migration returns a function for Migrate. Some are overtaken by a second
// migration with the receipt r, which leaves the same bytes.
func (p *program) migration(r queue.Receipt) func([]byte) ([]byte, error) {
	payload, kind := p.payload(), p.IntN(6)
	return func(old []byte) ([]byte, error) {
		switch kind {
		case 0:
			return nil, nil
		case 1:
			return nil, fmt.Errorf("cannot migrate %s", old)
		case 2:
			return payload, p.store.Migrate(p.ctx, r, func(same []byte) ([]byte, error) { return same, nil })
		}
		return payload, nil
	}
}

// migrateTo returns a function for Migrate that returns payload.
func migrateTo(payload []byte) func([]byte) ([]byte, error) {
	return func([]byte) ([]byte, error) { return payload, nil }
}

func (p *program) message() queue.Message {
	m := p.template()
	m.IfExists = queue.IfExists(p.IntN(3))
	if p.extended && p.IntN(3) == 0 {
		m.Unique = p.unique()
		m.UniqueFor = pick(p, 0, 1, time.Minute, time.Minute, 2*time.Minute, queue.UniqueWhileLive, queue.UniqueForever, queue.UniqueForever)
	}
	if p.extended && p.IntN(8) == 0 {
		m.NotAfter = pick(p, time.UnixMilli(1), p.clock.Now().Add(p.delay()))
	}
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

// template returns a message that is valid in a flow and in a periodic message.
func (p *program) template() queue.Message {
	m := queue.Message{ID: p.id(), Payload: p.payload(), Key: p.key()}
	if p.extended && p.flip() {
		m.Group = p.group()
		m.Priority = p.priority()
		m.Retention = p.retention()
		m.TTL = pick(p, 0, 0, 1, time.Minute, 3*time.Minute)
		m.Kind = p.text()
		m.Headers = pick(p, nil, map[string]string{}, map[string]string{"1": ""}, map[string]string{"é": "\"\n/", "b": "007"})
	}
	return m
}

// flow mostly chooses rare IDs, because one that is live refuses the whole tree.
func (p *program) flow(depth int) queue.Flow {
	f := queue.Flow{Queue: p.queue(), Message: pick(p, p.template, p.template, p.message)(), Optional: depth > 0 && p.IntN(3) == 0}
	f.Message.IfExists = queue.Refuse
	if depth == 0 && p.flip() {
		f.Message.IfExists = queue.Keep
	}
	if p.IntN(5) > 0 {
		f.Message.ID = fmt.Sprint("f", p.IntN(60))
	}
	if root := recent(p, p.parents); depth == 0 && root.ID != "" && p.IntN(5) == 0 { // it may have failed
		f.Queue = root.Queue
		f.Message.ID = root.ID
	}
	if depth == 0 || depth < 3 && p.IntN(3) == 0 {
		for range 1 + p.IntN(2) {
			f.Children = append(f.Children, p.flow(depth+1))
		}
	}
	return f
}

func (p *program) periodic() queue.Periodic {
	s := pick(p, queue.Periodic{Every: time.Minute}, queue.Periodic{Every: 25 * time.Second},
		queue.Periodic{Cron: "*/2 * * * *", Zone: "Asia/Kathmandu"})
	s.Queue = p.queue()
	s.Name = p.periodicName()
	s.SkipMissed = p.flip()
	s.Message = p.template()
	s.Message.ID = pick(p, "", s.Message.ID)
	s.KeepAll = p.IntN(3) == 0
	return s
}

// settings returns options that change some of the settings.
func (p *program) settings() queue.ConfigureOptions {
	rate := func(most int) *queue.Rate {
		return &queue.Rate{Count: 1 + p.IntN(most), Per: pick(p, 1, time.Minute, 2*time.Minute)}
	}
	return queue.ConfigureOptions{
		Retention:        pick(p, nil, new(p.retention()), new(p.retention())),
		MaxPending:       pick(p, nil, new(0), new(0), new(0), new(4), new(12)),
		Concurrency:      pick(p, nil, new(0), new(0), new(1), new(3), new(8)),
		Rate:             pick(p, nil, &queue.Rate{}, &queue.Rate{}, rate(5)),
		GroupConcurrency: pick(p, nil, new(0), new(1), new(2)),
		GroupRate:        pick(p, nil, &queue.Rate{}, rate(3)),
	}
}

func (p *program) ref() queue.Ref {
	r := pick(p, recent(p, p.enqueued), recent(p, p.parents), recent(p, p.receipts).Ref())
	return pick(p, r, r, queue.Ref{Queue: r.Queue, ID: r.ID}, queue.Ref{Queue: p.queue(), ID: p.id(), Generation: pick(p, "", r.Generation)})
}

func (p *program) periodicName() string { return pick(p, "9", "10") }
func (p *program) priority() int        { return pick(p, 0, 0, 1, 2, rules.MaxPriority) }
func (p *program) value() []byte        { return []byte(pick(p, "", "null", "1.0", `{"é": [ ]}`, `"\/"`)) }

func (p *program) retention() time.Duration {
	return pick(p, 0, 0, time.Microsecond, time.Minute, 5*time.Minute)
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
	if p.enqueued != nil && p.IntN(4) == 0 {
		return recent(p, p.enqueued).ID
	}
	return pick(p, "a", "a-1", "a.b", "B", "9", "10", "1e1")
}

func (p *program) key() string       { return pick(p, "", "", "", "k", "k", "k 1", "k0", "L", "é") }
func (p *program) group() string     { return pick(p, "", "", "g", "g", "g 1", " ", "é") }
func (p *program) unique() string    { return pick(p, UniqueKeys...) }
func (p *program) text() string      { return pick(p, "", "007", `"é" 100%`) }
func (p *program) queue() string     { return pick(p, queues[0], queues[0], queues[1]) }
func (p *program) namespace() string { return pick(p, "", "", namespaces[1]) }
func (p *program) payload() []byte   { return history.Payload("", p.IntN(2000)) }
func (p *program) flip() bool        { return p.IntN(2) == 0 }

func (p *program) queues() []string {
	return pick(p, nil, queues[:1], queues[1:], []string{queues[1], "unknown", queues[0], queues[1]})
}

func (p *program) failedRef() queue.Ref {
	r := recent(p, p.failures)
	return pick(p, p.ref(), recent(p, p.parents), r, r, queue.Ref{Queue: r.Queue, ID: r.ID})
}

func (p *program) failedName() string {
	return pick(p, p.id(), recent(p, p.parents).ID, recent(p, p.failedNames), recent(p, p.failedNames))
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
