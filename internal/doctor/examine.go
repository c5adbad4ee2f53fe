//go:build unix

package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/moby/sys/mountinfo"

	"example.com/holdfast/internal/fsguard"
)

// A Machine provides the system interfaces and options for Examine.
type Machine struct {
	FS  fsguard.FS
	UID uint32 // the caller's

	// Resolve resolves the symlinks in a path. Mounts returns the mount table.
	Resolve func(path string) (string, error)
	Mounts  func() ([]*mountinfo.Info, error)

	// Boot identifies the current boot.
	Boot func() Boot

	// Trial creates and exercises a store in a new directory.
	Trial func(ctx context.Context, dir string) error

	After func(time.Duration) <-chan time.Time // time.After

	Floor uint64            // free bytes below which enqueues are refused
	Skip  map[string]string // maps checks to skip (see Names) to the reason

	AllowUnsafeRoot bool // as the store's option
}

// An exam holds the state of one Examine call.
type exam struct {
	Machine
	ctx           context.Context
	report        *Report
	root          fsguard.Dir
	space         fsguard.Space
	spaceErr      error       // from reading the free space
	scratch       fsguard.Dir // nil if it could not be created
	name          string      // of the scratch directory
	scratchErr    error       // from creating the scratch directory
	reliableWatch bool        // the watcher cannot miss events
}

// A test pairs a Check with its implementation.
type test struct {
	Check
	inside bool // it needs the scratch directory
	run    func(*exam) finding
}

// tests lists every check in the order of the report.
func tests() []test {
	return slices.Concat(placeTests, nameTests, contentTests, lockTests, eventTests)
}

// Names lists the checks that can be skipped, in report order. Creating the
// scratch directory cannot be skipped.
func Names() (names []string) {
	for _, t := range tests() {
		if t.Name != scratchDirectory {
			names = append(names, t.Name)
		}
	}
	return names
}

// Examine runs the checks in dir, or in its parent if dir does not exist. It
// returns an error, with the results so far, if it cannot run the checks or
// remove the scratch directory.
func (m Machine) Examine(ctx context.Context, dir string) (report Report, err error) {
	report = Report{Dir: dir, FloorBytes: m.Floor, Checks: []Check{}, Leftovers: []string{}}
	e := &exam{Machine: m, ctx: ctx, report: &report}
	if err := e.openDir(dir); err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, e.root.Close()) }()
	e.space, e.spaceErr = e.root.Space()
	report.Filesystem, report.FreeBytes = e.space.Type, e.space.Free
	report.Mount, _ = e.Mount(report.Place) // the mount check reports the error
	names, err := e.root.ReadDir()
	if err != nil {
		return report, err
	}
	for _, name := range names {
		switch {
		case isLeftover(name):
			report.Leftovers = append(report.Leftovers, name)
		case report.Exists && report.Holds == "":
			report.Holds = name
		}
	}
	err = e.makeScratch()
	if err != nil {
		return report, err
	}
	defer func() {
		if left := e.removeScratch(); left != nil {
			err = left // leftover files matter more than an interrupt
		}
	}()
	for _, t := range tests() {
		if err := ctx.Err(); err != nil {
			return report, err
		}
		t.record(e.find(t))
		report.Checks = append(report.Checks, t.Check)
	}
	if err := ctx.Err(); err != nil { // the last check may have been interrupted
		return report, err
	}
	report.Mechanisms = e.mechanisms()
	return report, nil
}

// openDir opens the directory to examine.
func (e *exam) openDir(dir string) (err error) {
	e.report.Place, e.report.Exists = dir, true
	e.root, err = e.FS.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir {
		e.report.Place, e.report.Exists = filepath.Dir(dir), false
		e.root, err = e.FS.OpenRoot(e.report.Place)
	}
	return err
}

func (e *exam) find(t test) finding {
	switch why, skip := e.Skip[t.Name]; {
	case skip && t.Name != scratchDirectory:
		return notTried(why)
	case t.inside && e.scratch == nil:
		return notTried(WithoutScratch).withSeverity(Fit) // the scratch check reports the failure
	}
	return t.run(e)
}

// mechanisms derives from the results which mechanisms a store would use.
func (e *exam) mechanisms() Mechanisms {
	var m Mechanisms
	r := e.report
	if r.works("file_lock") && r.works("directory_lock") {
		m.Lock = "flock"
	}
	if r.works("rename_over") && r.works("directory_sync") {
		m.Publish = "rename over state.json, then a sync of its directory"
	}
	m.Wake = "a look every second"
	if r.works("watch") {
		m.Wake = "events, and a look every second"
		if e.reliableWatch {
			m.Wake = "events, and a look every 30 seconds"
		}
	}
	m.Leases = "the wall clock"
	if r.works("boot_clock") {
		m.Leases = "the boot clock, suspend included"
	}
	switch {
	case r.works("hard_link"):
		m.V1 = "link"
	case r.works("rename_no_replace"):
		m.V1 = "rename that replaces nothing, where it is chosen"
	}
	return m
}

// bytesText formats a size for display.
func bytesText(n uint64) string {
	switch {
	case n >= 10<<30:
		return fmt.Sprintf("%d GiB", n>>30)
	case n >= 1<<20:
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d bytes", n)
}
