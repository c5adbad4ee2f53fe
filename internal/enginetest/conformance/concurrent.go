package conformance

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"

	"example.com/holdfast/queue"
)

var concurrentCases = []testCase{
	{"every snapshot adds up", concurrentSnapshots},
	{"each message is settled once", concurrentOnce},
}

// A workerPool tracks the progress of many workers on one queue.
type workerPool struct {
	s        *fixture
	messages int
	begun    atomic.Int64 // final settlements, counted before the call
	acked    sync.Map     // by ID
	twice    atomic.Value // an ID that was acked twice
	polled   atomic.Int64 // snapshots so far
	pollDone atomic.Bool  // polling has stopped
}

// runPool enqueues messages and runs workers until the queue is empty. The
// workers retry, release, fail or stall on some messages.
func (s *fixture) runPool(messages, workers int, during func(c *workerPool, done <-chan struct{}) error) *workerPool {
	s.Helper()
	c := &workerPool{s: s, messages: messages}
	var ms []queue.Message
	for i := range messages {
		m := message(strconv.Itoa(i))
		if i%3 == 0 {
			m.Key = fmt.Sprint("key ", i%7)
		}
		ms = append(ms, m)
	}
	s.enqueueBatch(mail, ms...)
	done := make(chan struct{})
	var left atomic.Int64
	left.Store(int64(workers))
	errs := s.together(workers+1, func(i int) error {
		if i == workers {
			return during(c, done)
		}
		err := c.work()
		if left.Add(-1) == 0 {
			close(done)
		}
		return err
	})
	for _, err := range errs {
		s.must(err)
	}
	return c
}

// work settles messages until nothing is unacked.
func (c *workerPool) work() error {
	ctx, store := c.s.ctx, c.s.Store
	for c.begun.Load() < int64(c.messages) {
		claimed, err := store.Claim(ctx, mail, queue.ClaimOptions{Max: 3})
		if err != nil {
			return err
		}
		for _, d := range claimed.Deliveries {
			if err := c.settle(ctx, store, d); err != nil {
				return fmt.Errorf("%s: %w", d.Receipt, err)
			}
		}
		runtime.Gosched()
	}
	return nil
}

// settle chooses an outcome from the message's number and attempt.
func (c *workerPool) settle(ctx context.Context, store queue.Store, d queue.Delivery) error {
	n, err := strconv.Atoi(d.Receipt.ID)
	if err != nil {
		return err
	}
	if n%4 == 0 || n > c.messages-16 {
		c.awaitSnapshot()
	}
	switch first := d.Attempt() == 1; {
	case first && n%5 == 1:
		_, err = store.Retry(ctx, d.Receipt, queue.RetryOptions{Error: "no"})
		return err
	case first && n%5 == 2:
		return store.Release(ctx, d.Receipt, queue.ReleaseOptions{})
	case first && n%5 == 3:
		_, err = store.Reap(ctx, queue.ReapOptions{Receipt: &d.Receipt})
		return err
	case n%20 == 4:
		c.begun.Add(1)
		_, err = store.Fail(ctx, d.Receipt, queue.FailOptions{Error: "no"})
		return err
	}
	if _, twice := c.acked.LoadOrStore(d.Receipt.ID, true); twice {
		c.twice.Store(d.Receipt.ID)
	}
	c.begun.Add(1)
	if n%2 == 0 {
		_, err = store.Update(ctx, queue.AckChange{Receipt: d.Receipt})
		return err
	}
	return store.Ack(ctx, d.Receipt)
}

// awaitSnapshot waits for a new status snapshot, so that the poller sees the
// caller's claim even if it is the last one.
func (c *workerPool) awaitSnapshot() {
	for before := c.polled.Load(); c.polled.Load() < before+2 && !c.pollDone.Load(); {
		runtime.Gosched()
	}
}

// poll asks for the status in a tight loop and once more at the end.
func (c *workerPool) poll(done <-chan struct{}, see func(st queue.Status) error) error {
	defer c.pollDone.Store(true)
	for last := false; ; c.polled.Add(1) {
		select {
		case <-done:
			last = true
		default:
		}
		st, err := c.s.Store.Status(c.s.ctx, queue.StatusOptions{Queues: []string{mail}})
		if err != nil {
			return err
		}
		if err := see(st); err != nil || last {
			return err
		}
	}
}

func concurrentSnapshots(s *fixture) {
	var revision uint64
	var before queue.Counters
	s.runPool(200, 8, func(c *workerPool, done <-chan struct{}) error {
		return c.poll(done, func(st queue.Status) error {
			q := st.Queues[mail]
			n := q.Counters
			switch {
			case q.Pending != q.Ready+q.Scheduled+q.Blocked,
				n.Enqueued+n.Reprocessed-n.Superseded-n.Completed-n.Failed-n.Cleared != q.Unacked(),
				n.Failed-n.Reprocessed-n.Purged != q.Failed,
				n.Claimed-n.Completed-n.Retried-n.Released-n.Reaped-n.Failed != q.Processing:
				return fmt.Errorf("the counts in one Status are inconsistent: %+v", q)
			case st.Complete() && c.begun.Load() < int64(c.messages):
				return fmt.Errorf("complete before every message was settled: %+v", q)
			case st.Revision < revision, n.Claimed < before.Claimed, n.Completed < before.Completed:
				return fmt.Errorf("a snapshot of revision %d, %+v, came after one of %d, %+v", st.Revision, n, revision, before)
			}
			revision = st.Revision
			before = n
			return nil
		})
	})
	s.wantGauges(mail, gauges{failed: 10})
}

func concurrentOnce(s *fixture) {
	c := s.runPool(100, 8, func(c *workerPool, _ <-chan struct{}) error {
		c.pollDone.Store(true)
		st, err := s.Store.Wait(s.ctx, queue.WaitOptions{Queues: []string{mail}})
		if begun := c.begun.Load(); err == nil && begun < int64(c.messages) {
			return fmt.Errorf("the wait returned with only %d of %d messages settled: %+v", begun, c.messages, st.Queues[mail])
		}
		return err
	})
	if id := c.twice.Load(); id != nil {
		s.Fatalf("%v was delivered again after its ack", id)
	}
	n := s.status(mail).Counters
	if n.Completed != 95 || n.Failed != 5 || n.Retried != 20 || n.Released != 20 || n.Reaped != 20 {
		s.Fatalf("counters %+v", n)
	}
	s.wantGauges(mail, gauges{failed: 5})
}
