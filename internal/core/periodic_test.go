package core

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func (f *fixture) setHourly(name any) error {
	return errOf(f.SetPeriodic(ctx, queue.Periodic{Queue: "q", Name: fmt.Sprint(name), Every: time.Hour, Message: queue.Message{Payload: []byte("1")}}))
}

func TestTicksAreBoundedAndResume(t *testing.T) {
	f := newFixture(t)
	for i := range rules.MaxPeriodic {
		f.is(f.setHourly(i), nil)
	}
	f.is(f.setHourly("more"), queue.ErrInvalid)
	f.is(f.setHourly(0), nil)
	f.advance(time.Hour)
	f.failWrite = 3
	f.is(f.reap(), errInjected)
	f.equal(f.counts(), Counts{Ready: maxTicks})
	f.is(f.reap(), nil)
	f.equal(f.counts(), Counts{Ready: rules.MaxPeriodic})
}

func TestSlowWorkerDoesNotRepeatATick(t *testing.T) {
	f := newFixture(t)
	f.is(f.setHourly("job"), nil)
	f.advance(time.Hour)
	seen := must(readMaintenance(ctx, f))
	f.is(f.Ack(ctx, must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries[0].Receipt), nil)
	before := f.records()
	f.is(seen.fire(ctx, f, false), nil)
	f.equal(f.records(), before)
}

func TestUnknownZoneDoesNotStopTheQueue(t *testing.T) {
	f := newFixture(t)
	f.is(f.setHourly("job"), nil)
	f.is(f.write(func(tx *Tx) error {
		return errOf(tx.setPeriodic("other", "job", Periodic{Timing: Timing{Cron: "@daily", Zone: "Newer/Zone"}, Next: 1, Payload: "1"}))
	}), nil)
	f.advance(time.Hour)
	if err := f.reap(); err == nil || errors.Is(err, queue.ErrInvalid) {
		t.Fatalf("got %v, want an error that a worker retries", err)
	}
	f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries), 1)
}

// fullBackend refuses new messages.
type fullBackend struct{ *fixture }

func (b fullBackend) Run(ctx context.Context, op *Op) error {
	if op.Kind == Enqueue {
		return queue.ErrFull
	}
	return b.fixture.Run(ctx, op)
}

func TestFullStorePostponesATick(t *testing.T) {
	f := newFixture(t)
	f.is(f.setHourly("job"), nil)
	f.put("a", "", 0)
	f.advance(time.Hour)
	f.equal(len(must(NewStore(fullBackend{f}, 0, 0).Claim(ctx, "q", queue.ClaimOptions{Max: 2})).Deliveries), 1)
	f.is(f.WaitDue(ctx), context.DeadlineExceeded)
	f.advance(10 * time.Second)
	f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries), 1)
}

func TestMaintenanceErrorDoesNotHideReapedLeases(t *testing.T) {
	f := newFixture(t)
	f.populate()
	f.is(f.setHourly("job"), nil)
	f.advance(time.Hour)
	f.failWrite = 2
	returned, err := f.Reap(ctx, queue.ReapOptions{})
	f.isIncomplete(err)
	f.equal(len(returned), 1)
	f.equal(f.failWrite, 0)
	f.failWrite = 2
	f.is(f.reap(), errInjected)
}
