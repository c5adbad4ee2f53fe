package core

import (
	"context"
	"fmt"
	"testing"

	"example.com/holdfast/queue"
)

func TestClaimOfDamagedMessagesIsLinear(t *testing.T) {
	const n = 500
	f := newFixture(t)
	for i := range n {
		f.put(i, "", 0)
		f.setPayload(i, &Payload{Object: "missing", Size: 1})
	}
	f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{Max: n})).Damaged), n)
	if f.maxTouched > 20*n {
		t.Errorf("touched %d records for %d messages", f.maxTouched, n)
	}
}

// steppingBackend calls step where Await would block.
type steppingBackend struct {
	*fixture
	step func()
}

func (b steppingBackend) Await(ctx context.Context, check func(*Tx) (bool, int64)) error {
	for b.fixture.Await(ctx, check) != nil {
		b.step()
	}
	return nil
}

func TestWaitRechecksOnlyABusyQueue(t *testing.T) {
	const queues = 50
	f := newFixture(t)
	for i := range queues {
		f.is(f.Pause(ctx, fmt.Sprint("idle", i), queue.PauseOptions{}), nil)
	}
	f.put("a", "", 0)
	steps := []func(){
		func() {},
		func() {
			f.equal(f.tables.touched, 2) // the copy marker and the queue
			must(f.Enqueue(ctx, "r", message("b", "", 0)))
			f.is(f.Ack(ctx, f.load("a")), nil)
		},
		func() { must(f.Clear(ctx, "r", queue.ClearOptions{})) },
	}
	s := NewStore(steppingBackend{f, func() {
		steps[0]()
		steps = steps[1:]
	}}, 0, 0)
	f.equal(len(must(s.Wait(ctx, queue.WaitOptions{})).Queues), queues+2)
	f.equal(len(steps), 0)
}
