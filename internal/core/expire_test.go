package core

import (
	"context"
	"errors"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// Within one boot, the boot clock tells whether a message is really late.
func TestExpiryByTheBootClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for name, c := range map[string]struct {
		wall, boot time.Duration
		bootID     string
		failed     uint64
	}{
		"both clocks agree":           {time.Hour, time.Hour, "boot1", 0},
		"they agree after a year":     {year, year, "boot1", 0},
		"they differ by a tolerance":  {time.Hour, time.Hour - duration(clockTolerance), "boot1", 0},
		"the wall clock has jumped":   {time.Hour, 0, "boot1", 1},
		"another boot proves nothing": {time.Hour, 0, "boot2", 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			must(f.Enqueue(ctx, "q", queue.Message{ID: "a", Payload: []byte("1"), TTL: time.Hour}))
			f.tx.Now = Instant{f.tx.Now.Wall.Add(c.wall), c.bootID, f.tx.Now.Boot + c.boot}
			f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries), 0)
			f.equal(f.status().Failed, c.failed)
			f.equal(f.status().Counters.Expired, 1-c.failed)
		})
	}
}

// refusingBackend fails the first sweep.
type refusingBackend struct {
	steppingBackend
	err error
}

func (b *refusingBackend) Run(ctx context.Context, op *Op) error {
	if err := b.err; err != nil && op.Call.Name == "sweep" {
		b.err = nil
		return err
	}
	return b.steppingBackend.Run(ctx, op)
}

func TestWaitOutcomeAfterAFailedSweep(t *testing.T) {
	f := newFixture(t)
	m := message("a", "", 0)
	m.TTL = time.Second
	ref := must(f.Enqueue(ctx, "q", m)).Ref()
	waited := 0
	b := &refusingBackend{steppingBackend{f, func() {
		if waited > 60 {
			t.Fatal("the message has not expired")
		}
		waited++
		f.advance(time.Second)
	}}, errInjected}
	s := NewStore(b, 0, 0)
	f.is(errOf(s.WaitOutcome(ctx, ref)), errInjected)

	b.err = queue.ErrReadOnly // another process may end the message
	waited = 0
	m.ID = "b"
	ref = must(f.Enqueue(ctx, "q", m)).Ref()
	f.equal(must(s.WaitOutcome(ctx, ref)).State, queue.Expired)
	f.equal(waited, 1+sweepRetry/1000)
}

// The caller would resolve the sweep's commit, and might conclude that the
// cancellation was lost.
func TestUncertainLaterStepIsNotAnUncertainCall(t *testing.T) {
	f := newFixture(t)
	r := f.populate()
	b := &refusingBackend{steppingBackend{f, nil}, &queue.UncertainError{Err: errInjected}}
	running, err := NewStore(b, 0, 0).Cancel(ctx, r.Ref())
	f.isIncomplete(err)
	f.equal(running, true)
	f.equal(errors.Is(err, queue.ErrUncertain), false)
}
