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

// A machine provides the system interfaces and options for Examine.
type machine struct {
	FS  fsguard.FS
	UID uint32 // the caller's

	// Resolve resolves the symlinks in a path. Mounts returns the mount table.
	Resolve func(path string) (string, error)
	Mounts  func() ([]*mountinfo.Info, error)

	// Boot identifies the current boot.
	Boot func() bootInfo

	// TestStore creates and exercises a store in a new directory.
	TestStore func(ctx context.Context, dir string) error

	After func(time.Duration) <-chan time.Time // time.After

	MinFree uint64            // free bytes below which enqueues are refused
	Skip    map[string]string // maps checks to skip (see checkNames) to the reason

	AllowUnsafeRoot bool // as the store's option
}

// A checker holds the state of one Examine call.
type checker struct {
	machine
	ctx           context.Context
	report        *examReport
	root          fsguard.Dir
	space         fsguard.Space
	spaceErr      error       // from reading the free space
	scratch       fsguard.Dir // nil if it could not be created
	name          string      // of the scratch directory
	scratchErr    error       // from creating the scratch directory
	reliableWatch bool        // the watcher cannot miss events
}

// A test pairs a checkResult with its implementation.
type test struct {
	checkResult
	needsScratch bool // it needs the scratch directory
	run          func(*checker) finding
}

// tests lists every check in the order of the report.
func tests() []test {
	return slices.Concat(filesystemTests, nameTests, contentTests, lockTests, eventTests)
}

// checkNames lists the checks that can be skipped, in report order. Creating the
// scratch directory cannot be skipped.
func checkNames() (names []string) {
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
func (m machine) Examine(ctx context.Context, dir string) (report examReport, err error) {
	report = examReport{Dir: dir, MinFreeBytes: m.MinFree, Checks: []checkResult{}, Leftovers: []string{}}
	e := &checker{machine: m, ctx: ctx, report: &report}
	if err := e.openDir(dir); err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, e.root.Close()) }()
	e.space, e.spaceErr = e.root.Space()
	report.Filesystem = e.space.Type
	report.FreeBytes = e.space.Free
	report.Mount, _ = e.Mount(report.CheckedDir) // the mount check reports the error
	names, err := e.root.ReadDir()
	if err != nil {
		return report, err
	}
	for _, name := range names {
		switch {
		case isLeftover(name):
			report.Leftovers = append(report.Leftovers, name)
		case report.Exists && report.FirstEntry == "":
			report.FirstEntry = name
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
		report.Checks = append(report.Checks, t.checkResult)
	}
	if err := ctx.Err(); err != nil { // the last check may have been interrupted
		return report, err
	}
	report.Mechanisms = e.mechanisms()
	return report, nil
}

// openDir opens the directory to examine.
func (e *checker) openDir(dir string) (err error) {
	e.report.CheckedDir = dir
	e.report.Exists = true
	e.root, err = e.FS.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir {
		e.report.CheckedDir = filepath.Dir(dir)
		e.report.Exists = false
		e.root, err = e.FS.OpenRoot(e.report.CheckedDir)
	}
	return err
}

func (e *checker) find(t test) finding {
	switch why, skip := e.Skip[t.Name]; {
	case skip && t.Name != scratchDirectory:
		return skipped(why)
	case t.needsScratch && e.scratch == nil:
		return skipped(noScratch).withSeverity(severityOK) // the scratch check reports the failure
	}
	return t.run(e)
}

// mechanisms derives from the results which mechanisms a store would use.
func (e *checker) mechanisms() mechanisms {
	var m mechanisms
	r := e.report
	if r.passed("file_lock") && r.passed("directory_lock") {
		m.Lock = "flock"
	}
	if r.passed("rename_over") && r.passed("directory_sync") {
		m.Publish = "rename and directory fsync"
	}
	m.Wake = "polling every 1s"
	if r.passed("watch") {
		m.Wake = "file events and polling every 1s"
		if e.reliableWatch {
			m.Wake = "file events and polling every 30s"
		}
	}
	m.Leases = "wall clock"
	if r.passed("boot_clock") {
		m.Leases = "boot clock"
	}
	switch {
	case r.passed("hard_link"):
		m.V1 = "link"
	case r.passed("rename_no_replace"):
		m.V1 = "rename (set ClaimBy to RenameNoReplace)"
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
