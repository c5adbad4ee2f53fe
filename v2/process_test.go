//go:build unix

package holdfast

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/holdfast/queue"
)

func init() {
	roles["mixed work"] = mixedWork
	roles["hand over"] = handOver
}

// An event is one line of a process's journal.
type event struct {
	What    string `json:"what"` // enqueued, claimed, acked, released, failed
	Queue   string `json:"queue"`
	ID      string `json:"id"`
	Gen     string `json:"gen"`
	Attempt uint64 `json:"attempt,omitempty"`
	Fence   uint64 `json:"fence,omitempty"`
	Payload []byte `json:"payload,omitempty"`
}

// journalWorker makes calls on a shared store and prints the results.
type journalWorker struct {
	s       *Store
	rng     *rand.Rand
	highest *atomic.Uint64 // highest fence seen in this process
}

func (h *journalWorker) print(what string, r queue.Receipt, fence uint64, payload []byte) {
	stdoutMu.Lock()
	defer stdoutMu.Unlock()
	fmt.Println(jsonOf(event{what, r.Queue, r.ID, r.Generation, r.Attempt, fence, payload}))
}

func (h *journalWorker) enqueue(ctx context.Context, name string, ids ...string) error {
	var ms []queue.Message
	for _, id := range ids {
		ms = append(ms, queue.Message{ID: id, Payload: payloadOf(id)})
	}
	es := make([]queue.Enqueued, 1)
	var err error
	if len(ms) == 1 {
		es[0], err = h.s.Enqueue(ctx, name, ms[0])
	} else {
		es, err = h.s.EnqueueBatch(ctx, name, ms)
	}
	if err != nil {
		return err
	}
	for i, e := range es {
		h.print("enqueued", queue.Receipt{Queue: name, ID: e.ID, Generation: e.Generation}, 0, ms[i].Payload)
	}
	return nil
}

// claim claims up to n messages and checks that fences increase.
func (h *journalWorker) claim(ctx context.Context, name string, n int) ([]queue.Receipt, error) {
	before := h.highest.Load()
	c, err := h.s.Claim(ctx, name, queue.ClaimOptions{Max: n, Lease: queue.NoDeadline})
	if err != nil || len(c.Damaged) > 0 {
		return nil, fmt.Errorf("claim: %v %v", c.Damaged, err)
	}
	var rs []queue.Receipt
	for _, d := range c.Deliveries {
		if d.Fence <= before {
			return nil, fmt.Errorf("%s: fence %d after %d", d.Receipt, d.Fence, before)
		}
		for old := h.highest.Load(); old < d.Fence && !h.highest.CompareAndSwap(old, d.Fence); {
			old = h.highest.Load()
		}
		h.print("claimed", d.Receipt, d.Fence, d.Payload)
		rs = append(rs, d.Receipt)
	}
	return rs, nil
}

// settle releases or fails with the given probabilities, and otherwise acks.
func (h *journalWorker) settle(ctx context.Context, r queue.Receipt, release, fail float64) (what string, err error) {
	switch x := h.rng.Float64(); {
	case x < release:
		what, err = "released", h.s.Release(ctx, r, queue.ReleaseOptions{})
	case x < release+fail:
		what = "failed"
		_, err = h.s.Fail(ctx, r, queue.FailOptions{Cause: "x"})
	default:
		what, err = "acked", h.s.Ack(ctx, r)
	}
	if err == nil {
		h.print(what, r, 0, nil)
	}
	return what, err
}

// runJournalWorkers runs several goroutines on one handle.
func runJournalWorkers(dir, seed string, n int, work func(i int, h *journalWorker) error) error {
	s, err := Open(context.Background(), dir, nil)
	if err != nil {
		return err
	}
	number, _ := strconv.ParseUint(seed, 10, 64)
	var highest atomic.Uint64
	errs := make(chan error, n)
	for i := range n {
		h := &journalWorker{s: s, rng: rand.New(rand.NewPCG(number, uint64(i))), highest: &highest}
		go func() { errs <- work(i, h) }()
	}
	for range n {
		if e := <-errs; e != nil && err == nil {
			err = e
		}
	}
	if err != nil {
		return err
	}
	return s.Close()
}

// mixedWork takes a directory, a process name and a seed.
func mixedWork(args []string) error {
	const goroutines, rounds = 4, 15
	ctx := context.Background()
	return runJournalWorkers(args[0], args[2], goroutines, func(i int, h *journalWorker) error {
		for round := range rounds {
			ids := make([]string, 1+h.rng.IntN(3))
			for k := range ids {
				ids[k] = fmt.Sprintf("%s-%d-%d-%d", args[1], i, round, k)
			}
			name := []string{"x", "y/z"}[h.rng.IntN(2)]
			if err := h.enqueue(ctx, name, ids...); err != nil {
				return err
			}
			rs, err := h.claim(ctx, name, 1+h.rng.IntN(3))
			if err != nil {
				return err
			}
			for _, r := range rs {
				if _, err := h.settle(ctx, r, 0.3, 0.1); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// messageHistory is the history of one message across all journals.
type messageHistory struct {
	payload        string
	claimed, ended map[uint64]string // by attempt
}

// checkJournals checks that every message was delivered intact, redelivered only
// after a release, and settled exactly once.
func checkJournals(t *testing.T, lines []string) (counts map[string]uint64) {
	t.Helper()
	counts = map[string]uint64{}
	histories := map[string]*messageHistory{}
	fences := map[uint64]bool{}
	var events []event
	for _, line := range lines {
		var e event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		events = append(events, e)
		counts[e.What]++
		if e.What == "enqueued" {
			if histories[e.Gen] != nil {
				t.Errorf("generation %s was given twice", e.Gen)
			}
			histories[e.Gen] = &messageHistory{string(e.Payload), map[uint64]string{}, map[uint64]string{}}
		}
	}
	for _, e := range events {
		f := histories[e.Gen]
		switch {
		case f == nil:
			t.Errorf("%+v: nobody enqueued it", e)
		case e.What == "claimed":
			if f.claimed[e.Attempt] != "" || fences[e.Fence] {
				t.Errorf("claimed twice: %+v", e)
			}
			if string(e.Payload) != f.payload {
				t.Errorf("%s: payload %s, was %s", e.ID, e.Payload, f.payload)
			}
			fences[e.Fence], f.claimed[e.Attempt] = true, e.ID
		case e.What != "enqueued":
			if f.ended[e.Attempt] != "" {
				t.Errorf("%+v: was %s before", e, f.ended[e.Attempt])
			}
			f.ended[e.Attempt] = e.What
		}
	}
	for gen, f := range histories {
		last := uint64(len(f.claimed))
		for n := uint64(1); n <= last; n++ {
			if f.claimed[n] == "" || f.ended[n] == "" || (f.ended[n] == "released") != (n < last) {
				t.Errorf("%s: claims %v, ends %v", gen, f.claimed, f.ended)
			}
		}
		if last == 0 {
			t.Errorf("%s is lost: it was never delivered", gen)
		}
	}
	return counts
}

// Three processes share a store. Their journals must match its counters.
func TestProcesses(t *testing.T) {
	t.Parallel()
	seed := newSeed(t)
	s, dir := newTestStore(t, nil)
	children := make([]*process, 3)
	for i := range children {
		children[i] = start(t, "mixed work", dir, fmt.Sprint("p", i), fmt.Sprint(seed+uint64(i)))
	}
	var lines []string
	for i, p := range children {
		own, err := p.Rest()
		if err != nil {
			t.Fatalf("process %d: %v", i, err)
		}
		lines = append(lines, own...)
	}
	mustVerify(t, dir)
	// Drain the remaining messages.
	for _, name := range []string{"x", "y/z"} {
		c, err := s.Claim(t.Context(), name, queue.ClaimOptions{Max: queue.MaxClaim, Lease: queue.NoDeadline})
		if err != nil || len(c.Damaged) > 0 {
			t.Fatal(c.Damaged, err)
		}
		for _, d := range c.Deliveries {
			r := d.Receipt
			mustDo(t, s.Ack(t.Context(), r))
			lines = append(lines, jsonOf(event{"claimed", name, r.ID, r.Generation, r.Attempt, d.Fence, d.Payload}),
				jsonOf(event{"acked", name, r.ID, r.Generation, r.Attempt, 0, nil}))
		}
	}
	counts := checkJournals(t, lines)
	st, err := s.Status(t.Context(), queue.StatusOptions{})
	if err != nil || !st.Complete() {
		t.Fatalf("at the end: %+v %v", st, err)
	}
	var sum queue.Counters
	for _, q := range st.Queues {
		sum.Enqueued += q.Counters.Enqueued
		sum.Claimed += q.Counters.Claimed
		sum.Completed += q.Counters.Completed
		sum.Released += q.Counters.Released
		sum.Failed += q.Counters.Failed
	}
	want := queue.Counters{Enqueued: counts["enqueued"], Claimed: counts["claimed"], Completed: counts["acked"],
		Released: counts["released"], Failed: counts["failed"]}
	if sum != want {
		t.Errorf("the store counted %+v, the journals say %+v", sum, want)
	}
	t.Logf("%+v in %d revisions", want, st.Revision)
}

// Contending writers and readers all get the lock.
func TestHandOvers(t *testing.T) {
	t.Parallel()
	processes, commits := 3, sized[uint64](500, 1500)
	s, dir := newTestStore(t, nil)
	st, err := s.Status(t.Context(), queue.StatusOptions{})
	mustDo(t, err)
	last := st.Revision + commits
	children := make([]*process, processes)
	for i := range children {
		children[i] = start(t, "hand over", dir, fmt.Sprint(last))
		children[i].Line(t) // it is ready
	}
	for _, p := range children {
		mustDo(t, p.In.Close())
	}
	owner := map[uint64]int{}
	from, to := uint64(0), last // while all three contend
	reads := 0
	for i, p := range children {
		lines, err := p.Rest()
		if err != nil || len(lines) < 2 {
			t.Fatalf("process %d: %v %q", i, err, lines)
		}
		var own []uint64
		for _, line := range lines[:len(lines)-1] {
			rev, err := strconv.ParseUint(line, 10, 64)
			mustDo(t, err)
			if first, twice := owner[rev]; twice {
				t.Fatalf("revision %d was made by %d and by %d", rev, first, i)
			}
			owner[rev] = i
			own = append(own, rev)
		}
		from, to = max(from, own[0]), min(to, own[len(own)-1])
		n, err := strconv.Atoi(strings.TrimPrefix(lines[len(lines)-1], "reads "))
		mustDo(t, err)
		reads += n
	}
	handOvers, run, longest := 0, 0, 0
	for rev := from; rev <= to; rev++ {
		if _, ok := owner[rev]; !ok {
			t.Fatalf("nobody made revision %d", rev)
		}
		if rev > from && owner[rev] != owner[rev-1] {
			handOvers++
			run = 0
		}
		run++
		longest = max(longest, run)
	}
	t.Logf("%d processes, %d commits, %d hand-overs, %d reads between; the longest run of one holder: %d commits",
		processes, to-from+1, handOvers, reads, longest)
	// The bound is loose because the scheduler decides which waiter runs first.
	if longest > 100 {
		t.Errorf("one process held the lock for %d commits in a row", longest)
	}
	if handOvers == 0 || reads == 0 {
		t.Errorf("%d hand-overs, %d reads", handOvers, reads)
	}
}

// handOver commits and prints revisions up to args[1] while another handle
// reads.
func handOver(args []string) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	last, err := strconv.ParseUint(args[1], 10, 64)
	if err != nil {
		return err
	}
	s, err := Open(ctx, args[0], nil)
	if err != nil {
		return err
	}
	reader, err := OpenReadOnly(ctx, args[0], nil)
	if err != nil {
		return err
	}
	fmt.Println("ready")
	_, _ = os.Stdin.Read(make([]byte, 1)) // until it is closed
	reads, readErr := 0, make(chan error, 1)
	go func() {
		for {
			_, err := reader.Status(ctx, queue.StatusOptions{})
			if err != nil {
				if ctx.Err() != nil {
					err = nil
				}
				readErr <- err
				return
			}
			reads++
		}
	}()
	for made := uint64(0); made < last; {
		err := s.submit(ctx, &call{writes: true, apply: func(v *view) error {
			v.next.Settings.OnDeadOwner = map[OnDeadOwner]OnDeadOwner{Stop: AutoRecover, AutoRecover: Stop}[v.base.Settings.OnDeadOwner] // forces a commit
			made = v.next.Revision
			return nil
		}})
		if err != nil {
			return err
		}
		fmt.Println(made)
	}
	stop()
	err = <-readErr
	fmt.Println("reads", reads)
	return err
}
