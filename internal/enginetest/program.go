package enginetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// steps is the length of a program.
const steps = 800

// wrongClocksFrom is the step from which the clock can also go back.
const wrongClocksFrom = 400

var (
	queues     = []string{"mail", "mail/Out"}
	namespaces = []string{"", "aside"}
)

// program makes random calls on one store. Two programs with the same seed make
// the same calls for as long as they get the same results.
type program struct {
	*rand.Rand
	transcript
	ctx    context.Context
	store  queue.Store
	clock  *history.Clock
	steady bool // the clock never goes back
	large  bool
	skew   time.Duration // by which the clock is wrong

	// extended adds flows, settings and the optional fields of a message. A
	// program starts without, because engines have shortcuts for such queues.
	extended bool

	reference *program // runs each step first; nil for the reference itself
	blocked   bool     // the last wait did not finish
	wrote     bool     // the last wait made a commit
}

func newProgram(ctx context.Context, seed uint64) *program {
	return &program{
		Rand: rand.New(rand.NewPCG(seed, 0)), transcript: transcript{generations: map[string]int{}},
		ctx: ctx, clock: history.NewClock(), large: seed%2 == 1,
	}
}

// UniqueKeys are the unique keys that [Play] may leave held for ever.
var UniqueKeys = []string{"42:17", "a", "é \n"}

// Play makes the random calls of [Differential] on a memory store that reads
// clock, which it moves only forward. After each step it passes a description of
// the call to check.
func Play(ctx context.Context, s queue.Store, clock *history.Clock, seed uint64, check func(call string)) {
	p := newProgram(ctx, seed)
	p.store = s
	p.clock = clock
	p.steady = true
	for n := range steps {
		check(p.step(n)[0])
	}
}

// step makes a random call and some reads, and returns a line for each.
func (p *program) step(n int) []string {
	p.lines = nil
	p.extended = n >= 160
	switch kind := p.IntN(20); {
	case p.large && n == 700:
		p.wideFlow()
	case p.large && n%200 == 0 && n < 600:
		p.backlog()
	case p.large && n%200 == 150:
		p.remove(queues[0])
	case n >= wrongClocksFrom && !p.steady && p.IntN(25) == 0:
		p.jump()
	case kind < 12:
		_, method, args := p.change()
		p.call(method, args...)
	case kind < 15:
		changes := make([]any, p.IntN(4))
		for i := range changes {
			changes[i], _, _ = p.change()
		}
		p.call("Update", changes...)
	case kind < 16:
		p.advance(pick(p, time.Millisecond, time.Minute-time.Millisecond, time.Minute, time.Minute))
	default:
		p.administer()
	}
	p.call("Status", queue.StatusOptions{})
	p.call("Outcome", p.ref())
	p.read()
	if n%100 == 99 {
		for _, name := range queues {
			p.list(name, queue.ListOptions{})
		}
		for _, namespace := range namespaces {
			p.listFailed("", namespace, queue.ListOptions{})
		}
	}
	return p.lines
}

func (p *program) call(method string, args ...any) (result any, err error) {
	return p.record(p.ctx, p.store, method, args...)
}

func (p *program) advance(d time.Duration) {
	p.clock.Advance(d)
	p.lines = append(p.lines, "advance "+d.String())
}

// jump sets the clock wrong, or corrects it if it is wrong. The steps are within
// and beyond the three hours that a store waits out. One leads to a time before
// the store's creation.
func (p *program) jump() {
	const year = 365 * 24 * time.Hour
	if p.skew != 0 {
		p.advance(-p.skew)
		p.skew = 0
		return
	}
	p.skew = pick(p, -5*time.Minute, 5*time.Minute, 3*time.Hour, 4*time.Hour, 4*time.Hour, year, -4*time.Hour, -50*year)
	p.advance(p.skew)
}

// backlog makes more messages due at once than a call promotes (256), and adds
// more than one step of a removal deletes (500).
func (p *program) backlog() {
	batch := make([]queue.Message, 700)
	keys := pick(p, 1, 5, 400)
	for i := range batch {
		batch[i] = queue.Message{
			ID: fmt.Sprint("m", i), Payload: p.payload(), IfExists: queue.Replace,
			Key: fmt.Sprint("k", p.IntN(keys)), Delay: time.Duration(p.IntN(80)) * time.Second,
		}
		if p.IntN(keys+1) > 0 && p.IntN(3) == 0 {
			batch[i].Key = p.key()
		}
		if p.extended && p.IntN(10) == 0 {
			batch[i].Priority = p.priority()
		}
		if p.extended && p.flip() {
			batch[i].Group = fmt.Sprint("g", i%100)
		}
	}
	p.call("EnqueueBatch", queues[0], batch)
	p.advance(time.Minute)
}

// wideFlow has more children than one step of a sweep or removal handles.
func (p *program) wideFlow() {
	f := queue.Flow{Queue: pick(p, queues...), Message: queue.Message{ID: "wide", Payload: p.payload()}}
	for i := range 520 {
		child := queue.Flow{Queue: queues[0], Message: p.template(), Optional: i < 510}
		child.Message.ID = fmt.Sprint("c", i)
		f.Children = append(f.Children, child)
	}
	p.call("Update", f)
}

func (p *program) remove(name string) {
	if p.IntN(3) == 0 {
		p.call("DeleteQueue", name)
	} else {
		p.call("Clear", name, queue.ClearOptions{Leased: p.flip()})
	}
}

func (p *program) administer() {
	switch name, kind := p.queue(), p.IntN(26); {
	case kind >= 23 && p.extended:
		p.call("Configure", name, p.settings())
	case kind >= 21 && p.extended:
		p.call("SetPeriodic", p.periodic())
	case kind == 19 && p.extended:
		p.call("FirePeriodic")
	case kind == 18 && p.extended && p.flip():
		p.call("AcceptClock")
	case kind == 20 && p.extended && p.flip():
		p.call("RunPeriodic", name, p.periodicName())
	case kind == 20:
		p.call("DeletePeriodic", name, p.periodicName())
	case kind < 1 && !p.large:
		p.remove(name)
	case kind < 2:
		p.call("Pause", name, queue.PauseOptions{For: pick(p, 0, p.delay())})
	case kind < 8:
		p.call("Resume", name, queue.ResumeOptions{})
		if p.extended {
			p.call("Pause", name, queue.PauseOptions{Group: "g" + pick(p, "", " 1", "7"), For: p.delay()})
			p.call("Resume", p.queue(), queue.ResumeOptions{Group: p.group()})
		}
	case kind < 10:
		p.call("Configure", name, queue.ConfigureOptions{FailedNamespace: new(p.namespace())})
	case kind < 14:
		p.call("EnqueueBatch", name, []queue.Message{p.message(), p.message(), p.message()})
	default:
		p.call("Reap", queue.ReapOptions{Queues: p.queues(), Limit: p.IntN(3), MaxExpiries: p.Uint64N(3)})
	}
}

func (p *program) read() {
	page := queue.ListOptions{Limit: 1 + p.IntN(4), Key: pick(p, "", p.key()), Kind: pick(p, "", "", p.template().Kind)}
	page.Group = pick(p, "", "", p.group())
	if p.large {
		page.Limit *= 70
	}
	switch name := p.queue(); p.IntN(15) {
	case 0:
		p.call("Peek", name, p.count())
	case 1:
		p.call("Show", queue.Ref{Queue: name, ID: p.id()})
		p.list(name, queue.ListOptions{ID: p.id(), Limit: 1})
	case 2:
		p.call("Show", p.failedRef())
		p.list(pick(p, "", name), queue.ListOptions{FailedName: p.failedName(), Limit: 1})
	case 3:
		p.call("Cursor", name)
		p.call("Show", p.ref())
		p.listFinished(pick(p, "", name), page)
	case 4:
		p.call("Status", queue.StatusOptions{Queues: p.queues()})
	case 5:
		page.State = pick(p, "", queue.Live, queue.Pending, queue.Ready, queue.Scheduled, queue.Blocked, queue.Processing)
		p.list(pick(p, "", name, name), page)
	case 6:
		p.listFailed(pick(p, "", name), p.namespace(), page)
	case 7:
		names := pick(p, nil, []any{name})
		p.call("NextDue", names...)
		p.wait("WaitDue", names...)
	case 8:
		p.wait("Wait", queue.WaitOptions{Queues: p.queues(), Message: pick(p, "", p.id()), IgnoreScheduled: p.flip()})
	case 9:
		p.call("Children", pick(p, p.ref(), recent(p, p.parents)))
	case 10:
		p.call("ListPeriodic", name)
		p.call("ListGroups", name, queue.ListGroupsOptions{After: p.group(), Limit: page.Limit})
	case 11:
		if p.receipts != nil {
			p.wait("WaitCancelled", recent(p, p.receipts), recent(p, p.receipts))
		}
	case 12:
		if p.extended {
			p.wait("WaitOutcome", p.ref())
		}
	case 13:
		p.call("Health", queue.HealthOptions{Queues: p.queues(), MaxWait: pick(p, 0, time.Millisecond, time.Minute)})
	case 14: // mostly a pending message, which has a blocker
		p.call("Show", p.ref())
	}
}

func (p *program) list(name string, o queue.ListOptions) {
	for more := true; more; more = o.After != "" {
		page, _ := p.call("List", name, o)
		o.After = page.(queue.Page).Next
	}
}

func (p *program) listFinished(name string, o queue.ListOptions) {
	o.State = pick(p, queue.Finished, pick(p, validate.FinishedStates...))
	o.Since = pick(p, time.Time{}, p.clock.Now().Add(-2*time.Minute))
	o.Until = pick(p, time.Time{}, p.clock.Now())
	p.list(name, o)
}

// listFailed records all pages as one set. Names that contain a generation sort
// differently in each store.
func (p *program) listFailed(name, namespace string, o queue.ListOptions) {
	line := "List" + p.format([]any{name, namespace, o})
	o.Namespace = &namespace
	var names, entries []string
	for more := true; more; more = o.After != "" {
		page, err := p.store.List(p.ctx, name, o)
		for _, e := range page.Entries {
			names = append(names, e.FailedName)
			entries = append(entries, p.format(e))
		}
		line += fmt.Sprintf(" page of %d %s", len(page.Entries), p.formatError(err))
		o.After = page.Next
	}
	slices.Sort(entries)
	p.lines = append(p.lines, fmt.Sprintf("%s sorted:%v %s", line, slices.IsSorted(names), strings.Join(entries, " ")))
}

// wait makes a call that may block. If it blocked on the reference, it is
// canceled soon, so a slow machine can miss a fault but cannot report one.
func (p *program) wait(method string, args ...any) {
	p.await(func(ctx context.Context) error {
		_, err := p.record(ctx, p.store, method, args...)
		return err
	})
}

// await runs call with a context that ends as described for wait.
func (p *program) await(call func(context.Context) error) {
	ctx, cancel := context.WithTimeout(p.ctx, time.Minute)
	defer cancel()
	store := p.store
	revision := func() uint64 {
		status, _ := store.Status(p.ctx, queue.StatusOptions{}) // step records its errors
		return status.Revision
	}
	before := revision()
	if p.reference == nil {
		defer func() { p.wrote = revision() != before }()
		ctx = cancelOnBlock{ctx, cancel}
	} else if p.reference.blocked {
		writes := p.reference.wrote // as WaitOutcome does before it blocks
		defer time.AfterFunc(3*time.Millisecond, func() {
			for writes && ctx.Err() == nil && revision() == before {
				time.Sleep(time.Millisecond)
			}
			cancel()
		}).Stop()
	}
	p.blocked = call(ctx) == context.Canceled
}

// cancelOnBlock is canceled as soon as the memory engine waits for it.
type cancelOnBlock struct {
	context.Context
	cancel func()
}

func (c cancelOnBlock) Done() <-chan struct{} {
	c.cancel()
	return c.Context.Done()
}
