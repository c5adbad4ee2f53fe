//go:build unix

package faultfs

import (
	"fmt"
	"slices"
	"strings"

	"example.com/holdfast/internal/fsguard"
)

// An Event is one operation that passed through a Wrapper.
type Event struct {
	N     int // 0 if it was not numbered
	Op    fsguard.Op
	Path  string // below the root that was opened; the new name of a rename, move or link
	From  string // the old path of a rename, move or link
	Group int    // the sync group, for a sync
	Err   error
}

func (e Event) String() string {
	number := ""
	from := ""
	result := ""
	if e.N > 0 {
		number = fmt.Sprint(e.N)
	}
	if e.From != "" {
		from = " from " + e.From
	}
	if e.Err != nil {
		result = " = " + e.Err.Error()
	}
	return fmt.Sprintf("%5s %s %s%s%s", number, e.Op, e.Path, from, result)
}

// Events returns what happened since the last Arm.
func (w *Wrapper) Events() []Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make([]Event, len(w.events))
	for i, e := range w.events {
		out[i] = *e
	}
	return out
}

// Trace prints Events.
func (w *Wrapper) Trace() string {
	var b strings.Builder
	for _, e := range w.Events() {
		fmt.Fprintln(&b, e)
	}
	return b.String()
}

// Ops returns how many operations were numbered since the last Arm.
func (w *Wrapper) Ops() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.n
}

// Count returns how many operations of these kinds there were since the last Arm,
// numbered or not, all kinds if none is given.
func (w *Wrapper) Count(ops ...fsguard.Op) (count int) {
	for _, e := range w.Events() {
		if len(ops) == 0 || slices.Contains(ops, e.Op) {
			count++
		}
	}
	return count
}

// Syncs returns how many syncs of files and directories there were.
func (w *Wrapper) Syncs() int { return w.Count(fsguard.OpSync, fsguard.OpSyncDir) }

// SyncGroups returns the synced paths in order, grouped by Sync or SyncAll
// call.
func (w *Wrapper) SyncGroups() [][]string {
	var out [][]string
	at := map[int]int{}
	for _, e := range w.Events() {
		if e.Group == 0 {
			continue
		}
		i, ok := at[e.Group]
		if !ok {
			i = len(out)
			at[e.Group] = i
			out = append(out, nil)
		}
		out[i] = append(out[i], e.Path)
	}
	return out
}

// Violations lists misuses of handles: a Sync after a failed Sync, or any call
// after Close. Arm does not clear them.
func (w *Wrapper) Violations() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.violations)
}

// Fired reports whether the plan injected a fault.
func (w *Wrapper) Fired() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fired
}

// Survived reports whether the plan has a Die operation that was never reached.
func (w *Wrapper) Survived() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.plan.Die != 0 && !w.stopped
}
