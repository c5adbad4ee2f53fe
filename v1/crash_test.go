//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

// Payloads, each with a distinct length.
const (
	genA = `"A"`
	genB = `"BB"`
	genC = `"CCC"`
	genM = `"migrated"`
	genX = `"older evidence"`
)

// crashScenario is an initial state and the calls to interrupt.
type crashScenario struct {
	name          string
	setUp         func(d *simfs.Disk) // nil: create the files of from
	from          crashState
	run           func(r *crashRun)
	routes        []Route // of the process that dies; nil: both
	same          bool    // also recover with the same route
	anyRoute      bool    // route-independent; one route suffices by default
	withBystander bool    // add an unrelated entry
	two           bool    // another process enqueues meanwhile
	twice         bool    // crash during recovery even in default runs
}

// bystander is an entry that nobody settles.
const bystander = "b"

var bystanderState = map[string]crashState{bystander: {pending: `"b waits"`, claimed: `"b is out"`}}

func inQueue(name string) string  { return path.Join(simPlace.queue, name) }
func inFailed(name string) string { return path.Join(simPlace.failed, name) }
func inRecord(name string) string {
	return path.Join(simPlace.queue, retirementsDir, namesOf(crashID).pending, name)
}

// createState creates the files of st.
func createState(d *simfs.Disk, id string, st crashState) {
	n := namesOf(id)
	for at, text := range map[string]string{inQueue(n.pending): st.pending, inQueue(n.processing): st.claimed, inFailed(n.failed()): st.failed} {
		if text != "" {
			d.WriteRaw(at, []byte(text))
		}
	}
}

// createRecord creates a claim of genA and a retirement record.
func createRecord(more func(d *simfs.Disk)) func(d *simfs.Disk) {
	return func(d *simfs.Disk) {
		createState(d, crashID, crashState{claimed: genA})
		d.MkdirAll(inRecord(""))
		more(d)
	}
}

var hardLinkOnly = []Route{HardLink}

// crashScenarios covers every transition and the recovery of every partial one.
var crashScenarios = []crashScenario{
	{name: "enqueue", routes: hardLinkOnly, run: func(r *crashRun) { r.enqueue(genA) }},
	{name: "enqueue-over", routes: hardLinkOnly, from: crashState{pending: genA}, run: func(r *crashRun) { r.enqueue(genB) }},
	{name: "enqueue-claimed", routes: hardLinkOnly, from: crashState{claimed: genA}, run: func(r *crashRun) { r.enqueue(genB) }},

	{name: "load", twice: true, same: true, from: crashState{pending: genA}, run: func(r *crashRun) { r.load().drop() }},
	// The first claim also runs the link probe.
	{name: "load-first", routes: hardLinkOnly, from: crashState{pending: genA}, run: func(r *crashRun) {
		if r.s != nil {
			r.s.link.proven = false
		}
		r.load().drop()
	}},
	{name: "load-standing", anyRoute: true, from: crashState{claimed: genA, pending: genB}, run: func(r *crashRun) { r.load().drop() }},
	// A newer entry comes between the claim and the next step.
	{name: "load-newer", twice: true, same: true, two: true, from: crashState{pending: genA}, run: func(r *crashRun) {
		b := r.beside()
		defer b.close()
		r.during(afterClaim(r.route), func() { b.enqueue(genB) })
		r.load().drop()
	}},
	// Its producer has not synced yet.
	{name: "load-newer-unsynced", same: true, two: true, from: crashState{pending: genA}, run: func(r *crashRun) {
		b := r.beside()
		defer b.close()
		r.during(afterClaim(r.route), func() { b.enqueueHalf(genB) })
		r.load().drop()
	}},
	// And a still newer one before the first is put back.
	{name: "load-newest", two: true, routes: hardLinkOnly, from: crashState{pending: genA}, run: func(r *crashRun) {
		newest(r, func(b *crashRun) { b.enqueue(genC) })
	}},
	// The newest entry is unsynced, so dropping the older one could lose both.
	{name: "load-newest-unsynced", twice: true, same: true, two: true, routes: hardLinkOnly, from: crashState{pending: genA}, run: func(r *crashRun) {
		newest(r, func(b *crashRun) { b.enqueueHalf(genC) })
	}},

	{name: "ack", from: crashState{claimed: genA}, run: func(r *crashRun) { r.ack() }},
	{name: "ack-newer", anyRoute: true, from: crashState{claimed: genA, pending: genB}, run: func(r *crashRun) { r.ack() }},
	{name: "ack-id", anyRoute: true, from: crashState{claimed: genA}, run: func(r *crashRun) {
		r.do(moveAny(moveEnd(genA)), func() (func(crashState) bool, error) {
			return claims(""), r.s.AckID(context.Background(), crashID)
		})
	}},
	{name: "ack-marked", anyRoute: true, setUp: func(d *simfs.Disk) {
		createState(d, crashID, crashState{claimed: genB})
		d.WriteRaw(inQueue("a.delivered"), []byte(genA))
	}, from: crashState{claimed: genB}, run: func(r *crashRun) { r.ack() }},

	{name: "fail", twice: true, same: true, from: crashState{claimed: genA}, run: func(r *crashRun) { r.fail() }},
	{name: "fail-newer", from: crashState{claimed: genA, pending: genB}, run: func(r *crashRun) { r.fail() }},
	{name: "fail-id", from: crashState{pending: genA}, run: func(r *crashRun) { r.failID() }},
	{name: "fail-collision", from: crashState{claimed: genA, failed: genX}, run: func(r *crashRun) {
		c := r.load()
		if c == nil {
			return
		}
		defer c.drop()
		r.do(moveNothing, func() (func(crashState) bool, error) {
			err := r.s.Fail(context.Background(), c)
			if errors.Is(err, ErrAlreadyExists) {
				err = nil
			} else if err == nil {
				err = errors.New("overwrote another failed entry")
			}
			return nil, err
		})
	}},
	{name: "fail-interrupted", twice: true, setUp: func(d *simfs.Disk) {
		createState(d, crashID, crashState{claimed: genA})
		d.HardLink(inQueue("a.processing"), inFailed("a.json"))
	}, from: crashState{failed: genA}, run: func(r *crashRun) {
		r.do(moveNothing, func() (func(crashState) bool, error) { return nil, r.s.FailID(context.Background(), crashID) })
	}},

	{name: "migrate", from: crashState{pending: genA}, run: func(r *crashRun) { r.migrate(genM).drop() }},
	{name: "delivered", anyRoute: true, withBystander: true, setUp: func(d *simfs.Disk) {
		createState(d, crashID, crashState{pending: genB})
		d.WriteRaw(inQueue("a.delivered"), []byte(genA))
		d.WriteRaw(inQueue("old.1.tmp"), nil)
	}, from: crashState{pending: genB}, run: func(r *crashRun) { r.batch().drop() }},

	{name: "two-names", twice: true, setUp: func(d *simfs.Disk) {
		createState(d, crashID, crashState{claimed: genA})
		d.HardLink(inQueue("a.processing"), inQueue("a.json"))
	}, from: crashState{claimed: genA}, run: func(r *crashRun) { r.load().drop() }},
	{name: "record-empty", anyRoute: true, setUp: createRecord(func(*simfs.Disk) {}), from: crashState{claimed: genA},
		run: func(r *crashRun) { r.load().drop() }},
	{name: "record-claim", anyRoute: true, setUp: createRecord(func(d *simfs.Disk) {
		d.HardLink(inQueue("a.processing"), inRecord(retiredEntry))
	}), from: crashState{claimed: genA}, run: func(r *crashRun) { r.load().drop() }},
	{name: "record-newer", twice: true, setUp: createRecord(func(d *simfs.Disk) {
		d.WriteRaw(inRecord(retiredEntry), []byte(genB))
	}), from: crashState{claimed: genA, pending: genB}, run: func(r *crashRun) { r.ack() }},
	{name: "record-restored", twice: true, setUp: createRecord(func(d *simfs.Disk) {
		d.WriteRaw(inRecord(retiredEntry), []byte(genB))
		d.HardLink(inRecord(retiredEntry), inQueue("a.json"))
	}), from: crashState{claimed: genA, pending: genB}, run: func(r *crashRun) { r.ack() }},
	{name: "record-superseded", anyRoute: true, twice: true, setUp: createRecord(func(d *simfs.Disk) {
		d.WriteRaw(inRecord(retiredEntry), []byte(genB))
		d.WriteRaw(inQueue("a.json"), []byte(genC))
	}), from: crashState{claimed: genA, pending: genC}, run: func(r *crashRun) { r.fail() }},
}

// afterClaim is the first step of a load after the call that claims.
func afterClaim(r Route) func(op fsguard.Op, name string) bool {
	if r == HardLink {
		return func(op fsguard.Op, _ string) bool { return op == fsguard.OpMove }
	}
	claimed := false
	return func(op fsguard.Op, _ string) bool {
		if op == fsguard.OpMoveNew {
			claimed = true
			return false
		}
		return claimed
	}
}

// newest loads while genB comes after the claim, and another before genB is put back.
func newest(r *crashRun, another func(b *crashRun)) {
	b := r.beside()
	defer b.close()
	first := false
	r.during(func(op fsguard.Op, name string) bool {
		if op == fsguard.OpMove && !first {
			first = true
			b.enqueue(genB)
		}
		return first && op == fsguard.OpLstat && name == "a.json"
	}, func() { another(b) })
	r.load().drop()
}

// enqueueHalf is a producer that has renamed and not yet synced.
func (r *crashRun) enqueueHalf(payload string) {
	r.begin(r.key(), movePut(payload))
	if r.s == nil {
		return
	}
	temp, err := writeTemp(r.s.queue.dir, "half", []byte(payload))
	if err == nil {
		_ = r.s.queue.dir.Rename(temp.Name(), namesOf(crashID).pending)
		_ = temp.Close()
	}
}

func (r *crashRun) failID() bool {
	key := r.key()
	r.begin(key, moveLoad) // it claims first
	return r.do(moveFail(genA), func() (func(crashState) bool, error) { return nil, r.s.FailID(context.Background(), crashID) })
}

// drop closes a claim, if there is one.
func (c *Claim) drop() {
	if c != nil {
		_ = c.Close()
	}
}

// eachRoute runs f for every scenario, crash route and recovery route.
func eachRoute(t *testing.T, f func(t *testing.T, c crashScenario, route, next Route)) {
	race := raceDetector()
	for _, c := range crashScenarios {
		if race && !c.twice {
			continue // covered without -race
		}
		routes := c.routes
		if routes == nil {
			routes = bothRoutes
		}
		if c.anyRoute && !exhaustive() || race && !c.two {
			routes = hardLinkOnly
		}
		for _, route := range routes {
			for _, next := range bothRoutes {
				if next != route || c.same {
					t.Run(fmt.Sprintf("%s/%v-then-%v", c.name, route, next), func(t *testing.T) {
						if c.name != "load-newer" {
							testrun.Sample(t, 6)
						}
						t.Parallel()
						f(t, c, route, next)
					})
				}
			}
		}
	}
}

var bothRoutes = []Route{HardLink, RenameNoReplace}

func (c crashScenario) scenario(route, next Route, brief bool) explore.Scenario {
	var others map[string]crashState
	if c.withBystander {
		others = bystanderState
	}
	return explore.Scenario{
		Name: fmt.Sprintf("%s-%v-then-%v", c.name, route, next),
		Setup: func(_ testing.TB, d *simfs.Disk) {
			createDirs(d)
			for id, st := range others {
				createState(d, id, st)
			}
			if c.setUp == nil {
				createState(d, crashID, c.from)
			} else {
				c.setUp(d)
			}
		},
		Run: func(fsys fsguard.FS, j *explore.Journal) {
			r := startRun(simPlace, fsys, route, j, crashTime)
			defer r.close()
			c.run(r)
		},
		Check: func(_ testing.TB, fsys fsguard.FS, j *explore.Journal) error {
			return crashCheck{place: simPlace, from: c.from, route: next, since: crashTime, others: others, brief: brief}.check(fsys, j)
		},
	}
}

// sized scales an exploration to the kind of test run.
func sized(o explore.Options) explore.Options {
	switch {
	case raceDetector() || testing.Short():
		o.MaxImages, o.AfterCheck, o.SecondCrash = min(o.MaxImages, 4), -1, min(o.SecondCrash, 1)
	case exhaustive():
		o.MaxImages, o.AfterCheck, o.SecondCrash = 8*o.MaxImages, 4*o.AfterCheck, 4*o.SecondCrash
	}
	if !exhaustive() && o.Every == 0 {
		o.Every = 7 // a prime, so that the sample includes each kind of fault
	}
	return o
}

// Every transition and recovery is interrupted at each operation by SIGKILL and
// power loss, then recovered with the same or the other route.
func TestCrash(t *testing.T) {
	eachRoute(t, func(t *testing.T, c crashScenario, route, next Route) {
		// With the same route, check recovery only.
		o := explore.Options{MaxImages: 10, AfterCheck: -1}
		if c.twice && next != route && !raceDetector() {
			o.Every = 1
		}
		if c.twice || exhaustive() {
			o.AfterCheck = 1
		}
		explore.Explore(t, c.scenario(route, next, next == route), sized(o))
	})
}

// A second crash, at each operation of the recovery from the first.
func TestCrashTwice(t *testing.T) {
	testrun.NeedFull(t, "explores many crash points")
	eachRoute(t, func(t *testing.T, c crashScenario, route, next Route) {
		if !c.twice && !exhaustive() {
			return // another scenario covers this recovery
		}
		if raceDetector() && !c.two {
			return
		}
		explore.Explore(t, c.scenario(route, next, true), sized(explore.Options{MaxImages: 1, AfterCheck: -1, SecondCrash: 1}))
	})
}

// OpenOrCreate is durable once it returns, and can be retried after a crash.
func TestCrashOpenOrCreate(t *testing.T) {
	create := func(fsys fsguard.FS) (*Store, error) {
		return OpenOrCreate(simPlace.queue, simPlace.options(fsys, HardLink, crashTime))
	}
	for _, sc := range []explore.Scenario{
		{Name: "open-or-create", Setup: func(testing.TB, *simfs.Disk) {}},
		{Name: "open-or-create-cut", Setup: func(t testing.TB, d *simfs.Disk) {
			if _, err := create(faultfs.Wrap(d.Process(), faultfs.StopAfter(2))); err == nil {
				t.Fatal("the call was not interrupted")
			}
		}},
	} {
		sc.Run = func(fsys fsguard.FS, j *explore.Journal) {
			j.Begin("create", nil)
			s, err := create(fsys)
			if err != nil {
				j.Fail("create", err)
				return
			}
			j.Ack("create", nil)
			_ = s.Close()
		}
		sc.Check = func(_ testing.TB, fsys fsguard.FS, j *explore.Journal) error {
			s, err := Open(simPlace.queue, simPlace.options(fsys, HardLink, crashTime))
			if _, acked := j.Last("create", explore.Acked); acked && err != nil {
				return fmt.Errorf("created directories: %w", err)
			}
			if err != nil && !errors.Is(err, ErrNoDirectory) {
				return err
			}
			if err == nil {
				if err := s.Close(); err != nil {
					return err
				}
			}
			if s, err = create(fsys); err != nil {
				return fmt.Errorf("again: %w", err)
			}
			j.Ack("create", nil)
			defer s.Close()
			for _, d := range []fsguard.Dir{s.queue.dir, s.fail.dir} {
				if info, err := d.Info(); err != nil || info.Mode.Perm() != 0o700 || info.Mode&fs.ModeDir == 0 {
					return fmt.Errorf("%s: %+v %w", d.Name(), info, err)
				}
			}
			return nil
		}
		t.Run(sc.Name, func(t *testing.T) {
			t.Parallel()
			explore.Explore(t, sc, sized(explore.Options{MaxImages: 32, AfterCheck: 4, SecondCrash: 3}))
		})
		t.Run(sc.Name+"/faults", func(t *testing.T) {
			t.Parallel()
			explore.ExploreErrors(t, sc, explore.Options{MaxImages: 4, AfterCheck: -1, Errnos: []syscall.Errno{syscall.EIO, syscall.ENOSPC}})
		})
	}
}
