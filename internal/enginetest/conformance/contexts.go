package conformance

import (
	"context"
	"time"

	"example.com/holdfast/queue"
)

// A call invokes one store method with a given context.
type call struct {
	name string
	make func(ctx context.Context) error
}

// calls returns a valid call of each store method.
func (s *fixture) calls() []call {
	s.Helper()
	s.puts(mail, "a", "b", "failed", "ready")
	s.fail(s.load(mail, "failed").Receipt, "no")
	r := s.take(mail, "a").Receipt
	s.setPeriodic(every(minute))
	return []call{
		{"Enqueue", func(ctx context.Context) error { return errOf(s.Store.Enqueue(ctx, mail, message("new"))) }},
		{"EnqueueBatch", func(ctx context.Context) error {
			return errOf(s.Store.EnqueueBatch(ctx, mail, []queue.Message{message("new")}))
		}},
		{"Claim", func(ctx context.Context) error { return errOf(s.Store.Claim(ctx, mail, queue.ClaimOptions{})) }},
		{"Load", func(ctx context.Context) error { return errOf(s.Store.Load(ctx, mail, "b", queue.LoadOptions{})) }},
		{"Ack", func(ctx context.Context) error { return s.Store.Ack(ctx, r) }},
		{"Release", func(ctx context.Context) error { return s.Store.Release(ctx, r, queue.ReleaseOptions{}) }},
		{"Retry", func(ctx context.Context) error { return errOf(s.Store.Retry(ctx, r, queue.RetryOptions{})) }},
		{"Extend", func(ctx context.Context) error { return errOf(s.Store.Extend(ctx, r, minute)) }},
		{"Fail", func(ctx context.Context) error { return errOf(s.Store.Fail(ctx, r, queue.FailOptions{})) }},
		{"SaveCheckpoint", func(ctx context.Context) error { return s.Store.SaveCheckpoint(ctx, r, []byte("1")) }},
		{"Migrate", func(ctx context.Context) error { return s.Store.Migrate(ctx, r, to("1")) }},
		{"Reap", func(ctx context.Context) error { return errOf(s.Store.Reap(ctx, queue.ReapOptions{Receipt: &r})) }},
		{"Reprocess", func(ctx context.Context) error { return s.Store.Reprocess(ctx, queue.Ref{Queue: mail, ID: "failed"}) }},
		{"Clear", func(ctx context.Context) error { return errOf(s.Store.Clear(ctx, mail, queue.ClearOptions{})) }},
		{"DeleteQueue", func(ctx context.Context) error { return errOf(s.Store.DeleteQueue(ctx, "x")) }},
		{"Purge", func(ctx context.Context) error { return s.Store.Purge(ctx, queue.Ref{Queue: mail, ID: "failed"}) }},
		{"Pause", func(ctx context.Context) error { return s.Store.Pause(ctx, mail, queue.PauseOptions{}) }},
		{"Resume", func(ctx context.Context) error { return s.Store.Resume(ctx, mail, queue.ResumeOptions{}) }},
		{"Update", func(ctx context.Context) error {
			return errOf(s.Store.Update(ctx, queue.AckChange{Receipt: r}, queue.CursorChange{Queue: mail, Cursor: "1"}))
		}},
		{"Cursor", func(ctx context.Context) error { return errOf(s.Store.Cursor(ctx, mail)) }},
		{"Peek", func(ctx context.Context) error { return errOf(s.Store.Peek(ctx, mail, 1)) }},
		{"List", func(ctx context.Context) error {
			return errOf(s.Store.List(ctx, mail, queue.ListOptions{State: queue.Live}))
		}},
		{"Show", func(ctx context.Context) error { return errOf(s.Store.Show(ctx, ref(mail, "a"))) }},
		{"Status", func(ctx context.Context) error { return errOf(s.Store.Status(ctx, queue.StatusOptions{})) }},
		{"Wait", func(ctx context.Context) error {
			return errOf(s.Store.Wait(ctx, queue.WaitOptions{Queues: []string{"x"}}))
		}},
		{"WaitDue", func(ctx context.Context) error { return s.Store.WaitDue(ctx, mail) }},
		{"Outcome", func(ctx context.Context) error { return errOf(s.Store.Outcome(ctx, r.Ref())) }},
		{"WaitOutcome", func(ctx context.Context) error { return errOf(s.Store.WaitOutcome(ctx, r.Ref())) }},
		{"Children", func(ctx context.Context) error { return errOf(s.Store.Children(ctx, r.Ref())) }},
		{"NextDue", func(ctx context.Context) error {
			_, err := s.Store.NextDue(ctx, mail)
			return err
		}},
		{"FirePeriodic", func(ctx context.Context) error { return errOf(s.Store.FirePeriodic(ctx)) }},
		{"WaitCancelled", func(ctx context.Context) error { return errOf(s.Store.WaitCancelled(ctx, altered(r, future))) }},
		{"Cancel", func(ctx context.Context) error { return errOf(s.Store.Cancel(ctx, r.Ref())) }},
		{"Configure", func(ctx context.Context) error {
			return s.Store.Configure(ctx, mail, queue.ConfigureOptions{Concurrency: new(1)})
		}},
		{"SetPeriodic", func(ctx context.Context) error { return errOf(s.Store.SetPeriodic(ctx, every(time.Hour))) }},
		{"RunPeriodic", func(ctx context.Context) error { return errOf(s.Store.RunPeriodic(ctx, mail, "job")) }},
		{"DeletePeriodic", func(ctx context.Context) error { return s.Store.DeletePeriodic(ctx, mail, "job") }},
		{"ListGroups", func(ctx context.Context) error {
			return errOf(s.Store.ListGroups(ctx, mail, queue.ListGroupsOptions{}))
		}},
		{"ListPeriodic", func(ctx context.Context) error { return errOf(s.Store.ListPeriodic(ctx, mail)) }},
	}
}

var contextCases = []testCase{
	{"cancelled before the call", contextsCancelled},
	{"past its deadline before the call", contextsPast},
	{"cancelled while blocked", contextsParked},
	{"cancelled after the call", contextsAfter},
}

func contextsCancelled(s *fixture) {
	ctx, cancel := context.WithCancel(s.ctx)
	cancel()
	s.refusedBy(ctx, context.Canceled)
}

func contextsPast(s *fixture) {
	ctx, cancel := context.WithDeadline(s.ctx, time.Unix(0, 0))
	defer cancel()
	s.refusedBy(ctx, context.DeadlineExceeded)
}

// refusedBy makes each call with an ended context and then with a live one.
func (s *fixture) refusedBy(ctx context.Context, want error) {
	s.Helper()
	for _, c := range s.calls() {
		s.Log(c.name)
		s.refuses(want, func() error { return c.make(ctx) })
	}
}

// parkAll starts each kind of blocking call.
func (s *fixture) parkAll() []*waiter {
	s.put(desk, "b")
	r := s.take(desk, "b").Receipt
	outcome, _ := s.parkOutcome(s.put(mail, "a", s.after(minute)).Ref())
	return []*waiter{
		outcome, s.parkCancelled(r),
		s.parkDue(mail), s.parkDue(), s.parkWait(queue.WaitOptions{}), s.parkWait(queue.WaitOptions{Queues: []string{mail}, Message: "a"}),
	}
}

func contextsParked(s *fixture) {
	for _, p := range s.parkAll() {
		p.ends(context.Canceled, p.cancel)
	}
	s.Advance(minute)
	s.isDue(mail)
}

func contextsAfter(s *fixture) {
	ctx, cancel := context.WithCancel(s.ctx)
	_, err := s.Store.Enqueue(ctx, mail, message("a"))
	s.must(err)
	c, err := s.Store.Claim(ctx, mail, queue.ClaimOptions{})
	s.must(err)
	cancel()
	s.wantGauges(mail, gauges{processing: 1})
	s.ack(c.Deliveries[0].Receipt)
}
