//go:build unix

package scenario

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/storetest"
)

// A scenario is a list of steps. A run without faults records the store's
// contents after each step. After a crash the contents must match either the
// last acknowledged step or the step that was in progress.

// Step makes one call and saves any new receipts in r.
type Step func(ctx context.Context, s *holdfast.Store, r Receipts) error

type Receipts map[string]queue.Receipt

type Scenario struct {
	Name  string
	Setup func(t testing.TB, d *simfs.Disk, s *holdfast.Store)
	Steps []Step
	Leave bool // an uncertain commit is left to the next process
	Quiet bool // the first process after the crash only reads
	Cold  bool // skip loading receipts, so that no segment is cached

	Collects bool // the check also collects, and expects no garbage after that

	Damaged bool // Verify is expected to find a damaged payload

	// Index, if set, makes the steps flush the index. The process that checks the
	// result uses the default thresholds.
	Index index.Config
}

func (c Scenario) Flushes() bool { return c.Index != index.Config{} }

// Configure applies the scenario's index thresholds to o.
func (c Scenario) Configure(o *holdfast.Options) *holdfast.Options {
	storetest.Seams(o).Index = c.Index
	return o
}

// Run executes the steps, and retries a definite failure once. It records
// incorrect results under wrongKey.
func (c Scenario) Run(fs fsguard.FS, j *explore.Journal) {
	ctx := context.Background()
	o := c.Configure(storetest.SimOptions(fs))
	s, err := holdfast.Open(ctx, storetest.SimDir, o)
	if err != nil {
		return
	}
	defer s.Close()
	defer noteFullDisk(fs, j)
	r := Receipts{}
	if !c.Cold && !r.Load(s) {
		return
	}
	wrong := func(format string, args ...any) { j.Fail(wrongKey, fmt.Errorf(format, args...)) }
	for i, step := range c.Steps {
		key := storetest.StepKey(i)
		done := false
		for try := 0; try < 2 && !done; try++ {
			j.Begin(key, nil)
			err := step(ctx, s, r)
			var u *queue.UncertainError
			switch {
			case err == nil, errors.Is(err, queue.ErrIncomplete): // the change is committed
				j.Ack(key, nil)
				done = true
			case errors.As(err, &u):
				j.Fail(key, stepError{err})
				if c.Leave {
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
					if !c.Cold {
						r.Load(s)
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

// fullKey is the journal key that says that the run met a full disk.
const fullKey = "full"

func noteFullDisk(fs fsguard.FS, j *explore.Journal) {
	w, ok := fs.(*faultfs.Wrapper)
	if ok && slices.ContainsFunc(w.Events(), func(e faultfs.Event) bool { return disk.IsFull(e.Err) }) {
		j.Ack(fullKey, nil)
	}
}

// wrapsCause reports whether err wraps ErrStaleLock or the errno of a failed
// operation.
func wrapsCause(err error, fs fsguard.FS) bool {
	w, ok := fs.(*faultfs.Wrapper)
	return !ok || errors.Is(err, holdfast.ErrStaleLock) || slices.ContainsFunc(w.Events(), func(e faultfs.Event) bool {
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

// Load adds the receipts of all processing messages.
func (r Receipts) Load(s *holdfast.Store) bool {
	page, err := s.List(context.Background(), "mail", queue.ListOptions{State: queue.Live})
	for _, e := range page.Entries {
		if e.State == queue.Processing {
			r[e.ID] = e.Receipt
		}
	}
	return err == nil
}

// Dumps runs the scenario without faults. Element i describes the store after i
// steps.
func (c Scenario) Dumps(t *testing.T) []string {
	d := simfs.NewDisk()
	c.Create(t, d)
	s, err := holdfast.Open(t.Context(), storetest.SimDir, c.Configure(storetest.SimOptions(d.Process())))
	storetest.Must(t, err)
	defer s.Close()
	r := Receipts{}
	r.Load(s)
	out := []string{storetest.MustDump(t, s)}
	for i, step := range c.Steps {
		before := d.ReadRaw(storetest.InSim(disk.StateFile))
		if err := step(t.Context(), s, r); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
		c.WantIndexWork(t, before, d.ReadRaw(storetest.InSim(disk.StateFile)))
		out = append(out, storetest.MustDump(t, s))
	}
	for i := 1; i < len(out); i++ {
		if out[i] == out[i-1] {
			t.Fatalf("step %d has no visible effect:\n%s", i-1, out[i])
		}
	}
	return out
}

// Create creates the store of the scenario.
func (c Scenario) Create(t testing.TB, d *simfs.Disk) {
	d.MkdirAll("/data")
	p := d.Process()
	s, err := holdfast.Create(context.Background(), storetest.SimDir, c.Configure(storetest.SimOptions(p)))
	storetest.Must(t, err)
	if c.Setup != nil {
		c.Setup(t, d, s)
	}
	s.Close()
	p.Kill()
}

func (c Scenario) Exploration(t *testing.T) explore.Scenario {
	dumps := c.Dumps(t)
	return explore.Scenario{
		Name:  c.Name,
		Setup: c.Create,
		Run:   c.Run,
		Check: func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
			return c.Check(fs, j, dumps)
		},
	}
}

// Check recovers the store in a new process, compares it with the journal and
// verifies that it is writable.
func (c Scenario) Check(fs fsguard.FS, j *explore.Journal, dumps []string) error {
	if e, ok := j.Last(wrongKey); ok {
		return e.Value.(error)
	}
	ctx := context.Background()
	s, err := holdfast.Open(ctx, storetest.SimDir, storetest.SimOptions(fs))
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
		if _, err := s.Clear(ctx, "nothing", queue.ClearOptions{}); !errors.Is(err, holdfast.ErrStaleLock) {
			return fmt.Errorf("a call under a dead owner's record: %v, want ErrStaleLock", err)
		}
		if _, err := s.Recover(ctx); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
	}
	report, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{})
	if err != nil || !report.Confirmed || report.OK == c.Damaged {
		return fmt.Errorf("verify: %+v, %v", report, err)
	}
	got, err := storetest.DumpStore(s)
	if err != nil {
		return fmt.Errorf("dump: %w", err)
	}
	want := storetest.Allowed(j, len(dumps)-1)
	_, full := j.Last(fullKey)
	at := slices.IndexFunc(want, func(i int) bool {
		return dumps[i] == got || full && storetest.WithoutHistory(dumps[i]) == storetest.WithoutHistory(got)
	})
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
	if c.Quiet && !again {
		return nil
	}
	if c.Collects {
		if err := storetest.CollectAll(s, got); err != nil {
			return err
		}
	}
	return storetest.CheckWritable(s, j)
}

// checkResolve checks that Resolve agrees with the store or returns
// ErrUnresolved.
func checkResolve(s *holdfast.Store, j *explore.Journal, found int) error {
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
		if errors.Is(err, queue.ErrUnresolved) {
			continue
		}
		if err != nil {
			return fmt.Errorf("resolve: %w", err)
		}
		if is := key == storetest.StepKey(found-1); is != committed {
			return fmt.Errorf("resolving %s returned %v, but %d steps were committed", key, committed, found)
		}
	}
	return nil
}

// WantIndexWork checks that a step did what the scenario's thresholds are meant
// to cause, given state.json before and after it.
func (c Scenario) WantIndexWork(t testing.TB, before, after []byte) {
	t.Helper()
	was, is := storetest.StoredIndexOf(t, before), storetest.StoredIndexOf(t, after)
	if c.Flushes() && (len(is.Records) > 0 || reflect.DeepEqual(was.Levels, is.Levels)) {
		t.Fatalf("the step did not flush:\n%s", after)
	}
	if c.Index == storetest.AlwaysCompact && !slices.ContainsFunc(is.Levels[1:], func(l index.Level) bool {
		return l.Manifest != nil && !bytes.Contains(before, []byte(l.Manifest.Object))
	}) {
		t.Fatalf("the step did not compact into a new manifest:\n%s", after)
	}
}

func Named(name string) (Scenario, error) {
	for _, c := range All {
		if c.Name == name {
			return c, nil
		}
	}
	return Scenario{}, fmt.Errorf("no scenario %q", name)
}
