//go:build unix

package doctor

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor/steps"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/supervise"
	"example.com/holdfast/internal/clock"
	"example.com/holdfast/internal/filestore"
	holdfast "example.com/holdfast/v2"
)

// stepsPerRound is how many steps a worker makes at most before it is killed.
const stepsPerRound = 40

// A killTest repeatedly kills a worker and checks the store after each kill.
type killTest struct {
	sess   *session.Session
	rand   *rand.Rand
	state  *steps.State  // expected contents of the store
	pace   time.Duration // most recent time per step
	result killResult
}

// killResult is the JSON output of --kill-test.
type killResult struct {
	OK                   bool     `json:"ok"`
	Seed                 uint64   `json:"seed"`
	Rounds               int      `json:"rounds"`                // completed rounds
	Acknowledged         uint64   `json:"acknowledged"`          // calls that returned
	Interrupted          int      `json:"interrupted"`           // calls interrupted by the kill
	InterruptedCommitted int      `json:"interrupted_committed"` // interrupted calls that had committed
	KilledInCommit       int      `json:"killed_in_commit"`
	Failures             []string `json:"failures"`
	Dir                  string   `json:"dir"` // the store, if kept after a failure
}

// runKillTest runs the kill test in a temporary store.
func runKillTest(ctx context.Context, sess *session.Session, f doctorFlags) error {
	if err := requireDir(sess); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(sess.Dir, killPrefix)
	if err != nil {
		return explainDirError(sess, err)
	}
	k := newKillTest(sess, dir, f.seed)
	if !sess.JSON {
		paragraph(sess, "", fmt.Sprintf("Killing a worker %s and checking its store after each kill (seed %d).", display.Plural(int64(f.rounds), "time"), f.seed))
		sess.Out.Flush() // cli.Run reports write errors
	}
	err = k.run(ctx, f.rounds)
	if err == nil && len(k.result.Failures) == 0 && k.result.Acknowledged == 0 && k.result.Interrupted == 0 {
		k.fail("the workers performed no operations, so nothing was tested")
	}
	if err == nil && len(k.result.Failures) > 0 {
		return k.failed()
	}
	if left := os.RemoveAll(dir); left != nil {
		return explainDirError(sess, errors.Join(left, err))
	}
	if clierr.Interrupted(err) {
		return &clierr.StoppedError{Text: fmt.Sprintf("interrupted after %s without a failure; the test store was removed", display.Plural(int64(k.result.Rounds), "round"))}
	}
	if err != nil {
		return explainDirError(sess, err)
	}
	k.result.OK = true
	k.result.Dir = ""
	k.print()
	return nil
}

func newKillTest(sess *session.Session, dir string, seed uint64) *killTest {
	return &killTest{
		sess: sess, rand: rand.New(rand.NewPCG(seed, 1)), state: steps.New(seed), pace: time.Millisecond,
		result: killResult{Seed: seed, Dir: dir, Failures: []string{}},
	}
}

func (k *killTest) run(ctx context.Context, rounds int) error {
	o := k.sess.Options()
	o.OnDeadOwner = holdfast.Stop // so that a death inside a commit is seen
	if err := session.Use(ctx, k.sess.Engine.Create, k.result.Dir, o, func(session.FileStore) error { return nil }); err != nil {
		return err
	}
	for range rounds {
		if err := k.round(ctx); err != nil {
			return err
		}
		if len(k.result.Failures) > 0 {
			return nil // later rounds depend on this one
		}
		k.result.Rounds++
		if !k.sess.JSON && k.sess.IsTerminal(k.sess.Stderr) {
			fmt.Fprintf(k.sess.Stderr, "\r%d of %d rounds\x1b[K", k.result.Rounds, rounds)
		}
	}
	if !k.sess.JSON && k.sess.IsTerminal(k.sess.Stderr) {
		fmt.Fprint(k.sess.Stderr, "\r\x1b[K")
	}
	return nil
}

// A killJournal records the worker's progress in the parent process.
type killJournal struct {
	tried, acknowledged uint64
	output              []string  // unrecognized lines
	started, ended      time.Time // start of the first step, end of the last
	killAt              uint64    // reached is closed when this step starts
	reached             chan struct{}
}

func (j *killJournal) note(line string) {
	if n, ok := parseStep(line, "acknowledged"); ok {
		j.acknowledged = n
		j.ended = time.Now()
		return
	}
	n, ok := parseStep(line, "trying")
	if !ok {
		j.output = append(j.output, line)
		return
	}
	j.tried = n
	if j.started.IsZero() {
		j.started = time.Now()
	}
	if n == j.killAt {
		close(j.reached)
	}
}

// pace returns the mean duration of the steps after from.
func (j *killJournal) pace(from uint64) (time.Duration, bool) {
	if j.acknowledged == from {
		return 0, false
	}
	return j.ended.Sub(j.started) / time.Duration(j.acknowledged-from), true
}

// round starts a worker, kills it at a random moment and checks the store.
func (k *killTest) round(ctx context.Context) error {
	from := k.state.Steps
	j := &killJournal{
		tried: from, acknowledged: from,
		killAt: from + 1 + k.rand.Uint64N(stepsPerRound), reached: make(chan struct{}),
	}
	late := k.rand.Float64()
	args := []string{
		"doctor-worker", "--dir", k.result.Dir, "--seed", fmt.Sprint(k.result.Seed), "--from", fmt.Sprint(from), "--steps", fmt.Sprint(2 * stepsPerRound),
	}
	if k.sess.AllowUnsafeRoot {
		args = append(args, "--allow-unsafe-root")
	}
	p, err := supervise.StartChild(args, j.note)
	if err != nil {
		return err
	}
	defer p.Kill()
	select {
	case <-j.reached:
	case <-p.Done:
	case <-ctx.Done():
		return ctx.Err()
	}
	// Kill during this step or the next, going by the last round's pace.
	if err := clock.Sleep(ctx, time.Duration(late*float64(2*k.pace))); err != nil {
		return err
	}
	code, err := p.KillAndWait()
	if err != nil {
		return err
	}
	if pace, ok := j.pace(from); ok {
		k.pace = pace
	}
	if len(j.output) > 0 {
		k.fail("unexpected worker output: %s", strings.Join(j.output, "; "))
		return nil
	}
	if done := j.acknowledged - from; code >= 0 && done < 2*stepsPerRound {
		k.fail("the worker exited early with code %d after %s", code, display.Plural(int64(done), "operation"))
		return nil
	}
	return k.check(ctx, j.tried, j.acknowledged)
}

func (k *killTest) fail(format string, args ...any) {
	k.result.Failures = append(k.result.Failures, fmt.Sprintf(format, args...))
}

// check verifies that the store holds every acknowledged step, and either all
// or none of the interrupted one.
func (k *killTest) check(ctx context.Context, tried, acknowledged uint64) error {
	begun := k.state.Steps
	for k.state.Steps < acknowledged {
		k.state.Skip()
	}
	k.result.Acknowledged += acknowledged - begun
	if tried > acknowledged {
		k.result.Interrupted++
	}
	var seen steps.Snapshot
	err := session.Use(ctx, k.sess.Engine.Open, k.result.Dir, k.sess.Options(), func(s session.FileStore) error {
		r, err := s.Recover(ctx)
		if err != nil {
			return err
		}
		if r.Owner != nil {
			k.result.KilledInCommit++
		}
		seen, err = steps.Read(ctx, s)
		return err
	})
	var faults filestore.Report
	if err == nil {
		faults, err = k.sess.Engine.Verify(ctx, k.result.Dir, k.sess.Options(), filestore.VerifyOptions{})
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case isEnvironmentError(err):
		return err
	case err != nil:
		k.fail("after step %d the store cannot be read: %v", acknowledged, err)
		return nil
	}
	for _, f := range faults.Faults {
		k.fail("after step %d verify found a fault: %s: %s", acknowledged, f.File, f.Reason)
	}
	why := k.state.Differs(seen)
	if why != "" && tried > acknowledged {
		next := k.state.Clone()
		next.Skip()
		if next.Differs(seen) == "" {
			k.state = next
			why = ""
			k.result.InterruptedCommitted++
		}
	}
	if why != "" {
		k.fail("the store matches neither step %d (last acknowledged) nor step %d (last started): %s", acknowledged, tried, why)
	}
	return nil
}

// failed prints the result and returns an error that asks for a bug report.
func (k *killTest) failed() error {
	k.print()
	return clierr.With(fmt.Errorf("%w in round %d: %s; please report a bug with this output, your version and the store in %s",
		clierr.ErrKillTest, k.result.Rounds+1, k.result.Failures[0], k.result.Dir), clierr.Details{Run: "holdfast version --json"})
}

func (k *killTest) print() {
	sess, r := k.sess, k.result
	if sess.JSON {
		sess.PrintJSON(r)
		return
	}
	sess.Printf("\nrounds completed         %d\n", r.Rounds)
	sess.Printf("kills during a commit    %d\n", r.KilledInCommit)
	sess.Printf("acknowledged operations  %d\n", r.Acknowledged)
	sess.Printf("interrupted operations   %d\n", r.Interrupted)
	sess.Printf("  of which committed     %d\n", r.InterruptedCommitted)
	printList(sess, "Problems:", r.Failures)
	sess.Printf("\n")
	if !r.OK {
		paragraph(sess, "", "FAIL: the test store was kept for a bug report.")
		return
	}
	if r.KilledInCommit == 0 {
		paragraph(sess, "", "No kill happened during a commit. Run more rounds to test that case.")
	}
	paragraph(sess, "", "PASS: no acknowledged operation was lost, and no interrupted one was partly applied.")
}
