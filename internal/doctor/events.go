//go:build unix

package doctor

import (
	"path/filepath"
	"runtime"
	"time"
)

// eventTests checks the clock, change notification and a store end to end.
var eventTests = []test{
	{Check: Check{
		Name: "watch", Needed: false,
		Tried: "watch a directory (" + watchName() + ") while a file is renamed over another",
		For:   "waking who waits; else a look every second does",
	}, inside: true, run: (*exam).watch},
	{Check: Check{
		Name: "boot_clock", Needed: false,
		Tried: "read the boot id and the clock since boot",
		For:   "leases by the boot clock; else by the wall clock",
	}, run: (*exam).bootClock},
	{Check: Check{
		Name: "store", Needed: true,
		Tried: "make a store; enqueue, claim, ack, fail; verify; open it again",
		For:   "all of the above at once",
	}, inside: true, run: (*exam).store},
}

// watchTimeout is how long to wait for a change notification.
const watchTimeout = 2 * time.Second

func (e *exam) watch() finding {
	for _, name := range []string{"watched", "next"} {
		if _, err := e.make(name); err != nil {
			return refused(err)
		}
	}
	w, err := e.FS.Watch(filepath.Join(e.report.Place, e.name), "watched")
	if err != nil {
		return refused(err)
	}
	defer w.Close()
	e.reliableWatch = w.Reliable()
	if err := e.scratch.Rename("next", "watched"); err != nil {
		return refused(err)
	}
	select {
	case <-w.C():
		if w.Lost() {
			return broken("the watch was lost")
		}
		return works("")
	case <-e.After(watchTimeout):
		return broken("nothing was told within " + watchTimeout.String())
	case <-e.ctx.Done():
		return notTried("interrupted")
	}
}

// A Boot identifies the current boot of the system.
type Boot struct {
	ID    string // empty if unavailable
	Clock bool   // the time since boot can be read, suspend included
}

func (e *exam) bootClock() finding {
	switch b := e.Boot(); {
	case b.ID == "" && !b.Clock:
		return notTried("neither can be read here: setting the clock moves every deadline")
	case b.ID == "":
		return broken("the boot id cannot be read: setting the clock moves every deadline")
	case !b.Clock:
		return broken("the clock cannot be read: setting the clock moves every deadline")
	}
	return works("")
}

func (e *exam) store() finding {
	if err := e.Trial(e.ctx, filepath.Join(e.report.Place, e.name, "store")); err != nil {
		return refused(err)
	}
	return works("")
}

func watchName() string {
	if runtime.GOOS == "linux" || runtime.GOOS == "android" {
		return "inotify"
	}
	return "kqueue"
}
