package conformance

import (
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

var periodicCases = []testCase{
	{"a tick wakes a consumer", periodicWakes},
	{"each tick fires once", periodicOnce},
	{"firing without a claim", periodicFire},
	{"downtime", periodicDowntime},
	{"a tick is skipped while the last one waits", periodicSkips},
	{"a sleep skips no tick", periodicSleep},
	{"a fixed ID does not overlap", periodicFixedID},
	{"a run by hand", periodicRunByHand},
	{"the last run", periodicLastRun},
	{"set, list and delete", periodicManage},
	{"clock changes", periodicClockChanges},
}

func every(d time.Duration) queue.Periodic {
	return queue.Periodic{Queue: mail, Name: "job", Every: d, Message: message("")}
}

func (s *fixture) setPeriodic(p queue.Periodic) time.Time {
	s.Helper()
	next, err := s.Store.SetPeriodic(s.ctx, p)
	s.must(err)
	return next
}

func (s *fixture) listPeriodic(want int) []queue.Periodic {
	s.Helper()
	list, err := s.Store.ListPeriodic(s.ctx, mail)
	s.must(err)
	equal(s, "periodic messages", len(list), want)
	return list
}

// fires advances the clock and checks how many messages a Reap adds to mail.
func (s *fixture) fires(after time.Duration, want uint64) {
	s.Helper()
	before := s.status(mail).Counters.Enqueued
	s.Advance(after)
	s.reap(queue.ReapOptions{Queues: []string{desk}})
	equal(s, "fired", s.status(mail).Counters.Enqueued-before, want)
}

func periodicWakes(s *fixture) {
	p := s.parkDue(mail)
	next := s.setPeriodic(every(minute))
	s.fires(minute-time.Millisecond, 0)
	p.returns(func() { s.Advance(time.Millisecond) })
	s.take(mail, next.UTC().Format("job-20060102T150405Z"))
	s.parkDue(mail).returns(func() { s.Advance(minute) })
	equal(s, "claimed by an update", len(s.update(queue.ClaimChange{Queue: mail})[0].Claimed.Deliveries), 1)
}

func periodicOnce(s *fixture) {
	s.setPeriodic(every(minute))
	for n := uint64(1); n <= 5; n++ {
		s.Advance(minute)
		s.allSucceed(6, func(i int) error {
			switch i {
			case 0:
				return errOf(s.Store.Reap(s.ctx, queue.ReapOptions{}))
			case 1:
				return errOf(s.Store.SetPeriodic(s.ctx, every(minute)))
			}
			c, err := s.Store.Claim(s.ctx, mail, queue.ClaimOptions{})
			for _, d := range c.Deliveries {
				err = s.Store.Ack(s.ctx, d.Receipt) // a live ID would hide a second firing
			}
			return err
		})
		s.wantCounters(mail, queue.Counters{Enqueued: n, Claimed: n, Completed: n})
	}
}

func periodicFire(s *fixture) {
	fire := func(want time.Duration, enqueued uint64) {
		next, err := s.Store.FirePeriodic(s.ctx)
		s.must(err)
		equal(s, "time to the next tick", next, want)
		s.wantCounters(mail, queue.Counters{Enqueued: enqueued})
	}
	fire(0, 0)
	s.setPeriodic(every(time.Hour))
	fire(time.Hour, 0)
	s.Advance(61 * minute)
	fire(59*minute, 1)
}

func periodicDowntime(s *fixture) {
	p := every(time.Hour)
	p.KeepAll = true
	s.setPeriodic(p)
	s.fires(100*time.Hour+20*minute, 1)
	s.fires(39*minute, 0)
	s.fires(minute, 1)

	p.SkipMissed = true
	s.setPeriodic(p)
	s.fires(100*time.Hour+20*minute, 0)
	s.fires(41*minute, 1) // a minute late
	s.fires(time.Hour+time.Millisecond, 0)
	s.fires(5*time.Hour-minute, 1) // the newest is on time
	p.Every = time.Second
	s.setPeriodic(p)
	s.fires(2*time.Second, 0)
	s.fires(time.Second, 1)
}

func periodicSkips(s *fixture) {
	p := every(time.Second)
	s.setPeriodic(p)
	claim := func() queue.Receipt { return s.claim(mail, queue.ClaimOptions{})[0].Receipt }
	s.pause(mail)
	s.fires(time.Second, 1)
	s.fires(time.Second, 0) // unclaimed
	s.resume(mail)
	s.release(claim(), 0)
	s.fires(time.Second, 0)
	s.must(s.Store.Release(s.ctx, claim(), queue.ReleaseOptions{Delay: time.Second, Unhandled: true}))
	s.fires(time.Second, 0)
	s.retry(claim(), queue.RetryOptions{Delay: time.Hour})
	s.fires(time.Second, 1)
	claim()
	s.fires(time.Second, 1)

	p.Message.Payload = []byte("2")
	s.setPeriodic(p)
	s.fires(time.Second, 0)
	p.KeepAll = true
	s.setPeriodic(p)
	s.fires(time.Second, 1)
	equal(s, "skipped", s.listPeriodic(1)[0].Skipped, 4)
}

func periodicSleep(s *fixture) {
	claim := func() queue.Receipt { return s.claim(mail, queue.ClaimOptions{})[0].Receipt }
	sleep := func(d time.Duration) queue.Receipt {
		r := claim()
		s.must(s.Store.Release(s.ctx, r, queue.ReleaseOptions{Delay: d, Sleep: true}))
		return r
	}
	start := func(m queue.Message) {
		s.deleteQueue(mail)
		s.setPeriodic(queue.Periodic{Queue: mail, Name: "job", Every: minute, Message: m})
		s.fires(minute, 1)
	}
	start(message(""))
	equal(s, "returned", s.entry(mail, sleep(time.Hour).ID).Returned, queue.ReturnReleased)
	s.fires(minute, 1)
	sleep(time.Second)
	s.pause(mail)
	s.fires(minute, 1) // the sleeper is due, but unclaimed
	s.fires(minute, 0)

	start(message(""))
	sleep(0)
	r := claim()
	s.refusedAt(0, queue.ErrInvalid, queue.ReleaseChange{Receipt: r, Options: queue.ReleaseOptions{Sleep: true, Unhandled: true}})
	s.release(r, time.Hour)
	s.fires(minute, 0) // it has snoozed since its sleep

	start(message("fixed"))
	sleep(time.Hour)
	s.fires(minute, 0)

	start(message("", func(m *queue.Message) { m.Key = "k" }))
	sleep(time.Hour)
	s.fires(minute, 1)
	s.takes(mail, 1, "") // the sleeper keeps its key
	s.fires(minute, 0)
}

func periodicFixedID(s *fixture) {
	p := every(time.Second)
	p.Message.ID = "a"
	s.setPeriodic(p)
	s.fires(time.Second, 1)
	r := s.running()
	s.fires(time.Second, 0)
	equal(s, "skipped", s.listPeriodic(1)[0].Skipped, 1)
	s.ack(r)
	s.fires(0, 0)
	s.fires(time.Second, 1)
}

func (s *fixture) runPeriodic(wantKept bool) queue.Ref {
	s.Helper()
	e, err := s.Store.RunPeriodic(s.ctx, mail, "job")
	s.must(err)
	equal(s, "kept", e.Kept, wantKept)
	return e.Ref()
}

func periodicRunByHand(s *fixture) {
	s.refuses(queue.ErrNotFound, func() error { return errOf(s.Store.RunPeriodic(s.ctx, mail, "job")) })
	next := s.setPeriodic(every(time.Hour))
	s.Advance(minute)
	var first queue.Ref
	s.parkDue(mail).returns(func() { first = s.runPeriodic(false) })
	s.Advance(minute)
	equal(s, "the waiting message", s.runPeriodic(true), first)
	s.take(mail, first.ID)
	s.take(mail, s.runPeriodic(false).ID)

	p := s.listPeriodic(1)[0]
	s.sameTime("next tick", p.Next, next)
	equal(s, "skipped", p.Skipped, 0)
	s.fires(58*minute, 1)
}

func periodicLastRun(s *fixture) {
	p := every(time.Hour)
	p.Message.Retention = minute
	s.setPeriodic(p)
	var at time.Time
	last := func(id string, state queue.State, cause string) {
		s.Helper()
		got := s.listPeriodic(1)[0]
		s.sameTime("last run", got.LastRun, at)
		o := got.LastOutcome
		equal(s, "last outcome", fmt.Sprint(o.Ref.ID, o.State, o.Error, o.Result), fmt.Sprint(id, state, cause, []byte(nil)))
	}
	last("", "", "")

	s.fires(time.Hour, 1)
	at = s.Now()
	id := at.UTC().Format("job-20060102T150405Z")
	s.fires(time.Hour, 0) // a skipped tick is not a run
	s.setPeriodic(p)
	last(id, queue.Ready, "")
	s.fail(s.take(mail, id).Receipt, "no")
	last(id, queue.Failed, "no")

	id = s.runPeriodic(false).ID
	at = s.Now()
	s.must(errOf(s.Store.Update(s.ctx, queue.AckChange{Receipt: s.take(mail, id).Receipt, Result: []byte("1")})))
	last(id, queue.Completed, "")
	s.Advance(2 * minute)
	last(id, queue.Unknown, "")
}

func periodicManage(s *fixture) {
	p := every(time.Hour)
	next := s.setPeriodic(p)
	s.Advance(minute)
	s.refuses(nil, func() error { return errOf(s.Store.SetPeriodic(s.ctx, p)) })
	p.Message = message("a", key("k"), priority(1), retain(minute))
	s.sameTime("after a new template", s.setPeriodic(p), next)
	p.Every = minute
	p.Next = s.setPeriodic(p)
	s.sameTime("after a new interval", p.Next, s.Now().Add(minute))
	other := every(minute)
	other.Name = "first"
	s.setPeriodic(other)
	s.clear(mail, true, 0)
	equal(s, "listed", fmt.Sprint(s.listPeriodic(2)[1]), fmt.Sprint(p))
	s.must(s.Store.DeletePeriodic(s.ctx, mail, "job"))
	s.refuses(queue.ErrNotFound, func() error { return s.Store.DeletePeriodic(s.ctx, mail, "job") })
	s.fires(time.Hour, 1)
	s.deleteQueue(mail)
	s.listPeriodic(0)
	s.fires(time.Hour, 0)
}

func periodicClockChanges(s *fixture) {
	nextYear := max(s.Now().Year()+1, 2007)
	for _, c := range []struct {
		cron          string
		from          time.Time     // the clocks change on the first Sunday
		first, second time.Duration // the ticks, from midnight UTC on their day
	}{
		{"30 2 * * *", time.Date(nextYear, time.March, 8, 0, 0, 0, 0, time.UTC), 420 * minute, 390 * minute},
		{"30 1 * * *", time.Date(nextYear, time.November, 1, 0, 0, 0, 0, time.UTC), 330 * minute, 390 * minute},
	} {
		sunday := c.from.AddDate(0, 0, (7-int(c.from.Weekday()))%7)
		s.Advance(sunday.Sub(s.Now()))
		p := every(0)
		p.Cron = c.cron
		p.Zone = "America/New_York"
		p.KeepAll = true
		s.sameTime("first tick", s.setPeriodic(p), sunday.Add(c.first))
		s.fires(c.first, 1)
		s.fires(2*time.Hour, 0)
		s.sameTime("second tick", s.listPeriodic(1)[0].Next, sunday.Add(24*time.Hour+c.second))
	}
}
