//go:build unix

package explore

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// is returns closures with the same code pointer. Inlining would make them differ.
//
//go:noinline
func is(value string) func(string) bool { return func(other string) bool { return other == value } }

// Fingerprints match exactly when journals and disks do, including unsynced
// changes.
func TestDedupKeys(t *testing.T) {
	make := func(change func(t *testing.T, d *simfs.Disk, p *simfs.Process, j *Journal)) fingerprint {
		d, j := simfs.NewDisk(), &Journal{}
		d.MkdirAll("/store/objects")
		d.WriteRaw("/store/state", []byte("one"))
		p := d.Process()
		change(t, d, p, j)
		p.Kill()
		return snapshot{disk: d, journal: j}.fingerprint("image")
	}
	nothing := func(*testing.T, *simfs.Disk, *simfs.Process, *Journal) {}
	in := func(f func(t *testing.T, root fsguard.Dir)) func(*testing.T, *simfs.Disk, *simfs.Process, *Journal) {
		return func(t *testing.T, _ *simfs.Disk, p *simfs.Process, _ *Journal) { f(t, must(p.OpenRoot("/store"))(t)) }
	}
	plain := make(nothing)
	for name, same := range map[string]func(*testing.T, *simfs.Disk, *simfs.Process, *Journal){
		"nothing": nothing,
		"another inode and ctime": func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) {
			d.Replace("/store/state", []byte("one"))
		},
		"after a read": in(func(t *testing.T, root fsguard.Dir) { must(root.Open("state"))(t) }),
	} {
		if make(same) != plain {
			t.Errorf("%s: the keys differ", name)
		}
	}
	holding := func(value string) func(*testing.T, *simfs.Disk, *simfs.Process, *Journal) {
		return func(_ *testing.T, _ *simfs.Disk, _ *simfs.Process, j *Journal) { j.Ack("told", is(value)) }
	}
	seen := map[fingerprint]string{plain: "nothing"}
	for name, other := range map[string]func(*testing.T, *simfs.Disk, *simfs.Process, *Journal){
		"a closure":                  holding("one"),
		"a closure's captured value": holding("two"),
		"content": func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) {
			d.WriteRaw("/store/state", []byte("two"))
		},
		"zeros at the end": func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) {
			d.WriteRaw("/store/state", []byte("one\x00"))
		},
		"a name":       func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) { d.WriteRaw("/store/other", nil) },
		"another name": func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) { d.WriteRaw("/store/others", nil) },
		"a mode":       func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) { d.Chmod("/store/state", 0o644) },
		"an owner":     func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) { d.Chown("/store/state", 4711) },
		"a link": func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) {
			d.HardLink("/store/state", "/store/link")
		},
		"the journal":            func(_ *testing.T, _ *simfs.Disk, _ *simfs.Process, j *Journal) { j.Begin("a", nil) },
		"the journal's key":      func(_ *testing.T, _ *simfs.Disk, _ *simfs.Process, j *Journal) { j.Begin("b", nil) },
		"the acknowledged value": func(_ *testing.T, _ *simfs.Disk, _ *simfs.Process, j *Journal) { j.Ack("a", nil) },
		"the disk's settings":    func(_ *testing.T, d *simfs.Disk, _ *simfs.Process, _ *Journal) { d.SetReadOnly(true) },
		"a name that is not durable": in(func(t *testing.T, root fsguard.Dir) {
			must(root.Create("other"))(t)
		}),
		"content that is not durable": in(func(t *testing.T, root fsguard.Dir) {
			must(must(root.OpenWrite("state"))(t).WriteAt([]byte("two"), 0))(t)
		}),
		"the same content, rewritten": in(func(t *testing.T, root fsguard.Dir) {
			must(must(root.OpenWrite("state"))(t).WriteAt([]byte("one"), 0))(t)
		}),
		"a name whose sync failed": in(func(t *testing.T, root fsguard.Dir) {
			must(root.Create("other"))(t)
			simfs.FailSync(root)
		}),
	} {
		key := make(other)
		if before, twice := seen[key]; twice {
			t.Errorf("%s has the same key as %s", name, before)
		}
		seen[key] = name
	}
}

// keyedValue supplies its own deduplication key.
type keyedValue struct{ text string }

func (keyedValue) DedupKey() string { return "fixed key" }

func TestKeyer(t *testing.T) {
	of := func(v any) fingerprint {
		j := &Journal{}
		j.Ack("a", v)
		return snapshot{disk: simfs.NewDisk(), journal: j}.fingerprint("image")
	}
	if of(keyedValue{"one"}) != of(keyedValue{"two"}) || of("one") == of("two") || of(errors.New("x")) == of(errors.New("y")) {
		t.Error("DedupKey does not determine the key")
	}
	one := 1
	type holder struct {
		Text string
		in   any
	}
	for name, v := range map[string]any{
		"a function":              func() {},
		"one in a struct":         holder{in: func() {}},
		"one behind a pointer":    &holder{in: func() {}},
		"one in a list":           []any{"x", func() {}},
		"one in a map":            map[string]func(){"x": func() {}},
		"a pointer in a struct":   holder{in: &holder{}},
		"a pointer to a number":   &one,
		"an error that is hidden": holder{in: errors.New("x")}, // fmt prints its address
	} {
		if first, again := of(v), of(v); first == again {
			t.Errorf("%s shares its key with another value", name)
		}
	}
	for name, v := range map[string]any{
		"none":              nil,
		"no function":       (func())(nil),
		"a struct":          holder{Text: "x", in: 1},
		"a pointer to one":  &holder{Text: "x"},
		"bytes":             []byte("x"),
		"an error":          fmt.Errorf("y: %w", errors.New("x")),
		"a list of structs": []holder{{Text: "x"}},
		"a map":             map[string]int{"x": 1},
	} {
		if first, again := of(v), of(v); first != again {
			t.Errorf("%s has an unstable key", name)
		}
	}
}

// Deduplication must not change which failure is reported.
func TestDuplicatesAreCheckedOnce(t *testing.T) {
	stats := Explore(t, registerScenario(""), Options{})
	if stats.Duplicates < stats.Images/4 || stats.Checks+stats.Duplicates < stats.Images+stats.Points {
		t.Errorf("%v: want many duplicates, and every outcome checked or counted as one", stats)
	}
	for _, fault := range []inject.FSFault{inject.EarlyRename, inject.DropDirSync} {
		first := failureReport(t, func(t testing.TB) { Explore(t, registerScenario(fault), Options{}) })
		for range 5 {
			if again := failureReport(t, func(t testing.TB) { Explore(t, registerScenario(fault), Options{}) }); again != first {
				t.Fatalf("%s: two explorations differ:\n%s\n%s", fault, first, again)
			}
		}
	}
}

// After an uncertain commit, the process continues or dies at each later operation.
func TestExploreUncertain(t *testing.T) {
	commit := func(path string) bool { return path == "state" }
	o := Options{MaxImages: 8, Errnos: []syscall.Errno{syscall.EIO}, Nondeterministic: true}
	stats := ExploreUncertain(t, registerScenario(""), o, commit)
	if stats.Points < 1+2*2+2 { // the failures, and deaths after them
		t.Errorf("too little was explored: %v", stats)
	}
	none := ExploreUncertain(t, registerScenario(""), o, func(string) bool { return false })
	if none.Points != 1 {
		t.Errorf("%d points without a commit", none.Points)
	}
	plan, err := parsePlan("fail-after-12-EIO-die-15")
	if err != nil || plan.Mode != faultfs.FailingAfter || plan.N != 12 || plan.Die != 15 || plan.Err != error(syscall.EIO) {
		t.Errorf("the plan reads back as %+v, %v", plan, err)
	}
	if _, err := parsePlan("fail-after-12-EIO-die-x"); err == nil {
		t.Error("an invalid plan was accepted")
	}
	found := failureReport(t, func(t testing.TB) {
		ExploreUncertain(t, readerScenario(recoveryOnlySyncs), o, commit)
	})
	if !strings.Contains(found, "fail-at-") {
		t.Errorf("found %s", found)
	}
}

// The printed replay command reproduces exactly the same failure.
func TestReplayCommand(t *testing.T) {
	if os.Getenv("CRASHTEST_REPLAY") != "" { // this is the replay, which must fail
		Explore(t, registerScenario(inject.DropFileSync), Options{})
		return
	}
	first := failureReport(t, func(t testing.TB) { Explore(t, registerScenario(inject.DropFileSync), Options{}) })
	command := regexp.MustCompile(`cd .* && CRASHTEST_REPLAY=.* go test -run .* \.\n`).FindString(first)
	if command == "" {
		t.Fatalf("no command in\n%s", first)
	}
	command = strings.TrimSuffix(strings.Replace(command, "go test -run", os.Args[0]+" -test.run", 1), " .\n")
	out, err := exec.Command("sh", "-c", command).CombinedOutput()
	summary, _, _ := strings.Cut(first, "\n")
	var exit *exec.ExitError
	if !errors.As(err, &exit) || !strings.Contains(string(out), summary) || strings.Count(string(out), "scenario register:") != 1 {
		t.Errorf("%s\nended with %v and printed\n%s\nwant\n%s", command, err, out, summary)
	}
}
