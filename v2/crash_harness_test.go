//go:build unix

package holdfast

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/liveness"
)

// A crash scenario is a list of steps. A run without faults records the store's
// contents after each step. After a crash the contents must match either the
// last acknowledged step or the step that was in progress.

type fixedClock struct{ at instant }

func (c fixedClock) Now() instant { return c.at }

var crashClock = fixedClock{testEpoch}

var processes atomic.Uint64

// crashOptions returns options for a new simulated process. Its tokens are
// unique, and reproducible within an exploration.
func crashOptions(fs fsguard.FS) *Options {
	var seed [32]byte
	if moment, ok := faultfs.Seed(fs); ok {
		binary.LittleEndian.PutUint64(seed[8:], moment[0])
		binary.LittleEndian.PutUint64(seed[16:], moment[1])
	} else {
		binary.LittleEndian.PutUint64(seed[:], processes.Add(1))
	}
	return &Options{fs: fs, clock: crashClock, rand: rand.NewChaCha8(seed), holders: &liveness.Registry{}, batchDelay: -1, minReserve: 4 << 10}
}

// replaying reports whether CRASHTEST_REPLAY selects a single crash point.
func replaying() bool { return os.Getenv("CRASHTEST_REPLAY") != "" }

// crashStep makes one call and saves any new receipts in r.
type crashStep func(ctx context.Context, s *Store, r receipts) error

type receipts map[string]queue.Receipt

type crashScenario struct {
	name  string
	setup func(t testing.TB, d *simfs.Disk, s *Store)
	steps []crashStep
	leave bool // an uncertain commit is left to the next process
	quiet bool // the first process after the crash only reads
	cold  bool // skip loading receipts, so that no segment is cached

	collects bool // the check also collects, and expects no garbage after that

	damaged bool // Verify is expected to find a damaged payload

	// index, if set, makes the steps flush the index. The process that checks the
	// result uses the default thresholds.
	index index.Config
}

func (c crashScenario) flushes() bool { return c.index != index.Config{} }

// configure applies the scenario's index thresholds to o.
func (c crashScenario) configure(o *Options) *Options {
	o.index = c.index
	return o
}

// run executes the steps, and retries a definite failure once. It records
// incorrect results under wrongKey.
func (c crashScenario) run(fs fsguard.FS, j *explore.Journal) {
	ctx := context.Background()
	o := c.configure(crashOptions(fs))
	s, err := Open(ctx, simDir, o)
	if err != nil {
		return
	}
	defer s.Close()
	r := receipts{}
	if !c.cold && !r.load(s) {
		return
	}
	wrong := func(format string, args ...any) { j.Fail(wrongKey, fmt.Errorf(format, args...)) }
	for i, step := range c.steps {
		key := stepKey(i)
		done := false
		for try := 0; try < 2 && !done; try++ {
			j.Begin(key, nil)
			err := step(ctx, s, r)
			var u *queue.UncertainError
			switch {
			case err == nil:
				j.Ack(key, nil)
				done = true
			case errors.As(err, &u):
				j.Fail(key, stepError{err})
				if c.leave {
					return
				}
				committed, err := s.Resolve(ctx, u)
				if err != nil {
					if !errors.Is(err, faultfs.ErrStopped) {
						wrong("%s: resolve: %w", key, err)
					}
					return
				}
				if committed {
					j.Ack(key, nil)
					if !c.cold {
						r.load(s)
					}
					done = true
				}
			case errors.Is(err, faultfs.ErrStopped):
				j.Fail(key, stepError{err})
				return
			default:
				j.Fail(key, stepError{err})
				if try > 0 {
					wrong("%s: retry: %w", key, err)
				}
				if !wrapsCause(err, fs) {
					wrong("%s: the error does not wrap its cause: %w", key, err)
				}
			}
		}
		if !done {
			return
		}
	}
}

// wrongKey is the journal key of results that are incorrect for any disk state.
const wrongKey = "wrong"

// wrapsCause reports whether err wraps ErrStaleLock or the errno of a failed
// operation.
func wrapsCause(err error, fs fsguard.FS) bool {
	w, ok := fs.(*faultfs.Wrapper)
	return !ok || errors.Is(err, ErrStaleLock) || slices.ContainsFunc(w.Events(), func(e faultfs.Event) bool {
		var errno syscall.Errno
		return errors.As(e.Err, &errno) && errors.Is(err, errno)
	})
}

// stepError is the error of a step. The explorer treats all definite errors
// alike.
type stepError struct{ error }

func (e stepError) Unwrap() error { return e.error }

func (e stepError) DedupKey() string {
	var u *queue.UncertainError
	if errors.As(e.error, &u) {
		return "uncertain " + u.Commit
	}
	return "nothing happened"
}

func stepKey(i int) string { return fmt.Sprintf("step %d", i) }

// load adds the receipts of all processing messages.
func (r receipts) load(s *Store) bool {
	page, err := s.List(context.Background(), "mail", queue.ListOptions{})
	for _, e := range page.Entries {
		if e.State == queue.Processing {
			r[e.ID] = e.Receipt
		}
	}
	return err == nil
}

// allowed returns the numbers of completed steps that agree with the journal.
func allowed(j *explore.Journal, steps int) []int {
	for i := range steps {
		e, ok := j.Last(stepKey(i))
		switch {
		case !ok:
			return []int{i}
		case e.State == explore.Acked:
			continue
		case e.State == explore.Failed && !errors.Is(e.Value.(error), queue.ErrUncertain):
			return []int{i} // a definite failure has no effect
		}
		return []int{i, i + 1}
	}
	return []int{steps}
}

// dumps runs the scenario without faults. Element i describes the store after i
// steps.
func (c crashScenario) dumps(t *testing.T) []string {
	d := simfs.NewDisk()
	c.make(t, d)
	s, err := Open(t.Context(), simDir, c.configure(crashOptions(d.Process())))
	mustDo(t, err)
	defer s.Close()
	r := receipts{}
	r.load(s)
	out := []string{mustDump(t, s)}
	for i, step := range c.steps {
		before := d.ReadRaw(inSim(disk.StateFile))
		if err := step(t.Context(), s, r); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
		c.wantIndexWork(t, before, d.ReadRaw(inSim(disk.StateFile)))
		out = append(out, mustDump(t, s))
	}
	for i := 1; i < len(out); i++ {
		if out[i] == out[i-1] {
			t.Fatalf("step %d has no visible effect:\n%s", i-1, out[i])
		}
	}
	return out
}

// make creates the store of the scenario.
func (c crashScenario) make(t testing.TB, d *simfs.Disk) {
	d.MkdirAll("/data")
	p := d.Process()
	s, err := Create(context.Background(), simDir, c.configure(crashOptions(p)))
	mustDo(t, err)
	if c.setup != nil {
		c.setup(t, d, s)
	}
	s.Close()
	p.Kill()
}

func (c crashScenario) scenario(t *testing.T) explore.Scenario {
	dumps := c.dumps(t)
	return explore.Scenario{
		Name:  c.name,
		Setup: c.make,
		Run:   c.run,
		Check: func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
			return c.check(fs, j, dumps)
		},
	}
}

// check recovers the store in a new process, compares it with the journal and
// verifies that it is writable.
func (c crashScenario) check(fs fsguard.FS, j *explore.Journal, dumps []string) error {
	if e, ok := j.Last(wrongKey); ok {
		return e.Value.(error)
	}
	ctx := context.Background()
	s, err := Open(ctx, simDir, crashOptions(fs))
	if err != nil {
		return fmt.Errorf("open: %w", err)
	}
	defer s.Close()
	status, err := s.Status(ctx, queue.StatusOptions{})
	if err != nil {
		return fmt.Errorf("status: %w", err)
	}
	if !status.Confirmed {
		if status.Complete() {
			return errors.New("an unconfirmed status reports complete")
		}
		if _, err := s.Clear(ctx, "nothing", queue.ClearOptions{}); !errors.Is(err, ErrStaleLock) {
			return fmt.Errorf("a call under a dead owner's record: %v, want ErrStaleLock", err)
		}
		if _, err := s.Recover(ctx); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
	}
	report, err := s.Verify(ctx, VerifyOptions{})
	if err != nil || !report.Confirmed || report.OK == c.damaged {
		return fmt.Errorf("verify: %+v, %v", report, err)
	}
	got, err := dumpStore(s)
	if err != nil {
		return fmt.Errorf("dump: %w", err)
	}
	want := allowed(j, len(dumps)-1)
	at := slices.IndexFunc(want, func(i int) bool { return dumps[i] == got })
	if at < 0 {
		var b strings.Builder
		for _, i := range want {
			fmt.Fprintf(&b, "after %d steps:\n%s", i, dumps[i])
		}
		return fmt.Errorf("found\n%swant one of\n%s", got, b.String())
	}
	e, again := j.Last("found", explore.Acked)
	if again && e.Value != got {
		return fmt.Errorf("found\n%sbut the previous recovery found\n%s", got, e.Value)
	}
	j.Ack("found", got)
	if err := checkResolve(s, j, want[at]); err != nil {
		return err
	}
	if c.quiet && !again {
		return nil
	}
	if c.collects {
		if err := collectAll(s, got); err != nil {
			return err
		}
	}
	return checkWritable(s, j)
}

// collectAll checks that Collect removes all garbage and changes no message.
func collectAll(s *Store, want string) error {
	ctx := context.Background()
	if r, err := s.Collect(ctx, CollectOptions{}); err != nil || !r.Done || len(r.Kept) > 0 {
		return fmt.Errorf("collect: %+v, %w", r, err)
	}
	r, err := s.Verify(ctx, VerifyOptions{})
	if err != nil || !r.OK || r.Orphans+r.Temps > 0 {
		return fmt.Errorf("verify after collecting: %+v, %w", r, err)
	}
	if got, err := dumpStore(s); err != nil || got != want {
		return fmt.Errorf("after collecting: %w\n%swant\n%s", err, got, want)
	}
	return nil
}

// checkResolve checks that Resolve agrees with the store or returns
// ErrUnresolved.
func checkResolve(s *Store, j *explore.Journal, found int) error {
	for _, key := range j.Keys() {
		e, ok := j.Last(key)
		if !ok || e.State != explore.Failed {
			continue
		}
		var u *queue.UncertainError
		if !errors.As(e.Value.(error), &u) {
			continue
		}
		committed, err := s.Resolve(context.Background(), u)
		if errors.Is(err, ErrUnresolved) {
			continue
		}
		if err != nil {
			return fmt.Errorf("resolve: %w", err)
		}
		if is := key == stepKey(found-1); is != committed {
			return fmt.Errorf("Resolve of %s returned %v, but %d steps were committed", key, committed, found)
		}
	}
	return nil
}

// checkWritable enqueues a probe message, which must survive any later crash.
func checkWritable(s *Store, j *explore.Journal) error {
	ctx := context.Background()
	_, err := s.Show(ctx, "probe", "p")
	if _, acked := j.Last("probe", explore.Acked); acked && err != nil {
		return fmt.Errorf("message enqueued after the recovery: %w", err)
	}
	_, err = s.Enqueue(ctx, "probe", queue.Message{ID: "p", Payload: []byte(`"probe"`), IfExists: queue.Keep})
	if err != nil {
		return fmt.Errorf("enqueue after the recovery: %w", err)
	}
	j.Ack("probe", nil)
	return nil
}
