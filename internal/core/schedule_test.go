package core

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func TestKeyOrderWhileBehind(t *testing.T) {
	const n, keys = 3 * maxPromote, 2 * maxPromote
	for _, o := range []queue.ClaimOptions{{Max: 1}, {Max: 50}} {
		t.Run(fmt.Sprint(o.Max), func(t *testing.T) {
			f := newFixture(t)
			f.put(n, "", 0)
			older := f.load(n)
			for i := range n {
				f.put(i, fmt.Sprint(keys-i%keys), time.Second)
			}
			// Two messages become ready without being promoted. Neither may
			// overtake its key.
			f.put(n, "1", time.Second)
			f.advance(time.Second)
			f.is(f.Ack(ctx, older), nil)
			f.put(n+1, "10", 0)
			f.equal(f.counts(), Counts{Ready: n + 2})
			f.equal(len(must(f.List(ctx, "q", queue.ListOptions{State: queue.Ready, Limit: 2 * n})).Entries), n+2)

			last := map[string]int{}
			for left := n + 2; left > 0; {
				got := must(f.Claim(ctx, "q", o)).Deliveries
				f.equal(len(got) > 0, true)
				for _, d := range got {
					i := must(strconv.Atoi(d.Receipt.ID))
					if i < last[d.Key] {
						t.Fatalf("key %s: message %d came after %d", d.Key, i, last[d.Key])
					}
					last[d.Key] = i
					f.is(f.Ack(ctx, d.Receipt), nil)
					left--
				}
			}
			f.equal(f.counts(), Counts{})
		})
	}
}

func TestOrderOfDueMessages(t *testing.T) {
	for n, first := range map[int]int{maxPromote: 0, maxPromote + 1: maxPromote} {
		f := newFixture(t)
		for i := range n {
			f.put(i, "", time.Duration(n-i)*time.Second)
		}
		f.advance(time.Hour)
		f.equal(must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries[0].Receipt.ID, fmt.Sprint(first))
	}
}

func TestWorkDoesNotGrowWithTheBacklog(t *testing.T) {
	touched := func(n int) (list []int) {
		f := newFixture(t)
		for i := range n {
			f.put(i, "k", time.Second)
		}
		f.put("last", "", time.Second)
		f.advance(time.Second)
		claim := func() { f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries), 1) }
		for _, call := range []func(){
			func() { f.status() },
			func() { f.is(f.WaitDue(ctx), nil) },
			func() { must(f.Peek(ctx, "q", 1)) },
			func() { must(f.List(ctx, "q", queue.ListOptions{State: queue.Ready})) },
			func() { f.put("new", "k", 0) },
			claim,
			claim, // must pass the whole blocked key
			func() { must(f.DeleteQueue(ctx, "q")) },
		} {
			f.maxTouched = 0
			call()
			list = append(list, f.maxTouched)
		}
		return list
	}
	small, large := touched(1200), touched(6000)
	t.Logf("most records touched by a transaction: %v and %v", small, large)
	if !slices.Equal(small, large) {
		t.Error("the work depends on the backlog")
	}
}

// No claim stores that these messages are blocked, so Wait must work it out.
func TestWaitIgnoresBlockedMessagesInSeveralQueues(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"q", "r"} {
		for i := range maxPromote {
			must(f.Enqueue(ctx, name, message(i, "k", time.Second)))
		}
		d := must(f.Load(ctx, name, "0", queue.LoadOptions{}))
		must(f.Retry(ctx, d.Receipt, queue.RetryOptions{Delay: time.Hour}))
	}
	f.advance(time.Second)
	f.is(f.WaitDue(ctx), context.DeadlineExceeded)
	f.is(errOf(f.Wait(ctx, queue.WaitOptions{IgnoreScheduled: true})), nil)
}
