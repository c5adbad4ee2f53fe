package liveness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// A job is one generation of a message: what its handler does, and what the
// ledger knows about it.
type job struct {
	name    string // for the trace
	queue   string
	message queue.Message

	takes     time.Duration // of each attempt
	errors    uint64        // attempts that return an error before one succeeds
	snooze    time.Duration // returned by the first attempt
	pause     time.Duration // of its queue, returned by the first attempt
	broken    bool          // the next attempt fails the message
	crashes   int           // attempts that kill their process
	steps     int           // it takes one in each attempt that crashes, and the rest in the last
	saved     int           // steps that were reported durable
	followUp  *job
	oversized bool // followUp does not fit in any call

	reportsEvery time.Duration // the time between two values of its progress; zero: it has none

	ignoresCancel bool // the handler takes its full time
	witness       bool // it shows a permanent fault, so nobody cancels it

	parent   *job
	children []*job
	optional bool

	schedule *schedule // if it is a tick

	entry
}

// forever is the crashes of a poison message.
const forever = 1 << 30

// A payload names the job or, for a tick, the schedule.
type payload struct {
	Job      int    `json:"job,omitzero"`      // index in ledger.jobs, plus 1
	Schedule int    `json:"schedule,omitzero"` // index in ledger.schedules, plus 1
	Padding  string `json:"padding,omitzero"`
}

func (p payload) encode() []byte {
	data, _ := json.Marshal(p) // cannot fail
	return data
}

// newJob returns a healthy job whose payload has about size bytes.
func (s *sim) newJob(queueName string, takes time.Duration, size int) *job {
	number := len(s.jobs) + 1
	j := &job{name: fmt.Sprintf("job%d", number), queue: queueName, takes: takes}
	j.message.ID = j.name
	j.message.Payload = payload{Job: number, Padding: strings.Repeat("x", size)}.encode()
	s.jobs = append(s.jobs, j)
	return j
}

// jobOf returns the job of a stored message. A tick gets one when it is first seen.
func (s *sim) jobOf(ref queue.Ref, data []byte) *job {
	if j := s.generations[ref.Generation]; j != nil {
		return j
	}
	var p payload
	s.must(json.Unmarshal(data, &p))
	var j *job
	if p.Schedule != 0 {
		j = s.newTick(s.schedules[p.Schedule-1], ref.ID)
	} else {
		j = s.jobs[p.Job-1]
	}
	s.accepted(j, ref)
	return j
}

func (s *sim) handler(p *process) worker.Handler[json.RawMessage] {
	return func(ctx context.Context, m *worker.Job[json.RawMessage]) (err error) {
		if !p.proceed() {
			return queue.ErrClosed
		}
		s.locked(func() { err = s.attempt(ctx, p, m) })
		return err
	}
}

func (s *sim) attempt(ctx context.Context, p *process, m *worker.Job[json.RawMessage]) error {
	j := s.jobOf(m.Receipt.Ref(), m.Payload)
	s.started(j)
	p.running++
	j.running++
	takes := j.takes + s.latency(p, m.Fence)
	if j.ignoresCancel {
		ctx = context.WithoutCancel(ctx)
	}
	s.unlocked(func() {
		work(ctx, p, m, takes, j.reportsEvery)
		p.proceed()
	})
	stepErr := s.takeSteps(ctx, p, j)
	p.running--
	j.running--
	j.excuseUntil(time.Now())

	switch {
	case !p.alive():
		return queue.ErrClosed
	case ctx.Err() != nil:
		return ctx.Err()
	case stepErr != nil:
		j.mayFail = j.mayFail || m.Failures+1 >= s.retry.MaxFailures
		return stepErr
	case j.crashes > 0 && j.steps > 0:
		s.crash(p, j, 0) // it has just saved a step
		return queue.ErrClosed
	case j.crashes > 0:
		s.crash(p, j, m.Expiries)
		return queue.ErrClosed
	case j.broken:
		j.broken = false
		j.mayFail = true
		return worker.Fail(errors.New("broken"))
	case m.Failures < j.errors:
		return errors.New("try again")
	case j.snooze > 0:
		delay := j.snooze
		j.snooze = 0
		if j.steps > 0 {
			return worker.Sleep(ctx, "sleep", delay)
		}
		return worker.Snooze(delay)
	case j.message.Group == renewingGroup:
		return worker.PauseGroup(renewedPause)
	case j.pause > 0:
		length := j.pause
		j.pause = 0
		return worker.PauseQueue(length)
	case j.followUp != nil:
		m.OnAck(queue.EnqueueChange{Queue: j.followUp.queue, Message: j.followUp.message})
	}
	return nil
}

// work returns when the time has passed, or ctx or p has ended.
func work(ctx context.Context, p *process, m *worker.Job[json.RawMessage], takes, reportsEvery time.Duration) {
	done := time.After(takes)
	report := time.Tick(reportsEvery) // nil for zero
	for {
		select {
		case at := <-report:
			_ = m.SetProgress(at) // a time is a valid value
		case <-done:
			return
		case <-ctx.Done():
			return
		case <-p.ctx.Done():
			return
		}
	}
}

// takeSteps runs the steps of j. If j is going to crash, it stops after the first
// one that it has to run.
func (s *sim) takeSteps(ctx context.Context, p *process, j *job) (err error) {
	for i := range j.steps {
		ran := false
		durable := i < j.saved
		s.unlocked(func() {
			_, err = worker.Step(ctx, fmt.Sprint("step", i), func(context.Context) (bool, error) {
				ran = true
				return true, nil
			})
		})
		if err != nil {
			return err
		}
		// The save has succeeded, so this attempt was still the latest.
		if ran && durable {
			s.violate(ruleRepeated, j.name, "%s ran step %d again after it was saved", p.name, i)
		}
		j.saved = max(j.saved, i+1)
		if ran && j.crashes > 0 {
			return nil
		}
	}
	if j.steps > 0 {
		j.crashes = 0 // other faults have used up its steps
	}
	return nil
}

// crash kills the process that runs j.
func (s *sim) crash(p *process, j *job, expiries uint64) {
	s.note(aboutFaults, "%s crashes %s", j.name, p.name)
	s.crashes++
	j.crashes--
	j.mayFail = j.mayFail || expiries+1 >= s.retry.MaxExpiries
	if expiries >= s.retry.MaxExpiries {
		s.violate(ruleRepeated, j.name, "it still crashes workers after %d expiries", expiries)
		j.crashes = 0 // or the simulation would never end
	}
	p.crashed = true
	p.kill()
	s.disturb()
}
