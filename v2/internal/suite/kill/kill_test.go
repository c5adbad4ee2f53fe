//go:build unix

package kill

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func TestKillDetectsFaults(t *testing.T) {
	testrun.MustFail(t, disk.StateFile, func() {
		t.Setenv(storetest.FaultEnv, string(inject.NonAtomicRename))
		killAtEveryOperation(t, killCases[0], t.TempDir())
	})
}

var killRounds = flag.Int("kill.rounds", 60, "how often TestKillAtRandom kills a process in an exhaustive run; otherwise a quarter")

func init() {
	roles["work until killed"] = workUntilKilled
	roles["die at"] = dieAt
}

// track is a goroutine in a process that will be killed. It uses its own queues,
// so that its results are predictable, and logs each call and result.
type track struct {
	s     *holdfast.Store
	name  string
	mix   history.Mix
	rng   *rand.Rand
	known history.Known
}

// trackMix returns the queues, IDs, keys and features of a track. No track
// cancels flows, because the other one could cancel the descendants at any time.
func trackMix(name, holder string) history.Mix {
	x := history.Mix{Queues: []string{name, name + "/x"}, Keys: []string{"", "", "k", "l"}, Holder: holder}
	x.Features = history.UniqueKeys | history.Cancellation | history.Priorities | history.Limits
	if name == "b" {
		x.Features = history.Flows | history.Outcomes
	}
	for i := range 4 {
		x.IDs = append(x.IDs, fmt.Sprintf("%s-%d", name, i))
	}
	return x
}

func (l *track) do(st history.Step) error {
	note(l.name, "begin", st)
	a, err := history.Perform(context.Background(), l.s, st)
	if err == nil {
		note(l.name, "end", a)
		l.known.Learn(a)
	}
	return err
}

// run reaps and lists what earlier processes left, then makes random calls.
func (l *track) run() error {
	if err := l.do(history.Step{Op: history.Reap, Queues: l.mix.Queues}); err != nil {
		return err
	}
	for _, name := range l.mix.Queues {
		if err := l.do(history.Step{Op: history.List, Queue: name}); err != nil {
			return err
		}
	}
	for {
		if err := l.do(l.mix.Step(l.rng, &l.known)); err != nil {
			return err
		}
	}
}

// workUntilKilled takes a directory, track names, a holder name and a seed.
func workUntilKilled(args []string) error {
	seed, _ := strconv.ParseUint(args[3], 10, 64)
	s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{Index: index.TinyConfig}))
	if err != nil {
		return err
	}
	failed := make(chan error)
	for i, name := range strings.Split(args[1], ",") {
		l := &track{s: s, name: name, mix: trackMix(name, args[2]), rng: rand.New(rand.NewPCG(seed, uint64(i)))}
		go func() { failed <- l.run() }()
	}
	return <-failed
}

// note prints a journal line in a single write.
func note(name, what string, v any) {
	storetest.StdoutMu.Lock()
	defer storetest.StdoutMu.Unlock()
	fmt.Fprintf(os.Stdout, "%s %s %s\n", name, what, storetest.JSONOf(v))
}

// After a random kill, acknowledged calls have taken effect exactly once and
// others atomically or not at all. The next process reaps the dead one's leases.
func TestKillAtRandom(t *testing.T) {
	t.Parallel()
	seed := testrun.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	s, dir := storetest.New(t, nil)
	names := []string{"a", "b"}
	models := map[string]*history.Model{}
	for _, name := range names {
		models[name] = &history.Model{RealClock: true, Shared: true}
	}
	ops := map[string]int{}
	var steps, stale, open, applied int
	rounds := *killRounds
	if !testrun.Exhaustive() {
		rounds = max(1, rounds/4)
	}
	if !testrun.Full() || testing.Short() {
		rounds = min(rounds, 3)
	}
	// A round may end before its first commit, so add rounds until the kills
	// have covered compaction too.
	compacted := false
	round := 0
	for ; round < rounds || !compacted; round++ {
		if round == rounds+200 {
			t.Fatal("the killed processes never compacted the index")
		}
		holder := fmt.Sprint("round", round)
		p := testrun.StartRole(t, "work until killed", dir, strings.Join(names, ","), holder, fmt.Sprint(rng.Uint64()))
		lines := p.KillAtRandom(t, rng, 80, 1<<14)
		if found, _ := recoverAfterKill(t, s, p.Cmd.Process.Pid); found {
			stale++
		}
		for _, name := range names {
			m := models[name]
			returned, last := checkJournal(t, m, name, lines, ops)
			steps += returned
			if last != nil {
				open++
			}
			m, happened := storetest.MatchModel(t, m, s, trackMix(name, "").Queues, last)
			if happened {
				applied++
			}
			m.Apply(history.Step{Op: history.Die, Holder: holder}, nil)
			models[name] = m
		}
		compacted = compacted || len(storetest.StoredIndexOf(t, storetest.StateTextOf(t, dir)).Levels) >= 2
	}
	t.Logf("%d rounds, %d calls returned; found %d stale locks and %d interrupted calls, of which %d had committed",
		round, steps, stale, open, applied)
	t.Logf("%v", ops)
}

// recoverAfterKill recovers and verifies s after pid died (0: any process). It
// reports whether recovery was needed.
func recoverAfterKill(t testing.TB, s *holdfast.Store, pid int) (stale bool, r filestore.Report) {
	t.Helper()
	ctx := t.Context()
	st, err := s.Status(ctx, queue.StatusOptions{})
	mustDo(t, err)
	if !st.Confirmed {
		_, err := s.Enqueue(ctx, "refused", small("x"))
		var lock *holdfast.StaleLockError
		if !errors.As(err, &lock) || pid != 0 && lock.Owner.PID != pid {
			t.Fatalf("enqueue after the death of %d: %v", pid, err)
		}
		if r, err := s.Recover(ctx); err != nil || r.Owner == nil || *r.Owner != lock.Owner {
			t.Fatalf("recover: %+v %v", r, err)
		}
	}
	if r, err = filestore.Of(s).Verify(ctx, filestore.VerifyOptions{}); err != nil || !r.OK || !r.Confirmed || r.Temps != 0 {
		t.Fatalf("verify: %+v %v", r, err)
	}
	return !st.Confirmed, r
}

// A process kills itself at each operation of a transition. The transition must
// be atomic and leave at most one orphan.
func TestKillAtEveryOperation(t *testing.T) {
	for _, tt := range killCases {
		if tt.name != "enqueue" && (testrun.RaceDetector() || !testrun.Exhaustive() && tt.name != "claim" && tt.name != "recover") {
			continue
		}
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			killAtEveryOperation(t, tt, t.TempDir())
		})
	}
}

// killAtEveryOperation kills a process at each operation of tt in turn, each time
// in a new store under parent.
func killAtEveryOperation(t *testing.T, tt killCase, parent string) {
	template, base, next := prepared(t, tt)
	dir := filepath.Join(parent, "store")
	for _, when := range tt.deaths() {
		happened := false
		for k, died := 1, true; died; k++ {
			storetest.CopyTo(t, template, dir)
			p := testrun.StartRole(t, "die at", dir, when, fmt.Sprint(k), storetest.JSONOf(next))
			died = diedAt(t, p, k)
			now := checkAfterKill(t, base.Clone(), dir, p.Cmd.Process.Pid, next)
			if happened && !now {
				t.Errorf("%s operation %d: the change is missing, but it survived an earlier kill", when, k)
			}
			if died {
				happened = now
			} else if !now && next.Op != "recover" {
				t.Error("an acknowledged call was lost")
			}
			mustDo(t, os.RemoveAll(dir)) // the reserves would fill a small filesystem
		}
		if next.Op != "recover" && !happened {
			t.Errorf("killed %s the last operation, but the change is missing", when)
		}
	}
}

// diedAt waits for a child that was told to kill itself at operation k. It
// returns false if the child finished first.
func diedAt(t *testing.T, p *testrun.Process, k int) bool {
	t.Helper()
	const fewestOperations = 7 // of any call
	lines, err := p.Rest()
	if err == nil && len(lines) == 1 && k > fewestOperations {
		return false
	}
	if testrun.KilledBy(err) != syscall.SIGKILL || len(lines) > 0 {
		t.Fatalf("%q, to die at operation %d: %v, %q", p.Cmd.Args[1:], k, err, lines)
	}
	return true
}

// killCase is a call that is killed at each of its operations.
type killCase struct {
	name   string
	before []history.Step // run with m1 claimed and m2 to m4 pending
	step   history.Step   // gets the receipt of m1

	// afterOnly omits the kills before operations. They differ from kills after the
	// previous operation only if operations run concurrently.
	afterOnly bool
}

func (f killCase) deaths() []string {
	if f.afterOnly || !testrun.Exhaustive() {
		return []string{"after"}
	}
	return []string{"before", "after"}
}

var killCases = []killCase{
	{name: "enqueue", step: history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{"m5", "m6"}}},
	{name: "claim", step: history.Step{Op: history.Claim, Queue: "mail", N: 2, Holder: "child"}},
	{name: "ack", step: history.Step{Op: history.Ack}},
	{name: "fail", step: history.Step{Op: history.Fail, Error: "injected error"}},
	{name: "retry", step: history.Step{Op: history.Retry, Delay: time.Hour, Error: "injected error"}, afterOnly: true},
	{name: "retry at the cap", step: history.Step{Op: history.Retry, Most: 1, Error: "the last one"}, afterOnly: true},
	{name: "extend", step: history.Step{Op: history.Extend, Lease: time.Hour}, afterOnly: true},
	{name: "reap", before: []history.Step{
		{Op: history.Load, Queue: "mail", IDs: []string{"m2"}, Holder: "gone"},
		{Op: history.Load, Queue: "mail", IDs: []string{"m4"}, Holder: "gone", Lease: time.Hour},
		{Op: history.Die, Holder: "gone"},
	}, step: history.Step{Op: history.Reap}, afterOnly: true},
	{name: "reprocess", before: []history.Step{{Op: history.Fail}}, step: history.Step{Op: history.Reprocess, Queue: "mail", IDs: []string{"m1"}}, afterOnly: true},
	{name: "update", step: history.Step{Op: history.Update, Changes: []history.Step{
		{Op: history.Ack},
		{Op: history.Enqueue, Queue: "post", IDs: []string{"p1"}},
		{Op: history.Claim, Queue: "mail", Holder: "child"},
		{Op: history.Cursor, Queue: "post", Cursor: "offset 42"},
	}}, afterOnly: true},
	{name: "recover", step: history.Step{Op: "recover"}},
}

var killQueues = []string{"mail", "post"}

// prepared returns a store that is ready for f, its model and the call to make.
func prepared(t *testing.T, f killCase) (dir string, m *history.Model, next history.Step) {
	s, dir := storetest.New(t, nil)
	m = &history.Model{RealClock: true}
	do := func(st history.Step) (a history.Result) {
		var err error
		if st.Op == history.Die {
			storetest.Inside(s).Options.Holders.CloseAll()
		} else if a, err = history.Perform(t.Context(), s, st); err != nil {
			t.Fatalf("%+v: %v", st, err)
		}
		if want, ok := m.Apply(st, &a); !ok {
			t.Fatalf("%+v: %+v, want %+v", st, a, want)
		}
		return a
	}
	do(history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{"m1", "m2", "m3"}})
	receipt := do(history.Step{Op: history.Claim, Queue: "mail"}).Receipts()[0]
	do(history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{"m4"}})
	next = f.step.With(receipt)
	for _, st := range f.before {
		do(st.With(receipt))
	}
	if next.Op == "recover" {
		template := storetest.CopyStore(t, dir) // the original must still verify
		mustDo(t, storetest.LeaveDeadOwner(template))
		return template, m, next
	}
	return dir, m, next
}

// checkAfterKill reports whether the killed call took effect, and then repeats
// it.
func checkAfterKill(t testing.TB, m *history.Model, dir string, pid int, next history.Step) (happened bool) {
	t.Helper()
	s, exit := storetest.OpenAsProcess(t, dir)
	defer exit()
	if next.Op == "recover" {
		pid = 0 // the record names the earlier owner
	}
	_, r := recoverAfterKill(t, s, pid)
	m, happened = storetest.MatchModel(t, m, s, killQueues, &next)
	enqueues := next.Op == history.Enqueue || next.Op == history.Update
	if r.Orphans > 1 || r.Orphans == 1 && (!enqueues || happened) {
		t.Errorf("%d orphans after %s", r.Orphans, next.Op)
	}
	callAgain(t, m, s, next)
	return happened
}

// callAgain repeats an interrupted call and checks it against the model.
func callAgain(t testing.TB, m *history.Model, s *holdfast.Store, next history.Step) {
	t.Helper()
	a, err := linPerform(t.Context(), s, next)
	mustDo(t, err)
	if want, ok := m.Apply(next, &a); !ok {
		t.Errorf("the same call again: %s, want %s", storetest.JSONOf(a), storetest.JSONOf(want))
	}
	storetest.MatchModel(t, m, s, killQueues, nil)
}

// dieAt takes a directory, "before" or "after", an operation number and a step.
func dieAt(args []string) error {
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{FS: inject.FSFault(os.Getenv(storetest.FaultEnv)).Wrap(w)}))
	if err != nil {
		return err
	}
	var st history.Step
	if err := json.Unmarshal([]byte(args[3]), &st); err != nil {
		return err
	}
	n, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	plan := faultfs.StopBefore(n)
	if args[1] == "after" {
		plan = faultfs.StopAfter(n)
	}
	plan.OnStop = faultfs.KillSelf
	w.Arm(plan)
	if _, err := linPerform(context.Background(), s, st); err != nil {
		return err
	}
	fmt.Println("answered")
	return nil
}

// linPerform extends history.Perform with the step "recover".
func linPerform(ctx context.Context, s *holdfast.Store, st history.Step) (history.Result, error) {
	if st.Op == "recover" {
		_, err := s.Recover(ctx)
		return history.Result{}, err
	}
	return history.Perform(ctx, s, st)
}

// checkJournal checks one track's journal against m and counts its calls in
// done. It returns the number of finished calls and the unfinished one, if any.
func checkJournal(t testing.TB, m *history.Model, name string, lines []string, done map[string]int) (returned int, open *history.Step) {
	t.Helper()
	for _, line := range lines {
		word := strings.SplitN(line, " ", 3)
		switch {
		case word[0] != name:
		case word[1] == "begin":
			open = &history.Step{}
			if err := json.Unmarshal([]byte(word[2]), open); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		default:
			var a history.Result
			if err := json.Unmarshal([]byte(word[2]), &a); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			before := m.Clone()
			if want, ok := m.Apply(*open, &a); !ok {
				t.Fatalf("%s\nreturned %s\nwant %s\nof\n%s", storetest.JSONOf(open), word[2], storetest.JSONOf(want), before)
			}
			done[open.Op]++
			returned++
			open = nil
		}
	}
	return returned, open
}
