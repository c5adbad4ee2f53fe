//go:build unix

package damage

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

var ctx = context.Background()

// A job is the ledger's entry for one generation. Its payload is unique.
type job struct {
	ref      queue.Ref
	payload  string
	children []*job
	optional bool

	ended bool        // an ack, cancel or clear of it has returned
	state queue.State // before the damage
}

func (j *job) live() bool { return !j.ended && j.state.Live() }

// A ledger lists every message that a store has accepted, by payload.
type ledger struct {
	dir  string
	jobs map[string]*job
}

// workload uses a store at random. Refusals are expected and change nothing.
type workload struct {
	*rand.Rand
	store  *holdfast.Store
	jobs   []*job
	claims []queue.Delivery
	serial int
}

var queues = []string{"plain", "keyed", "kept"}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// newLedger builds a store with several levels, tombstones, garbage, an unfinished
// clear, an unfinished deletion and an unfinished cancellation of a flow.
func newLedger(t *testing.T, seed uint64) *ledger {
	dir := filepath.Join(t.TempDir(), "store")
	o := storetest.Options(seam.Options{Index: index.TinyConfig})
	holders := storetest.OwnHolders(&o)
	defer holders.CloseAll()
	w := &workload{Rand: rand.New(rand.NewPCG(seed, 0)), store: must(holdfast.Create(ctx, dir, o))}
	check(w.store.Configure(ctx, "kept", queue.ConfigureOptions{Retention: new(time.Hour), GroupConcurrency: new(2)}))
	must(w.store.SetPeriodic(ctx, queue.Periodic{Queue: "kept", Name: "daily", Every: 24 * time.Hour, Message: queue.Message{Payload: []byte("0")}}))
	for _, name := range []string{"cleared", "deleted"} {
		w.enqueue(name)
	}
	w.run(60)
	oldState := storetest.StateTextOf(t, dir)
	must(w.store.CollectGarbage(ctx)) // the later steps leave enough garbage

	check(w.store.Close())
	w.beginRemoval(t, dir, "cleared", "pending")
	w.beginRemoval(t, dir, "deleted", "queue")
	w.store = must(holdfast.Open(ctx, dir, o))
	defer w.store.Close()
	w.run(12)
	root := w.enqueueFlow()
	must(w.store.Update(ctx, queue.CancelChange{Ref: root.ref})) // unlike Cancel, it leaves the descendants to a sweep
	root.ended = true
	w.endChildren(root)
	for range w.IntN(6) {
		w.enqueue("plain")
	}

	// A temporary file with a valid checksum, in which finished messages are live.
	temp := filepath.Join(dir, disk.NamespaceDir, disk.StateTemp(storetest.NamedToken("temp")))
	check(os.WriteFile(temp, oldState, 0o600))
	l := &ledger{dir, map[string]*job{}}
	for _, j := range w.jobs {
		j.state = must(w.store.Outcome(ctx, j.ref)).State
		l.jobs[j.payload] = j
	}
	return l
}

// beginRemoval leaves a queue as the first commit of a large removal would.
func (w *workload) beginRemoval(t *testing.T, dir, name string, removal core.Removal) {
	disktest.EditState(t, filepath.Join(dir, disk.NamespaceDir), func(st *disk.State) {
		q := must(st.Tree.Get(core.QueueKey(name))).(core.Queue)
		q.Removal = removal
		st.Tree.Set(core.QueueKey(name), q, true)
	})
	for _, j := range w.jobs {
		j.ended = j.ended || j.ref.Queue == name
	}
}

func (w *workload) run(steps int) {
	for range steps {
		switch n := w.IntN(20); {
		case n < 6:
			w.enqueue(pick(w.Rand, queues))
		case n < 8:
			w.enqueueFlow()
		case n < 15:
			w.claims = append(w.claims, must(w.store.Claim(ctx, pick(w.Rand, queues), queue.ClaimOptions{Max: 4, Lease: time.Hour})).Deliveries...)
			w.settle()
		case n < 17:
			if j := pick(w.Rand, w.jobs); !j.ended && slices.Contains(queues, j.ref.Queue) {
				w.cancel(j)
			}
		case n < 19:
			if failed := must(w.store.List(ctx, "", queue.ListOptions{Namespace: new("")})).Entries; len(failed) > 0 {
				_ = w.store.Reprocess(ctx, pick(w.Rand, failed).Ref())
			}
		default:
			must(w.store.Clear(ctx, "plain", queue.ClearOptions{}))
		}
	}
}

// newJob returns a message whose ID is often in use.
func (w *workload) newJob(name string) (*job, queue.Message) {
	w.serial++
	j := &job{payload: fmt.Sprintf(pick(w.Rand, []string{`{"job": %d}`, `["job",%d]`, `"job %d"`}), w.serial)}
	m := queue.Message{ID: fmt.Sprint("m", w.IntN(60)), Payload: []byte(j.payload), IfExists: queue.Replace}
	if w.IntN(8) == 0 {
		m.Delay = time.Hour
	}
	switch name {
	case "keyed":
		m.Key = fmt.Sprint("k", w.IntN(12))
	case "kept":
		m.Group = fmt.Sprint("g", w.IntN(3))
		m.Unique = fmt.Sprint("u", w.IntN(100))
	}
	return j, m
}

func (w *workload) enqueue(name string) {
	var jobs []*job
	var batch []queue.Message
	for range 1 + w.IntN(5) {
		j, m := w.newJob(name)
		jobs = append(jobs, j)
		batch = append(batch, m)
	}
	done, _ := w.store.EnqueueBatch(ctx, name, batch)
	w.accept(jobs, done)
}

func (w *workload) accept(jobs []*job, done []queue.Enqueued) {
	for i, e := range done {
		jobs[i].ref = e.Ref()
		w.jobs = append(w.jobs, jobs[i])
	}
}

// enqueueFlow adds a flow of three levels and returns its root.
func (w *workload) enqueueFlow() *job {
	var jobs []*job
	var build func(depth int) (*job, queue.Flow)
	build = func(depth int) (*job, queue.Flow) {
		name := pick(w.Rand, queues)
		j, m := w.newJob(name)
		m.ID = fmt.Sprint("f", w.serial)
		m.Unique = ""
		m.IfExists = queue.Refuse
		j.optional = depth > 0 && w.IntN(4) == 0
		jobs = append(jobs, j)
		f := queue.Flow{Queue: name, Message: m, Optional: j.optional}
		for range 2 - depth {
			child, flow := build(depth + 1)
			j.children = append(j.children, child)
			f.Children = append(f.Children, flow)
		}
		return j, f
	}
	root, flow := build(0)
	w.accept(jobs, must(w.store.Update(ctx, flow))[0].Flow)
	return root
}

func (w *workload) cancel(j *job) {
	if _, err := w.store.Cancel(ctx, j.ref); err == nil {
		j.ended = true
		w.endChildren(j)
	}
}

func (w *workload) endChildren(parent *job) {
	for _, j := range parent.children {
		state := must(w.store.Outcome(ctx, j.ref)).State
		j.ended = j.ended || state.Live()
		if state.Live() || state == queue.Failed {
			w.endChildren(j)
		}
	}
}

// settle ends most of the claims, in one way each.
func (w *workload) settle() {
	w.claims = slices.DeleteFunc(w.claims, func(d queue.Delivery) bool {
		switch n := w.IntN(10); {
		case n < 5:
			check(w.store.Ack(ctx, d.Receipt))
			w.jobs[slices.IndexFunc(w.jobs, func(j *job) bool { return j.payload == string(d.Payload) })].ended = true
		case n < 7:
			must(w.store.Retry(ctx, d.Receipt, queue.RetryOptions{MaxFailures: uint64(1 + w.IntN(2)), Error: "no"}))
		case n < 8:
			check(w.store.SaveCheckpoint(ctx, d.Receipt, fmt.Appendf(nil, `{"step":%d}`, w.Uint32())))
			return false
		default:
			return false
		}
		return true
	})
}
