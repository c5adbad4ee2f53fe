package worker

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Run consumes a queue until ctx is cancelled, then drains. If it returns nil,
// every claimed message has been durably settled or released. A handler that
// outlasted the drain may still be running, but its message has been released.
//
// Run returns queue.ErrInvalid for bad options, the last error if the store
// keeps failing, and an *[UnsettledError] if claims remain. It may be called
// again.
func Run[T any](ctx context.Context, q queue.Queue[T], h Handler[T], o Options) error {
	p := NewPool(q.Store(), o)
	Add(p, q, h, Options{})
	return p.Run(ctx)
}

// A Pool consumes several queues of one store under one concurrency limit.
// Create it with [NewPool], call [Add] for each queue, and then run it.
type Pool struct {
	store   queue.Store
	o       Options
	sources []source
	err     error // first error from Add
}

// NewPool returns an empty pool. [Pool.Run] validates the options.
//
// The pool claims and settles through store. Its queues must belong to the same
// store, but may use other wrappers around it, which the pool does not call.
func NewPool(store queue.Store, o Options) *Pool { return &Pool{store: store, o: o} }

// Add adds a queue to a pool that is not running yet. Queues that have messages
// due take turns at the free slots; see Options.Weight and Options.StrictOrder.
//
// o may set Concurrency, which limits how many of the pool's slots the queue
// uses at once; Lease, Timeout, Retry and Weight, which replace the pool's
// values; and Middleware, which runs inside the pool's. [Pool.Run] reports
// any other field, and other invalid arguments, as queue.ErrInvalid.
func Add[T any](p *Pool, q queue.Queue[T], h Handler[T], o Options) {
	s := source{name: q.Name(), o: o}
	if h != nil {
		s.run = decoding(h)
	}
	if err := p.add(s, q.Store()); err != nil && p.err == nil {
		p.err = fmt.Errorf("queue %q: %w", q.Name(), err)
	}
}

// Run is [Run] for the queues of the pool.
func (p *Pool) Run(ctx context.Context) error {
	w, err := p.newWorker(ctx, false)
	if err != nil {
		return err
	}
	return w.run(ctx)
}

// newWorker validates the pool and returns the state for one run. A finite
// worker stops when it is idle.
func (p *Pool) newWorker(ctx context.Context, finite bool) (*worker, error) {
	o, err := p.o.checked()
	if err != nil {
		return nil, err
	}
	if p.err != nil {
		return nil, p.err
	}
	if len(p.sources) == 0 {
		return nil, fmt.Errorf("the pool has no queue; call Add: %w", queue.ErrInvalid)
	}
	var own sources
	for _, s := range p.sources { // s is a copy
		s.run, err = wrap(s.run, s.o.Middleware)
		if err != nil {
			return nil, err
		}
		s.fireAt = time.Now().Add(fireAfter)
		own = append(own, &s)
	}
	return newWorker(ctx, p.store, own, o, finite), nil
}

func (p *Pool) add(s source, store queue.Store) error {
	switch {
	case store == nil || p.store == nil:
		return fmt.Errorf("the store is nil: %w", queue.ErrInvalid)
	case store.ID() != p.store.ID():
		return fmt.Errorf("it belongs to a different store from the pool: %w", queue.ErrInvalid)
	case s.run == nil:
		return fmt.Errorf("the handler is nil: %w", queue.ErrInvalid)
	}
	if err := rules.CheckQueue(s.name); err != nil {
		return err
	}
	for _, other := range p.sources {
		if other.name == s.name {
			return fmt.Errorf("already added to the pool: %w", queue.ErrInvalid)
		}
	}
	var err error
	s.o, err = p.o.forQueue(s.o)
	if err != nil {
		return err
	}
	p.sources = append(p.sources, s)
	return nil
}

// A source is one queue of a pool, without its type parameter.
type source struct {
	name string
	o    Options // the pool's, with the queue's own fields
	run  rawHandler

	// Owned by the loop.
	empty   bool        // the last claim was short, and nothing has become due since
	backoff callBackoff // of its claims
	fireAt  time.Time   // when to call FirePeriodic, unless it is empty
	turnIn  int64       // virtual time until its turn; see takeTurn

	expectSuspect bool      // the last message that was claimed or reaped is a suspect
	yieldUntil    time.Time // until then, other workers claim first after a wake-up
	claimAt       time.Time // when the present wait for them ends
}

// sources are the queues of a worker, in the order in which they were added.
type sources []*source

func (ss sources) names() []string {
	var names []string
	for _, s := range ss {
		names = append(names, s.name)
	}
	return names
}

func (ss sources) shortestLease() time.Duration {
	shortest := ss[0].o.Lease
	for _, s := range ss[1:] {
		shortest = min(shortest, s.o.Lease)
	}
	return shortest
}
