//go:build unix

package faultfs

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// A Wrapper is an fsguard.FS that traces operations and injects faults
// according to a Plan. It numbers operations from 1 as they start and is safe
// for concurrent use.
type Wrapper struct {
	inner fsguard.FS

	mu         sync.Mutex
	plan       Plan
	n          int
	matched    int
	groups     int
	moments    uint64 // calls to Seed
	fired      bool
	stopped    bool
	events     []*Event
	violations []string
	open       map[*handle]bool
}

var _ fsguard.FS = (*Wrapper)(nil)

// Wrap applies plan to a real or simulated filesystem.
func Wrap(inner fsguard.FS, plan Plan) *Wrapper {
	return &Wrapper{inner: inner, plan: plan, open: map[*handle]bool{}}
}

// Arm replaces the plan and resets the counters and trace. Handles stay open.
func (w *Wrapper) Arm(plan Plan) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.plan = plan
	w.n = 0
	w.matched = 0
	w.fired = false
	w.events = nil
}

// Open lists the paths of the descriptions that are open, sorted.
func (w *Wrapper) Open() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []string
	for h := range w.open {
		out = append(out, h.path)
	}
	slices.Sort(out)
	return out
}

// A call is an operation in progress.
type call struct {
	op   fsguard.Op
	on   *handle // nil for FS methods
	also *handle // the target directory of a move or link
	name string  // for the error
	path string  // for the trace
	from string  // source of a rename, move or link
	// group is the sync group. Zero gives a sync a group of its own.
	group int
	do    func() error
	undo  func() // closes what do opened if an error is injected afterwards
}

// run applies the plan to c and records the result.
func (w *Wrapper) run(c call) error {
	e, act, fault := w.begin(c)
	if e == nil {
		return w.fail(c, fault)
	}
	var err error
	switch act {
	case stopBefore:
		w.stop()
		err = ErrStopped
	case failBefore:
		c.refuse()
		err = fault
	default:
		if err = c.do(); err == nil && act == failAfter {
			c.giveBack()
			err = fault
		} else if act == stopAfter {
			w.stop()
		}
	}
	return w.end(c, e, err)
}

// begin traces c and returns its action and the error to inject. The event is
// nil if the process has stopped.
func (w *Wrapper) begin(c call) (*Event, action, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped {
		return nil, 0, ErrStopped
	}
	isSync := c.op == fsguard.OpSync || c.op == fsguard.OpSyncDir
	e := &Event{Op: c.op, Path: c.path, From: c.from, Group: c.group}
	if isSync && e.Group == 0 {
		w.groups++
		e.Group = w.groups
	}
	if w.plan.Reads || Mutates(c.op) {
		w.n++
		e.N = w.n
	}
	w.events = append(w.events, e)
	if c.on != nil && c.on.closed || c.also != nil && c.also.closed {
		w.violate(e, "on a closed description")
	}
	if c.on != nil && c.on.syncFailed && isSync {
		w.violate(e, "on a description whose sync had failed")
	}
	act := w.plan.decide(e.N, c.op, c.path, &w.matched)
	w.fired = w.fired || act != perform
	return e, act, w.plan.Err
}

func (w *Wrapper) violate(e *Event, what string) {
	w.violations = append(w.violations, fmt.Sprintf("%s %s (operation %d) %s", e.Op, e.Path, e.N, what))
}

// end records the result, which is ErrStopped if the process died meanwhile.
func (w *Wrapper) end(c call, e *Event, err error) error {
	w.mu.Lock()
	if w.stopped {
		if err == nil && c.undo != nil {
			defer c.undo()
		}
		err = ErrStopped
	}
	e.Err = err
	if c.on != nil {
		if c.op == fsguard.OpClose {
			c.on.closed = true
			delete(w.open, c.on)
		} else if err != nil && e.Group != 0 {
			c.on.syncFailed = true
		}
	}
	w.mu.Unlock()
	if err != nil {
		return w.fail(c, err)
	}
	return nil
}

// fail wraps err in an fsguard.Error unless it already has one.
func (w *Wrapper) fail(c call, err error) error {
	var named *fsguard.Error
	if errors.As(err, &named) {
		return err
	}
	return &fsguard.Error{Op: c.op, Name: c.name, Err: err}
}

// stop simulates process death. A plan triggers it at most once.
func (w *Wrapper) stop() {
	w.mu.Lock()
	w.stopped = true
	onStop := w.plan.OnStop
	w.mu.Unlock()
	if onStop != nil {
		onStop()
	}
}

// refuse fails the call as the kernel would.
func (c call) refuse() {
	if c.op == fsguard.OpClose {
		_ = c.do() // a failed close still frees the descriptor
	}
	if c.on != nil && (c.op == fsguard.OpSync || c.op == fsguard.OpSyncDir) {
		simfs.FailSync(c.on.inner)
	}
}

func (c call) giveBack() {
	if c.undo != nil {
		c.undo()
	}
}

// OpenRoot implements fsguard.FS.
func (w *Wrapper) OpenRoot(name string) (fsguard.Dir, error) {
	return w.openDir(call{op: fsguard.OpOpenRoot, name: name, path: name}, ".", func() (fsguard.Dir, error) {
		return w.inner.OpenRoot(name)
	})
}

// Stat implements fsguard.FS.
func (w *Wrapper) Stat(name string) (info fsguard.Info, err error) {
	err = w.run(call{op: fsguard.OpStat, name: name, path: name, do: func() (err error) {
		info, err = w.inner.Stat(name)
		return err
	}})
	return info, err
}

// SyncAll traces each sync as a separate operation in one sync group.
func (w *Wrapper) SyncAll(targets ...fsguard.Syncer) error {
	w.mu.Lock()
	w.groups++
	group := w.groups
	w.mu.Unlock()
	together := make([]fsguard.Syncer, len(targets))
	for i, t := range targets {
		together[i] = t
		if g, ok := t.(interface{ syncIn(group int) error }); ok {
			together[i] = inGroup{g.syncIn, group}
		}
	}
	return w.inner.SyncAll(together...)
}

// inGroup tags a sync target with its group.
type inGroup struct {
	sync  func(group int) error
	group int
}

func (g inGroup) Sync() error { return g.sync(g.group) }

// Unwrap returns the wrapped filesystem.
func (w *Wrapper) Unwrap() fsguard.FS { return w.inner }
