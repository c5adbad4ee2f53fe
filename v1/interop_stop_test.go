//go:build unix

package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

var interopDie = flag.String("interop.die", "quarantine of a claim", "the scenario in which TestInteropJavaScriptDies kills JavaScript")

// interopFixture is a call to interrupt and its allowed outcomes, written as
// delivered generations, "|" and the failed generation. Later crash points must
// never produce an earlier outcome.
type interopFixture struct {
	name   string
	step   string // a name of interopSteps
	before func(t *testing.T, s *Store, d interopDirs)
	newer  bool
	stages []string

	// again lists the outcomes if Fail is retried first. Empty skips that case.
	again []string
}

func interopPending(gens ...string) func(*testing.T, *Store, interopDirs) {
	return func(t *testing.T, s *Store, _ interopDirs) {
		for _, gen := range gens {
			_, err := s.Enqueue(context.Background(), interopID, interopGen(gen))
			mustDo(t, err)
		}
	}
}

// interopClaimed claims G1, and enqueues the others after it.
func interopClaimed(newer ...string) func(*testing.T, *Store, interopDirs) {
	return func(t *testing.T, s *Store, d interopDirs) {
		interopPending("G1")(t, s, d)
		c, err := s.Load(context.Background(), interopID, nil)
		mustDo(t, err)
		mustDo(t, c.Close())
		interopPending(newer...)(t, s, d)
	}
}

var interopFixtures = []interopFixture{
	{name: "enqueue", step: "enqueue", before: interopPending(), stages: []string{"|", "G1 |"}},
	{name: "enqueue over a pending one", step: "enqueue", before: interopPending("G0"), stages: []string{"G0 |", "G1 |"}},
	{name: "enqueue behind a claim", step: "enqueue", before: func(t *testing.T, s *Store, d interopDirs) {
		interopPending("G0")(t, s, d)
		c, err := s.Load(context.Background(), interopID, nil)
		mustDo(t, err)
		mustDo(t, c.Close())
	}, stages: []string{"G0 |", "G0 G1 |"}},
	{name: "claim", step: "load", before: interopPending("G1"), stages: []string{"G1 |"}},
	{name: "claim with a concurrent enqueue", step: "load", before: interopPending("G1"), newer: true, stages: []string{"G1 |", "G1 G2 |"}},
	{name: "claim in a batch with a delivered marker", step: "pending", before: func(t *testing.T, s *Store, d interopDirs) {
		interopPending("G1")(t, s, d)
		mustDo(t, os.WriteFile(filepath.Join(d.Queue, interopID+deliveredSuffix), interopGen("G0"), 0o600))
	}, stages: []string{"G1 |"}},
	{name: "ack", step: "ack", before: interopClaimed(), stages: []string{"G1 |", "|"}},
	{name: "ack before a newer one", step: "ack", before: interopClaimed("G2"), stages: []string{"G1 G2 |", "G2 |"}},
	{name: "quarantine of a claim", step: "fail", before: interopClaimed(), stages: []string{"G1 |", "| G1"}, again: []string{"| G1"}},
	{name: "quarantine of a claim before a newer one", step: "fail", before: interopClaimed("G2"),
		stages: []string{"G1 G2 |", "G2 | G1"}, again: []string{"G2 | G1"}},
	{name: "quarantine of a pending one", step: "fail", before: interopPending("G1"), stages: []string{"G1 |", "| G1"}, again: []string{"| G1"}},
	{name: "quarantine that collides", step: "fail", before: func(t *testing.T, s *Store, d interopDirs) {
		interopPending("G1")(t, s, d)
		mustDo(t, os.WriteFile(filepath.Join(d.Failed, interopID+pendingSuffix), interopGen("G0"), 0o600))
	}, stages: []string{"G1 | G0"}, again: []string{"G1 | G0"}},
	{name: "migration", step: "migrate", before: interopPending("G1"), stages: []string{"G1 |", "M1 |"}},
}

// interopLeft collects the outcomes of a fixture's crash points.
type interopLeft struct {
	t        *testing.T
	fx       interopFixture
	js       *interopPeer // the recovering peer
	stage    map[string]int
	stale    int    // locks that were left
	listing  string // of the last death
	listings int
	twoNames int // interrupted Fail calls that left both names
}

// recoverFrom recovers a copy of d with JavaScript and with each route.
func (l *interopLeft) recoverFrom(d interopDirs, how string, routes ...Route) {
	listing := d.listing(l.t)
	if listing == l.listing {
		return // same files as at the previous crash point
	}
	l.listing = listing
	l.listings++
	type continuation struct {
		side  interopSide
		d     interopDirs
		again bool
	}
	var all []continuation
	for _, again := range []bool{false, true} {
		if again && l.fx.again == nil {
			break
		}
		for _, r := range routes {
			c := d.clone(l.t)
			all = append(all, continuation{newInteropGoSide(l.t, c, r), c, again})
		}
		c := d.clone(l.t)
		all = append(all, continuation{newInteropJSSide(l.t, l.js, c), c, again})
	}
	if d.lock(l.t) != "" {
		l.stale++
	}
	for _, c := range all {
		found := l.from(c.side, c.d, c.again)
		stages := l.fx.stages
		if c.again {
			stages = l.fx.again
		}
		key := c.side.name()
		if c.again {
			key += ", the same call first"
		}
		at := slices.Index(stages, found)
		switch {
		case at < 0:
			l.t.Errorf("%s: %s found %q, want one of %q", how, key, found, stages)
		case at < l.stage[key] && !strings.Contains(how, "in the middle"):
			l.t.Errorf("%s: %s found %q, but an earlier kill left %q", how, key, found, stages[l.stage[key]])
		default:
			l.stage[key] = at
		}
		if js, ok := c.side.(interopJSSide); ok {
			l.twoNames += *js.hardlinked
		}
	}
}

// from drains d with side and returns the outcome.
func (l *interopLeft) from(side interopSide, d interopDirs, again bool) string {
	t := l.t
	if lock := d.lock(t); lock != "" {
		// Remove the stale lock as an operator would.
		var record struct{ OwnerToken string }
		text, err := os.ReadFile(lock)
		mustDo(t, err)
		_ = json.NewDecoder(strings.NewReader(string(text))).Decode(&record) // it may be cut
		if owner := side.staleOwner(t, d); owner != record.OwnerToken {
			t.Errorf("%s: the stale lock's owner is %q, want %q", side.name(), owner, record.OwnerToken)
		}
		now, err := os.ReadFile(lock)
		if err != nil || string(now) != string(text) {
			t.Errorf("%s: changed a stale lock: %v", side.name(), err)
		}
		mustDo(t, os.Remove(lock))
	}
	if again {
		if code := side.fail(t); code != "" && code != string(ErrAlreadyExists) {
			t.Errorf("%s: the same quarantine again: %s", side.name(), code)
		}
	}
	var found []string
	for range 4 {
		gen, code := side.load(t)
		if code != "" {
			t.Errorf("%s: load: %s", side.name(), code)
		}
		if gen == "" {
			break
		}
		found = append(found, gen)
		if code := side.ack(t); code != "" {
			t.Errorf("%s: ack: %s", side.name(), code)
		}
	}
	found = append(found, "|")
	failedData, err := os.ReadFile(filepath.Join(d.Failed, interopID+pendingSuffix))
	if err == nil {
		found = append(found, genOf(t, failedData))
	} else if !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
	side.sweep(t)
	left := slices.DeleteFunc(d.names(t), func(name string) bool { return name == retirementsDir })
	if len(left) > 0 {
		t.Errorf("%s: left behind: %q", side.name(), left)
	}
	return strings.Join(found, " ")
}

// end checks that the run came through every stage.
func (l *interopLeft) end(operations int) {
	l.t.Helper()
	if operations < 4 {
		l.t.Errorf("only %d operations were counted", operations)
	}
	if l.stage["javascript"] != len(l.fx.stages)-1 {
		l.t.Errorf("the last stage was not seen: %v of %q", l.stage, l.fx.stages)
	}
	l.t.Logf("%d operations, %d different leftovers, %d of them with a lock, %d between two names", operations, l.listings, l.stale, l.twoNames)
}

// interopPeers are two peers that the scenes of a test share.
func interopPeers(t *testing.T) chan *interopPeer {
	peers := make(chan *interopPeer, 2)
	peers <- newInteropPeer(t)
	peers <- newInteropPeer(t)
	return peers
}

func newInteropLeft(t *testing.T, fx interopFixture, peers chan *interopPeer) *interopLeft {
	js := <-peers
	t.Cleanup(func() { peers <- js })
	return &interopLeft{t: t, fx: fx, js: js, stage: map[string]int{}}
}

// prepared creates the fixture's directories.
func (f interopFixture) prepared(t *testing.T) interopDirs {
	t.Helper()
	d := newInteropDirs(t)
	s, err := Open(d.Queue, &Options{FailedDir: d.Failed})
	mustDo(t, err)
	f.before(t, s, d)
	mustDo(t, s.Close())
	return d
}

// interopStop is a snapshot taken before a JavaScript operation.
type interopStop struct {
	d    interopDirs
	what string
}

// Both Go routes must recover like JavaScript from a snapshot before each of
// its operations, including half-written files.
func TestInteropJavaScriptStops(t *testing.T) {
	t.Parallel()
	peers := interopPeers(t)
	for _, fx := range interopFixtures {
		t.Run(fx.name, func(t *testing.T) {
			t.Parallel()
			l := newInteropLeft(t, fx, peers)
			l.js.must(t, "shift", interopArgs{"wall": 0}, nil)
			stops := fx.stopInJavaScript(t, l.js)
			for i, stop := range stops {
				l.recoverFrom(stop.d, "stopped before "+stop.what, HardLink, RenameNoReplace)
				if i > 0 && strings.HasPrefix(stops[i-1].what, "writeFile ") {
					half := stop.d.clone(t)
					file := filepath.Join(half.Queue, strings.TrimPrefix(stops[i-1].what, "writeFile "))
					info, err := os.Stat(file)
					mustDo(t, err)
					mustDo(t, os.Truncate(file, info.Size()/2))
					l.recoverFrom(half, "stopped in the middle of "+stops[i-1].what, HardLink, RenameNoReplace)
				}
			}
			l.end(len(stops) - 1)
		})
	}
}

// stopInJavaScript runs the call, taking snapshots around each operation.
func (f interopFixture) stopInJavaScript(t *testing.T, p *interopPeer) (stops []interopStop) {
	t.Helper()
	d := f.prepared(t)
	s, err := Open(d.Queue, nil)
	mustDo(t, err)
	defer s.Close()
	arrived := false
	p.whilePaused(func(what string) {
		what = strings.Trim(what, `"`)
		if f.newer && !arrived && interopRetires.MatchString(what) {
			arrived = true
			if _, err := s.Enqueue(context.Background(), interopID, interopGen("G2")); err != nil {
				t.Error(err)
			}
		}
		stops = append(stops, interopStop{d.clone(t), what})
	})
	p.must(t, "arm", interopArgs{"how": "pause", "match": ".", "nth": 0}, nil)
	method, args := f.call(d)
	a := p.call(t, method, args)
	p.must(t, "arm", nil, nil)
	if !a.OK && a.Code != string(ErrAlreadyExists) {
		t.Fatalf("%s: %v", f.name, a)
	}
	return append(stops, interopStop{d, "nothing"})
}

var interopRetires = regexp.MustCompile(`^rename .*\.json entry$`)

// call returns the fixture's JavaScript call.
func (f interopFixture) call(d interopDirs) (method string, args interopArgs) {
	args = interopArgs{"queue": d.Queue, "failed": d.Failed, "id": interopID}
	switch f.step {
	case "enqueue":
		args["entry"] = json.RawMessage(interopGen("G1"))
	case "migrate":
		args["migrate"] = json.RawMessage(interopGen("M1"))
		return "load", args
	}
	return f.step, args
}

// A real SIGKILL leaves the same files as the snapshots above.
func TestInteropJavaScriptDies(t *testing.T) {
	t.Parallel()
	peers := interopPeers(t)
	at := slices.IndexFunc(interopFixtures, func(f interopFixture) bool { return f.name == *interopDie && !f.newer })
	if at < 0 {
		t.Fatalf("no JavaScript-only scenario is named %q", *interopDie)
	}
	fx := interopFixtures[at]
	l := newInteropLeft(t, fx, peers)
	l.js.must(t, "shift", interopArgs{"wall": 0}, nil)
	stops := fx.stopInJavaScript(t, l.js)
	next := newInteropPeer(t)
	for i, stop := range stops[:len(stops)-1] {
		p := next
		next = newInteropPeer(t) // it starts while this one dies
		d := fx.prepared(t)
		p.must(t, "arm", interopArgs{"how": "kill", "at": i + 1}, nil)
		method, args := fx.call(d)
		if a := p.call(t, method, args); !a.died {
			t.Fatalf("operation %d: %v", i+1, a)
		}
		if got, want := d.listing(t), stop.d.listing(t); got != want {
			t.Errorf("killed before %s:\n%s\nstopped before it:\n%s", stop.what, got, want)
		}
		l.recoverFrom(d, "killed before "+stop.what, HardLink, RenameNoReplace)
	}
	l.recoverFrom(stops[len(stops)-1].d, "undisturbed", HardLink, RenameNoReplace)
	l.end(len(stops) - 1)
}

// JavaScript recovers after Go is killed at each operation, on both routes.
func TestInteropGoDies(t *testing.T) {
	t.Parallel()
	peers := interopPeers(t)
	for _, r := range []Route{HardLink, RenameNoReplace} {
		for i, fx := range interopFixtures {
			if !exhaustive() && r != bothRoutes[i%2] {
				continue
			}
			t.Run(r.String()+"/"+fx.name, func(t *testing.T) {
				t.Parallel()
				l := newInteropLeft(t, fx, peers)
				for at := 1; ; at++ {
					d := fx.prepared(t)
					out, err := interopStart(t, "interop die", interopDeath{d, r, fx.step, at, fx.newer}).Rest()
					if err == nil {
						if len(out) != 1 {
							t.Errorf("the child printed %q", out)
						}
						l.recoverFrom(d, "undisturbed")
						l.end(at - 1)
						break
					}
					if killedBy(err) != syscall.SIGKILL {
						t.Fatalf("operation %d: %v", at, err)
					}
					l.recoverFrom(d, fmt.Sprint("killed before operation ", at))
				}
			})
		}
	}
}
