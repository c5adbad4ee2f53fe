package core

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func node(name string, id any, children ...queue.Flow) queue.Flow {
	return queue.Flow{Queue: name, Message: queue.Message{ID: fmt.Sprint(id), Payload: []byte("1")}, Children: children}
}

// fanIn adds a parent in the queue "p" with n optional children in "q".
func (f *fixture) fanIn(n int) queue.Ref {
	children := make([]queue.Flow, n)
	for i := range children {
		children[i] = node("q", i)
		children[i].Optional, children[i].Message.Unique = true, fmt.Sprint(i)
	}
	return must(f.Update(ctx, node("p", "parent", children...)))[0].Flow[0].Ref()
}

// populateNotes adds a periodic message and each kind of note that lasts.
func (f *fixture) populateNotes() {
	parent := node("q", "parent", node("q", "live"), node("q", "acked"), node("q", "lost"))
	parent.Children[0].Message.Unique, parent.Children[0].Message.Priority = "live", 1
	parent.Children[1].Message.Unique, parent.Children[1].Message.Retention = "acked", time.Minute
	must(f.Update(ctx, parent))
	f.is(f.Ack(ctx, f.load("acked")), nil)
	must(f.Fail(ctx, f.load("lost"), queue.FailOptions{}))
	f.putFailed("acked")
	must(f.SetPeriodic(ctx, queue.Periodic{Queue: "q", Name: "job", Every: 2 * time.Hour, Message: parent.Message}))
}

func (f *fixture) reap() error { return errOf(f.Reap(ctx, queue.ReapOptions{})) }

func (f *fixture) notes() int { return must(f.tables.Count(noteTable, end(noteTable))) }

func TestCostOfAChildDoesNotDependOnItsSiblings(t *testing.T) {
	costs := func(n int) (touched []int) {
		f := newFixture(t)
		f.fanIn(n)
		measure := func(c queue.Change) {
			must(f.Update(ctx, c))
			touched = append(touched, f.tables.touched)
		}
		measure(queue.FailChange{Receipt: f.load(0)})
		measure(queue.ReprocessChange{Ref: queue.Ref{Queue: "q", ID: "0"}})
		for i := range n {
			measure(queue.AckChange{Receipt: f.load(i), Result: []byte("1")})
		}
		measure(queue.AckChange{Receipt: must(f.Load(ctx, "p", "parent", queue.LoadOptions{})).Receipt})
		return slices.Compact(touched)
	}
	if few, many := costs(10), costs(1000); !slices.Equal(few, many) {
		t.Errorf("records touched: %v with 10 children, %v with 1000", few, many)
	}
}

func TestCascadesAreBoundedAndResume(t *testing.T) {
	for name, c := range map[string]struct {
		start  func(*fixture, queue.Ref) error
		parent queue.State
	}{
		"cancel the parent": {func(f *fixture, p queue.Ref) error { return errOf(f.Cancel(ctx, p)) }, queue.Unknown},
		"cancel and delete": {func(f *fixture, p queue.Ref) error {
			f.failWrite++
			must(f.Update(ctx, queue.CancelChange{Ref: p}))
			return errOf(f.DeleteQueue(ctx, "p"))
		}, queue.Unknown},
		"clear the children": {func(f *fixture, _ queue.Ref) error { return errOf(f.remove(ctx, "q", clearPending)) }, queue.Ready},
		"delete their queue": {func(f *fixture, _ queue.Ref) error { return errOf(f.DeleteQueue(ctx, "q")) }, queue.Ready},
	} {
		t.Run(name, func(t *testing.T) {
			cost := func(n int) int {
				f := newFixture(t)
				f.is(f.Configure(ctx, "q", queue.ConfigureOptions{Retention: new(time.Minute)}), nil)
				parent := f.fanIn(n)
				resume := func() { // with an interruption after every step
					for f.failWrite = 3; f.reap() != nil; f.failWrite = 3 {
						f.equal(f.failWrite, 0)
						f.is(f.check(), nil)
					}
					f.failWrite = 0
				}
				f.maxTouched, f.failWrite = 0, 2
				f.isIncomplete(c.start(f, parent))
				resume()
				f.equal(f.counts(), Counts{})
				f.equal(must(f.Outcome(ctx, parent)).State, c.parent)
				must(f.Clear(ctx, "p", queue.ClearOptions{}))
				f.advance(time.Minute)
				resume()
				f.equal(f.notes(), 0)
				return f.maxTouched
			}
			if small, large := cost(2*removeStep), cost(4*removeStep); large > small+small/100 {
				t.Errorf("one commit touched %d records, and %d in a flow twice as large", small, large)
			}
		})
	}
}

// Flows span three queues, whose removals are all interrupted and then resumed
// in any order while other calls go on.
func TestInterleavedRemovalsLeaveNoParentWaiting(t *testing.T) {
	names := []string{"p", "q", "r"}
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f, random := newFixture(t), rand.New(rand.NewPCG(seed, 0))
			var tree func(depth int) queue.Flow
			tree = func(depth int) queue.Flow {
				n := node(names[random.IntN(3)], random.IntN(12))
				n.Optional, n.Message.Key = random.IntN(3) == 0, []string{"", "k"}[random.IntN(2)]
				for range min(depth, random.IntN(3)) {
					n.Children = append(n.Children, tree(depth-1))
				}
				return n
			}
			for range 60 {
				name, id := names[random.IntN(3)], fmt.Sprint(random.IntN(12))
				var err error
				switch kind := random.IntN(12); {
				case kind < 3:
					_, err = f.Update(ctx, tree(3))
				case kind < 5:
					for _, d := range must(f.Claim(ctx, name, queue.ClaimOptions{})).Deliveries {
						must(f.Retry(ctx, d.Receipt, queue.RetryOptions{MaxFailures: 1}))
					}
				case kind < 8:
					err = f.Reprocess(ctx, queue.Ref{Queue: name, ID: id})
				case kind < 9:
					err = f.Purge(ctx, queue.Ref{Queue: name, ID: id})
				case kind < 11:
					_, err = f.Update(ctx, queue.CancelChange{Ref: queue.Ref{Queue: name, ID: id}})
				default:
					for _, i := range random.Perm(3)[random.IntN(3):] {
						f.interruptRemoval(names[i], []Removal{clearPending, deleteQueue}[random.IntN(2)])
					}
				}
				f.equal(errors.Is(err, ErrInconsistent), false)
				f.is(f.check(), nil)
			}
			f.is(f.reap(), nil)
			for busy := true; busy; {
				busy = false
				for _, name := range names {
					for _, d := range must(f.Claim(ctx, name, queue.ClaimOptions{Max: 100})).Deliveries {
						busy = must(true, f.Ack(ctx, d.Receipt))
					}
				}
			}
			f.is(errOf(f.Wait(ctx, queue.WaitOptions{})), nil)
		})
	}
}

// interruptRemoval leaves a queue as if a removal had stopped after a step that
// deleted only other messages.
func (f *fixture) interruptRemoval(name string, removal Removal) {
	f.is(f.write(func(tx *Tx) error {
		q := tx.writable(name)
		q.Removal = removal
		q.putNote(removalName, RemovalNote{Expires: atOnce})
		return nil
	}), nil)
}

func TestCancelReachesChildrenBehindARunningGeneration(t *testing.T) {
	f := newFixture(t)
	f.putFailed("a")
	must(f.Update(ctx, node("q", "a", node("q", "child"))))
	f.is(f.Reprocess(ctx, queue.Ref{Queue: "q", ID: "a"}), nil)
	f.load("a")
	f.equal(must(f.Cancel(ctx, queue.Ref{Queue: "q", ID: "a"})), true)
	f.equal(f.counts(), Counts{Processing: 1})
}

func TestCancelPassesThroughQueuesThatAreBeingDeleted(t *testing.T) {
	f := newFixture(t)
	for _, names := range [][2]string{{"p", "r"}, {"r", "p"}} {
		root := must(f.Update(ctx, node(names[0], "root", node(names[1], "middle", node("q", "")))))[0].Flow[0]
		must(f.Update(ctx, queue.CancelChange{Ref: root.Ref()}))
	}
	f.interruptRemoval("r", deleteQueue)
	must(f.DeleteQueue(ctx, "p"))
	f.is(f.reap(), nil)
	f.equal(f.counts(), Counts{})
}

func TestDamagedChildFailsItsParent(t *testing.T) {
	f := newFixture(t)
	must(f.Update(ctx, node("q", "parent", node("q", "child"))))
	f.setPayload("child", &Payload{Object: "missing", Size: 1})
	must(f.Claim(ctx, "q", queue.ClaimOptions{}))
	f.equal(f.counts(), Counts{Failed: 2})
}
