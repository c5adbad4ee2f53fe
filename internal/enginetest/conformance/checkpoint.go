package conformance

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var checkpointCases = []testCase{
	{"reaches every later attempt", checkpointDelivered},
	{"needs a valid receipt", checkpointReceipt},
	{"invalid values", checkpointInvalid},
	{"steps and other values do not replace each other", checkpointMixed},
	{"a change restarts the count of expiries", checkpointExpiries},
	{"a limit on all expiries", checkpointTotalExpiries},
	{"a change restarts the count of failures", checkpointFailures},
	{"a limit on all failures", checkpointTotalFailures},
	{"a change restarts the count of snoozes", checkpointSnoozes},
	{"saved after a reap", checkpointAfterReap},
	{"reprocess", checkpointReprocess},
	{"belongs to one generation", checkpointGeneration},
	{"is retained with a finished message", checkpointRetained},
	{"counts towards MaxBytes", checkpointMaxBytes},
}

func (s *fixture) saveCheckpoint(r queue.Receipt, checkpoint string) {
	s.Helper()
	s.must(s.Store.SaveCheckpoint(s.ctx, r, []byte(checkpoint)))
}

// interrupt claims mail/a, saves a checkpoint and ends the lease.
func (s *fixture) interrupt(checkpoint string, maxExpiries uint64) queue.Returned {
	s.Helper()
	r := s.take(mail, "a").Receipt
	return s.update(
		queue.CheckpointChange{Receipt: r, Checkpoint: []byte(checkpoint)},
		queue.ReapChange{Receipt: r, MaxExpiries: maxExpiries},
	)[1].Returned
}

func checkpointDelivered(s *fixture) {
	const saved = `{ "n":9007199254740993, "s":"<é>" }`
	s.put(mail, "a")
	d := s.take(mail, "a")
	equal(s, "the first attempt has no checkpoint", d.Checkpoint == nil, true)
	before := s.entry(mail, "a")
	s.Advance(minute / 60)
	s.saveCheckpoint(d.Receipt, "1")
	s.saveCheckpoint(d.Receipt, saved)
	e := s.entry(mail, "a")
	equal(s, "shown", string(e.Checkpoint), saved)
	equal(s, "receipt", e.Receipt, before.Receipt)
	s.sameTime("deadline", e.Deadline, before.Deadline)

	s.migrate(d.Receipt, "2")
	for i, name := range []string{"release", "retry", "reap"} {
		s.must(s.settle(name, d.Receipt))
		d = s.take(mail, "a")
		equal(s, "after "+name, string(d.Checkpoint), saved)
		equal(s, "attempt", d.Attempt(), uint64(i+2))
	}
	equal(s, "failures", d.Failures, 1)
	s.ack(d.Receipt)
}

func checkpointReceipt(s *fixture) {
	s.put(mail, "a")
	old := s.take(mail, "a").Receipt
	s.release(old, 0)
	late := func() error { return s.Store.SaveCheckpoint(s.ctx, old, []byte("1")) }
	s.loses(old, queue.ErrStale, 1, late)
	r := s.take(mail, "a").Receipt
	s.saveCheckpoint(r, "1")
	s.loses(old, queue.ErrStale, 2, late) // although the bytes are the same
	s.ack(r)
	s.loses(old, queue.ErrGone, 0, late)
}

func checkpointInvalid(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	largest := strings.Repeat("1", rules.MaxCheckpointBytes)
	s.saveCheckpoint(r, largest)
	for value, want := range map[string]error{"": queue.ErrInvalidPayload, "{": queue.ErrInvalidPayload, largest + "1": queue.ErrTooLarge} {
		err := s.refuses(want, func() error { return s.Store.SaveCheckpoint(s.ctx, r, []byte(value)) })
		if field, ok := errors.AsType[*queue.FieldError](err); !ok || field.Field != "Checkpoint" {
			s.Errorf("%v does not name the field", err)
		}
	}
	equal(s, "bytes kept", len(s.entry(mail, "a").Checkpoint), len(largest))
}

func checkpointMixed(s *fixture) {
	steps, err := rules.EncodeSteps([]rules.Step{{Name: "a"}})
	s.must(err)
	const own = `{"steps":[{"name":"a"}]}`
	for id, c := range map[string]struct{ first, second string }{"a": {string(steps), own}, "b": {own, string(steps)}} {
		s.put(mail, id)
		r := s.take(mail, id).Receipt
		s.saveCheckpoint(r, c.first)
		s.refuses(queue.ErrInvalidPayload, func() error { return s.Store.SaveCheckpoint(s.ctx, r, []byte(c.second)) })
		equal(s, "kept", string(s.entry(mail, id).Checkpoint), c.first)
	}
}

func checkpointExpiries(s *fixture) {
	s.put(mail, "a")
	for i := range uint64(4) {
		r := s.interrupt(fmt.Sprint(i), 3)
		equal(s, "expiries, uncounted", [2]uint64{r.Expiries, r.UncountedExpiries}, [2]uint64{i + 1, i})
	}
	equal(s, "failed name", s.interrupt("3", 3).FailedName, "") // the same bytes
	equal(s, "failed name", s.interrupt("3", 3).FailedName, "a")
	e := s.showFailed("a")
	equal(s, "last error", e.Error, "lease expired 6 times, 3 of them since the checkpoint last changed")
	equal(s, "uncounted expiries", e.UncountedExpiries, 3)
}

func checkpointTotalExpiries(s *fixture) {
	const maxExpiries = 2
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	for i := range maxExpiries*rules.TotalFactor - 1 {
		out := s.update(
			queue.CheckpointChange{Receipt: r, Checkpoint: fmt.Append(nil, i)},
			queue.ReapChange{Receipt: r, MaxExpiries: maxExpiries},
			queue.LoadChange{Queue: mail, ID: "a"},
		)
		r = out[2].Claimed.Deliveries[0].Receipt
	}
	s.release(r, 0)
	equal(s, "failed name", s.interrupt(`"new"`, maxExpiries).FailedName, "a")
	equal(s, "last error", s.showFailed("a").Error, "lease expired 200 times in total; even with progress, the limit is 100 times MaxExpiries")
}

// saveAndRetry loads mail/a, and then saves a checkpoint and retries in one commit.
func (s *fixture) saveAndRetry(checkpoint string, o queue.RetryOptions) (queue.Delivery, queue.Returned) {
	s.Helper()
	d := s.update(queue.LoadChange{Queue: mail, ID: "a"})[0].Claimed.Deliveries[0]
	return d, s.update(
		queue.CheckpointChange{Receipt: d.Receipt, Checkpoint: []byte(checkpoint)},
		queue.RetryChange{Receipt: d.Receipt, Options: o},
	)[1].Returned
}

func checkpointFailures(s *fixture) {
	s.put(mail, "a")
	o := queue.RetryOptions{Delay: time.Hour, FirstDelay: minute, MaxFailures: 3, Error: "HTTP 503"}
	for i, c := range []struct {
		checkpoint      string
		before, earlier uint64 // in the delivery
		after           uint64
		delay           time.Duration
	}{
		{"1", 0, 0, 1, minute},
		{"1", 1, 0, 2, time.Hour}, // the same bytes
		{"2", 2, 0, 1, minute},    // without progress, this would be the last attempt
		{"2", 1, 2, 2, time.Hour},
	} {
		d, r := s.saveAndRetry(c.checkpoint, o)
		equal(s, "attempt, failures, earlier", [3]uint64{d.Attempt(), d.Failures, d.EarlierFailures}, [3]uint64{uint64(i + 1), c.before, c.earlier})
		equal(s, "failures after the retry", r.Failures, c.after)
		equal(s, "delay", r.NotBefore.Sub(d.EnqueuedAt).Round(minute), c.delay)
	}
	_, r := s.saveAndRetry("2", o)
	equal(s, "failed name", r.FailedName, "a")
	e := s.showFailed("a")
	equal(s, "last error", e.Error, "HTTP 503")
	equal(s, "earlier failures", e.EarlierFailures, 2)

	s.reprocess("a")
	d, r := s.saveAndRetry("3", queue.RetryOptions{MaxFailures: math.MaxUint64/rules.TotalFactor + 1})
	equal(s, "after reprocessing", [2]uint64{d.Failures, d.EarlierFailures}, [2]uint64{})
	equal(s, "failed name with a huge limit", r.FailedName, "")
}

func checkpointTotalFailures(s *fixture) {
	o := queue.RetryOptions{MaxFailures: 2, Error: "HTTP 503"}
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	for i := range o.MaxFailures*rules.TotalFactor - 1 {
		out := s.update(
			queue.CheckpointChange{Receipt: r, Checkpoint: fmt.Append(nil, i)},
			queue.RetryChange{Receipt: r, Options: o},
			queue.LoadChange{Queue: mail, ID: "a"},
		)
		r = out[2].Claimed.Deliveries[0].Receipt
	}
	s.release(r, 0)
	_, last := s.saveAndRetry(`"new"`, o)
	equal(s, "failed name", last.FailedName, "a")
	equal(s, "last error", s.showFailed("a").Error,
		"failed 200 times in total; even with progress, the limit is 100 times MaxFailures; last error: HTTP 503")
}

func checkpointSnoozes(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	snooze := func() {
		s.must(s.Store.Release(s.ctx, d.Receipt, queue.ReleaseOptions{Snooze: true}))
		d = s.take(mail, "a")
	}
	snooze()
	for _, name := range []string{"release", "retry", "reap"} {
		s.must(s.settle(name, d.Receipt))
		d = s.take(mail, "a")
	}
	snooze()
	equal(s, "only snoozes count", d.Snoozes, 2)
	s.saveCheckpoint(d.Receipt, "1")
	equal(s, "after a change", s.entry(mail, "a").Snoozes, 0)
	snooze()
	s.saveCheckpoint(d.Receipt, "1")
	equal(s, "after the same bytes", s.entry(mail, "a").Snoozes, 1)
	s.fail(d.Receipt, "")
	s.reprocess("a")
	equal(s, "after reprocessing", s.take(mail, "a").Snoozes, 0)
}

// The reaped attempt's own expiry counts, unless its worker comes back.
func checkpointAfterReap(s *fixture) {
	s.put(mail, "a")
	s.interrupt("1", 0)
	r := s.take(mail, "a").Receipt
	s.reap(queue.ReapOptions{Receipt: &r})
	s.saveCheckpoint(r, "2")
	e := s.entry(mail, "a")
	equal(s, "state", e.State, queue.Ready)
	equal(s, "expiries, uncounted", [2]uint64{e.Expiries, e.UncountedExpiries}, [2]uint64{2, 1})
	s.release(r, 0)
	d := s.take(mail, "a")
	equal(s, "expiries, uncounted", [2]uint64{d.Expiries, d.UncountedExpiries}, [2]uint64{1, 1})
}

func checkpointReprocess(s *fixture) {
	s.put(mail, "a")
	s.interrupt("1", 0)
	s.interrupt("2", 1)
	equal(s, "of the failed message", string(s.showFailed("a").Checkpoint), "2")
	s.reprocess("a")
	d := s.take(mail, "a")
	equal(s, "after reprocessing", string(d.Checkpoint), "2")
	equal(s, "expiries, uncounted", [2]uint64{d.Expiries, d.UncountedExpiries}, [2]uint64{})
	s.fail(d.Receipt, "")
	s.update(queue.ReprocessChange{Ref: ref(mail, "a"), Options: queue.ReprocessOptions{FromStart: true}})
	equal(s, "from the start", string(s.take(mail, "a").Checkpoint), "")
}

func checkpointGeneration(s *fixture) {
	s.put(mail, "a")
	s.interrupt("1", 0)
	s.put(mail, "a", ifExists(queue.Replace))
	d := s.take(mail, "a")
	equal(s, "of the older generation", string(d.Checkpoint), "1")
	s.ack(d.Receipt)
	d = s.take(mail, "a")
	equal(s, "of the replacement", string(d.Checkpoint), "")

	s.saveCheckpoint(d.Receipt, "2")
	s.clear(mail, true, 1)
	s.put(mail, "a")
	equal(s, "after a clear", string(s.take(mail, "a").Checkpoint), "")
}

func checkpointMaxBytes(s *fixture) {
	s.puts(mail, "a", "b")
	s.interrupt(strings.Repeat("1", 100), 0)
	equal(s, "claimed", ids(s.claim(mail, queue.ClaimOptions{Max: 2, MaxBytes: 100})), "a")
}

func checkpointRetained(s *fixture) {
	s.put(mail, "a", func(m *queue.Message) { m.Retention = minute })
	r := s.take(mail, "a").Receipt
	s.saveCheckpoint(r, "1")
	s.ack(r)
	e, err := s.Store.Show(s.ctx, r.Ref())
	s.must(err)
	equal(s, "checkpoint", string(e.Checkpoint), "1")
	s.Advance(minute)
	s.reap(queue.ReapOptions{}) // the engine's final check finds a checkpoint that is left behind
}
