//go:build unix

package doctor

import (
	"path/filepath"
	"time"
)

// eventTests checks the clock, change notification and a store end to end.
var eventTests = []test{
	{checkResult: checkResult{
		Name: "watch", Required: false,
		Description: "watch a directory for a rename",
		Purpose:     "waking idle workers without polling",
	}, needsScratch: true, run: (*checker).watch},
	{checkResult: checkResult{
		Name: "boot_clock", Required: false,
		Description: "read the boot ID and the time since boot",
		Purpose:     "leases that ignore changes to the system time",
	}, run: (*checker).bootClock},
	{checkResult: checkResult{
		Name: "store", Required: true,
		Description: "create, use and verify a temporary store",
		Purpose:     "all queue operations",
		Remedy:      "fix any other failed checks; if there are none, please report a bug",
	}, needsScratch: true, run: (*checker).store},
}

// watchTimeout is how long to wait for a change notification.
const watchTimeout = 2 * time.Second

func (e *checker) watch() finding {
	for _, name := range []string{"watched", "next"} {
		if _, err := e.create(name); err != nil {
			return failed(err)
		}
	}
	w, err := e.FS.Watch(filepath.Join(e.report.CheckedDir, e.name), "watched")
	if err != nil {
		return failed(err)
	}
	defer w.Close()
	e.reliableWatch = w.Reliable()
	if err := e.scratch.Rename("next", "watched"); err != nil {
		return failed(err)
	}
	select {
	case <-w.C():
		if w.Lost() {
			return incorrect("the watcher stopped")
		}
		return passed()
	case <-e.After(watchTimeout):
		return incorrect("no event within " + watchTimeout.String())
	case <-e.ctx.Done():
		return skipped("interrupted")
	}
}

// A bootInfo identifies the current boot of the system.
type bootInfo struct {
	ID    string // empty if unavailable
	Clock bool   // the time since boot can be read, suspend included
}

func (e *checker) bootClock() finding {
	switch b := e.Boot(); {
	case b.ID == "" && !b.Clock:
		return skipped("no boot ID or boot clock, so changing the system time moves lease deadlines")
	case b.ID == "":
		return incorrect("no boot ID, so changing the system time moves lease deadlines")
	case !b.Clock:
		return incorrect("no boot clock, so changing the system time moves lease deadlines")
	}
	return passed()
}

func (e *checker) store() finding {
	if err := e.TestStore(e.ctx, filepath.Join(e.report.CheckedDir, e.name, "store")); err != nil {
		return failed(err)
	}
	return passed()
}
