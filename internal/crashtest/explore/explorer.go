//go:build unix

package explore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/internal/report"
	"example.com/holdfast/internal/crashtest/simfs"
)

// clean names the fault-free plan.
const clean = "clean"

type explorer struct {
	t     testing.TB
	s     Scenario
	o     Options
	start *simfs.Disk
	clean []faultfs.Event // trace of the fault-free Run

	mu    sync.Mutex
	stats Stats
	seen  map[fingerprint]int // lowest rank that reached each snapshot
}

// A snapshot is a disk, its journal and the replay steps that produced them.
type snapshot struct {
	disk    *simfs.Disk
	journal *Journal
	path    []string
	played  []played
	rank    int // index of the originating crash point
}

// played is the trace of one Run or Check.
type played struct {
	what string
	ops  *faultfs.Wrapper
}

// after returns w with one more step.
func (w snapshot) after(disk *simfs.Disk, j *Journal, step string) snapshot {
	return snapshot{disk, j, append(slices.Clip(w.path), step), w.played, w.rank}
}

func explore(t testing.TB, s Scenario, o Options, plan func([]faultfs.Event, Options) []string) Stats {
	t.Helper()
	e := &explorer{t: t, s: s, o: o.withDefaults(), start: simfs.NewDisk(), seen: map[fingerprint]int{}}
	e.stats.Exhaustive = true
	if err := report.Guard(t, e.o.Timeout, func(t testing.TB) error { s.Setup(t, e.start); return nil }); err != nil {
		t.Fatalf("scenario %s: Setup: %v", s.Name, err)
	}
	e.start.Settle()
	if replay := os.Getenv("CRASHTEST_REPLAY"); replay != "" {
		e.replay(replay)
		return e.stats
	}

	if err := e.point(-1, clean, nil); err != nil {
		t.Fatal(err)
	}
	plans := sampled(plan(e.clean, e.o), e.o.Every)
	stride := 2*len(plans) + 1 // none
	if e.o.SecondCrash > 0 {
		stride = max(1, len(plans)/e.o.SecondCrash)
	}
	err := inParallel(len(plans), func(i int) error {
		var draw *rand.Rand
		if i%stride == stride/2 {
			draw = rand.New(rand.NewPCG(0, uint64(i)))
		}
		return e.point(i, plans[i], draw)
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("scenario %s: %v", s.Name, e.stats)
	return e.stats
}

// sampled takes each n-th plan.
func sampled(plans []string, n int) (some []string) {
	if n <= 1 {
		return plans
	}
	for i := n / 2; i < len(plans); i += n {
		some = append(some, plans[i])
	}
	return some
}

// inParallel calls f(0) to f(n-1) concurrently, stops early on failure, and
// returns the error with the lowest index.
func inParallel(n int, f func(i int) error) error {
	var (
		mu   sync.Mutex
		next int
		bad  = n
		errs = make([]error, n)
		wg   sync.WaitGroup
	)
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for {
				mu.Lock()
				i := next
				next++
				stop := i >= bad
				mu.Unlock()
				if stop {
					return
				}
				errs[i] = f(i)
				if errs[i] != nil {
					mu.Lock()
					bad = min(bad, i)
					mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// point runs the scenario under one plan and checks every outcome. With draw, two
// outcomes are also recovered with a second crash.
func (e *explorer) point(rank int, plan string, draw *rand.Rand) error {
	w := snapshot{disk: e.start.Clone(), journal: &Journal{}, rank: rank}
	start := w
	w, wr, err := e.play(start, plan, true)
	if err != nil {
		return err
	}
	if plan == clean {
		e.clean = wr.Events()
		e.stats.Ops = wr.Ops()
		if _, ok := lastAck(w.journal); !ok {
			return e.failureReport(start, w, errors.New("a fault-free Run acknowledged nothing"))
		}
	} else if err := e.reached(start, w, plan, wr); err != nil || !wr.Fired() || wr.Survived() {
		return err
	}
	e.count(func(s *Stats) { s.Points++ })

	var outcomes []snapshot
	for lost := range e.losses(w, e.o.MaxImages) {
		outcomes = append(outcomes, lost)
		if err := e.checkFirst(lost); err != nil {
			return err
		}
	}
	_, all := w.disk.CountImages(e.o.MaxImages, 0)
	e.count(func(s *Stats) {
		s.Images += len(outcomes)
		s.Exhaustive = s.Exhaustive && all
	})
	if draw != nil {
		for _, o := range []snapshot{e.live(w), outcomes[draw.IntN(len(outcomes))]} {
			if err := e.crashAgain(o); err != nil {
				return err
			}
		}
	}
	return e.checkLive(w)
}

func lastAck(j *Journal) (Entry, bool) {
	for _, entry := range slices.Backward(j.Entries()) {
		if entry.State == Acked {
			return entry, true
		}
	}
	return Entry{}, false
}

var errNondeterministic = errors.New("the run is not deterministic (Options.Nondeterministic allows that)")

// reached checks that the fault fired at the intended operation.
func (e *explorer) reached(start, w snapshot, step string, wr *faultfs.Wrapper) error {
	if e.o.Nondeterministic {
		if !wr.Fired() {
			e.count(func(s *Stats) { s.Missed++ })
		}
		return nil
	}
	if !wr.Fired() {
		return e.failureReport(start, w, errNondeterministic)
	}
	plan, _ := parsePlan(step) // already validated by play
	for i, event := range wr.Events() {
		if i < len(e.clean) && event.Op != e.clean[i].Op {
			return e.failureReport(start, w, fmt.Errorf("%w: the fault-free run continued with%v", errNondeterministic, e.clean[i]))
		}
		if event.N == plan.N {
			break
		}
	}
	return nil
}

// losses yields the power-loss images of w.
func (e *explorer) losses(w snapshot, limit int) func(func(snapshot) bool) {
	return func(yield func(snapshot) bool) {
		for img := range w.disk.Images(limit, 0) {
			if !yield(w.after(img, w.journal, "image="+img.Desc())) {
				return
			}
		}
	}
}

// live is w after SIGKILL.
func (e *explorer) live(w snapshot) snapshot { return w.after(w.disk, w.journal, "live") }

// check runs Check on w without faults and returns the resulting snapshot.
func (e *explorer) check(w snapshot) (snapshot, error) {
	out, _, err := e.play(w, clean, false)
	e.count(func(s *Stats) { s.Checks++ })
	return out, err
}

// checkFirst checks w unless an equivalent snapshot was already checked.
func (e *explorer) checkFirst(w snapshot) error {
	if !e.first("image", w) {
		e.count(func(s *Stats) { s.Duplicates++ })
		return nil
	}
	_, err := e.check(w)
	return err
}

// checkLive checks w after SIGKILL, then the images of the recovered disk.
func (e *explorer) checkLive(w snapshot) error {
	if !e.first("live", w) {
		e.count(func(s *Stats) { s.Duplicates++ })
		return nil
	}
	w, err := e.check(e.live(w))
	if err != nil || e.o.AfterCheck < 0 {
		return err
	}
	for lost := range e.losses(w, e.o.AfterCheck) {
		if err := e.checkFirst(lost); err != nil {
			return err
		}
	}
	return nil
}

// crashAgain kills Check before and after each operation and checks the images.
// The image that loses nothing covers SIGKILL.
func (e *explorer) crashAgain(w snapshot) error {
	_, wr, err := e.play(w, clean, false)
	if err != nil {
		return err
	}
	for k := 1; k <= wr.Ops(); k++ {
		for _, plan := range []string{fmt.Sprint("stop-before-", k), fmt.Sprint("stop-after-", k)} {
			again, _, err := e.play(w, plan, false)
			if err != nil {
				return err
			}
			e.count(func(s *Stats) { s.Second++ })
			if !e.first("again", again) {
				e.count(func(s *Stats) { s.Duplicates++ })
				continue
			}
			for lost := range e.losses(again, max(e.o.AfterCheck, 1)) {
				if err := e.checkFirst(lost); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (e *explorer) count(change func(*Stats)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change(&e.stats)
}
