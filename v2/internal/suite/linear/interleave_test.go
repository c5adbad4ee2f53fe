//go:build unix

package linear

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/interleave"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

// collects runs Collect to completion, one entry per step.
func collects(c *interClient) {
	for {
		c.step("collect")
		r, err := filestore.Of(c.store).Collect(context.Background(), filestore.CollectOptions{StepEntries: 1})
		switch {
		case c.Dead():
			return
		case err == nil && r.Done && len(r.Kept) == 0:
			return
		case err == nil:
			c.fail(fmt.Errorf("collect: %+v", r))
			return
		case errors.Is(err, holdfast.ErrStaleLock) && !c.play.scenario.consent:
			c.recover()
		default:
			c.fail(fmt.Errorf("collect: %w", err))
			return
		}
	}
}

func TestInterleavingDetectsFaults(t *testing.T) {
	testrun.MustFail(t, `interleaving no-lock: \d+:[ab]`, func() {
		c := interScenario{name: "no-lock", fault: inject.NoLock, setup: withA, programs: []func(*interClient){claimOnly, claimOnly}}
		interleave.Interleave(t, c.interleaving(), interleave.Options{})
	})
}

func interEnqueue(id string, exists queue.IfExists) history.Step {
	return history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{id}, IfExists: exists}
}

// runSteps returns a program that runs steps in order.
func runSteps(steps ...history.Step) func(c *interClient) {
	return func(c *interClient) {
		for _, st := range steps {
			c.do(st)
		}
	}
}

// claimAndAck claims and acks one message.
func claimAndAck(c *interClient) {
	claim := history.Step{Op: history.Claim, Queue: "mail", N: 1, Holder: c.Name()}
	for _, receipt := range c.do(claim).Receipts() {
		c.do(history.Step{Op: history.Ack, Receipt: receipt})
	}
}

// claimOnly claims one message and keeps it.
func claimOnly(c *interClient) {
	c.do(history.Step{Op: history.Claim, Queue: "mail", N: 1, Holder: c.Name()})
}

// ackSetupClaim acks what the set-up had claimed.
func ackSetupClaim(c *interClient) { c.do(history.Step{Op: history.Ack, Receipt: c.given[0]}) }

// recovers calls Recover and then enqueues.
func recovers(c *interClient) {
	c.recover()
	c.do(interEnqueue("a", queue.Refuse))
}

// creates creates or opens the store and then enqueues.
func creates(c *interClient) {
	ctx := context.Background()
	c.step("create")
	s, err := holdfast.Create(ctx, simDir, c.options())
	if errors.Is(err, holdfast.ErrInterruptedInit) {
		if c.play.deaths == 0 {
			c.fail(err)
			return
		}
		s, err = holdfast.ResumeCreate(ctx, simDir, c.options())
	}
	made := err == nil
	if errors.Is(err, queue.ErrExists) {
		s, err = holdfast.Open(ctx, simDir, c.options())
	}
	switch {
	case c.Dead():
		return
	case err != nil:
		c.fail(err)
		return
	case made:
		if c.play.made++; c.play.made > 1 {
			c.fail(errors.New("two clients both created the store"))
			return
		}
	}
	c.store = s
	c.do(interEnqueue("a", queue.Refuse))
}

// enqueueConcurrently makes two calls on one open store at the same time.
func enqueueConcurrently(c *interClient) {
	var both sync.WaitGroup
	both.Go(func() { c.do(interEnqueue("b", queue.Refuse)) })
	c.do(interEnqueue("a", queue.Refuse))
	both.Wait()
}

func withA(c *interCalls) { c.made(interEnqueue("a", queue.Refuse)) }

func withAB(c *interCalls) {
	withA(c)
	c.made(interEnqueue("b", queue.Refuse))
}

// withOrphan is withABC with a acked, which leaves an orphan.
func withOrphan(c *interCalls) {
	withABC(c)
	c.made(history.Step{Op: history.Claim, Queue: "mail", N: 1, Holder: "setup"})
	c.made(history.Step{Op: history.Ack, Receipt: c.receipts[0]})
}

// withABC enqueues a, b and c.
func withABC(c *interCalls) {
	withAB(c)
	c.made(interEnqueue("c", queue.Refuse))
}

// withLease claims a for one minute without a holder.
func withLease(c *interCalls) {
	withA(c)
	c.made(history.Step{Op: history.Claim, Queue: "mail", N: 1, Lease: time.Minute})
}

// withLateLease is withLease after the lease has expired.
func withLateLease(c *interCalls) {
	withLease(c)
	c.made(history.Step{Op: history.Advance, Delay: 2 * time.Minute})
}

var reapMail = history.Step{Op: history.Reap, Queues: []string{"mail"}}

var interScenarios = []*interScenario{
	{name: "enqueue-enqueue", programs: []func(*interClient){
		runSteps(interEnqueue("a", queue.Refuse)),
		runSteps(interEnqueue("a", queue.Refuse), interEnqueue("a", queue.Keep)),
	}},
	{name: "claim-claim", setup: withAB, programs: []func(*interClient){claimAndAck, claimAndAck}},
	{name: "claim-claim-consent", consent: true, setup: withA, programs: []func(*interClient){claimAndAck, claimOnly}},
	{name: "claim-reap", setup: withA, programs: []func(*interClient){claimOnly, runSteps(reapMail, reapMail)}},
	{name: "late-worker", setup: withLateLease, programs: []func(*interClient){
		ackSetupClaim,
		func(c *interClient) { c.do(reapMail); claimOnly(c) },
	}},
	{name: "collect-replace", setup: withOrphan, programs: []func(*interClient){collects, runSteps(interEnqueue("b", queue.Replace), interEnqueue("d", queue.Refuse))}},
	{name: "collect-claim", setup: withOrphan, programs: []func(*interClient){collects, claimAndAck}},
	{name: "replace-claim", setup: withA, programs: []func(*interClient){
		runSteps(interEnqueue("a", queue.Replace)),
		claimAndAck,
	}},
	{name: "update-clear", setup: withLease, programs: []func(*interClient){
		func(c *interClient) {
			c.do(history.Step{Op: history.Update, Changes: []history.Step{
				{Op: history.Ack, Receipt: c.given[0]}, interEnqueue("b", queue.Refuse),
			}})
		},
		runSteps(interEnqueue("b", queue.Refuse), history.Step{Op: history.Clear, Queue: "mail", Leased: true}),
	}},
	{name: "recover-enqueue", dead: true, programs: []func(*interClient){
		recovers,
		runSteps(interEnqueue("a", queue.Refuse)),
	}},
	{name: "consent-enqueue", dead: true, consent: true, setup: withA, programs: []func(*interClient){
		runSteps(interEnqueue("b", queue.Refuse)),
		claimAndAck,
	}},
	{name: "create-create", absent: true, programs: []func(*interClient){creates, creates}},
	{name: "two-calls", setup: withA, programs: []func(*interClient){
		enqueueConcurrently,
		runSteps(history.Step{Op: history.Claim, Queue: "mail", N: 3}),
	}},
	{name: "three-enqueue", programs: []func(*interClient){
		runSteps(interEnqueue("a", queue.Refuse)),
		runSteps(interEnqueue("a", queue.Replace)),
		claimOnly,
	}},
	{name: "three-claim", consent: true, setup: withA, programs: []func(*interClient){claimOnly, claimOnly, claimAndAck}},
	{name: "flush-claim", index: storetest.AlwaysFlush, setup: withABC, programs: []func(*interClient){
		runSteps(interEnqueue("d", queue.Refuse), interEnqueue("b", queue.Replace)),
		runSteps(history.Step{Op: history.Claim, Queue: "mail", N: 3}),
	}},
	{name: "three-late", setup: withLateLease, programs: []func(*interClient){ackSetupClaim, runSteps(reapMail), claimOnly}},
}

// interBounds limits the exploration. A quick run kills clients in only one
// scenario.
func interBounds(scenario string) interleave.Options {
	o := interleave.Options{Preemptions: 1, MaxSchedules: storetest.Sized(2, 4), Random: storetest.Sized(1, 2), Kills: 1, PowerCuts: 1, MaxImages: 1}
	thorough := testrun.Exhaustive()
	switch {
	case thorough && !testrun.RaceDetector() && !testing.Short() && strings.HasPrefix(scenario, "collect-"):
		return interleave.Options{PowerCuts: 1, Preemptions: 1, MaxSchedules: 150, Random: 50} // Collect has many operations
	case thorough && !testrun.RaceDetector() && !testing.Short():
		return interleave.Options{MaxSchedules: 100, Random: 20, Kills: 1, PowerCuts: 1}
	}
	if scenario != "claim-claim-consent" || testing.Short() && !thorough || testrun.RaceDetector() {
		o.Kills = -1
	}
	return o
}

// Results are linearizable for each explored schedule and kill point.
func TestInterleave(t *testing.T) {
	for _, scenario := range interScenarios {
		t.Run(scenario.name, func(t *testing.T) {
			if scenario.name != "claim-claim-consent" {
				testrun.Sample(t, 3)
			}
			t.Parallel()
			interleave.Interleave(t, scenario.interleaving(), interBounds(scenario.name))
		})
	}
}
