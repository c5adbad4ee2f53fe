//go:build unix

package interleave

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// maxSteps ends runs that livelock.
const maxSteps = 20_000

// A choice identifies a waiting operation by client and index.
type choice struct{ client, which int }

// A step records one scheduling decision.
type step struct {
	choice
	what   string   // the operation
	others []choice // runnable alternatives
	free   bool     // the previous client could not continue, so no preemption
	active []int    // the clients that were not done and not dead
}

// A cut is a snapshot taken before a step or at the end of a run.
type cut struct {
	step  int
	disk  *simfs.Disk
	check func(t testing.TB, fs fsguard.FS, lost bool) error
}

// A run is one play under a schedule.
type run struct {
	play    Play
	disk    *simfs.Disk
	clients []*Client
	done    []bool // under the clients' own mutexes
	errs    []error

	steps []step
	cuts  []cut // before each step, if they are wanted
	end   cut
	err   error // the failure, if any
}

// errScheduleMismatch means that a run diverged from its schedule.
var errScheduleMismatch = errors.New("the schedule does not fit: the run is not deterministic")

// stage runs a Play on a copy of start, with choose picking each step.
func stage(t *testing.T, s Interleaving, start *simfs.Disk, plan schedule, choose chooser, cuts bool) *run {
	r := &run{disk: start.Clone(), done: make([]bool, s.Clients), errs: make([]error, s.Clients)}
	synctest.Test(t, func(*testing.T) {
		r.play = s.Begin()
		for i := range s.Clients {
			c := newClient(r.disk, i)
			r.clients = append(r.clients, c)
			if err := r.play.Open(c); err != nil {
				r.err = fmt.Errorf("opening client %s: %w", c.name, err)
				return
			}
		}
		for _, c := range r.clients {
			c.stepped = true
			go r.client(c)
		}
		r.err = r.schedule(plan, choose, cuts)
		if r.err == nil {
			r.end = cut{len(r.steps), r.disk, r.play.Cut()}
		}
		for _, c := range r.clients {
			c.die()
		}
	})
	for i, c := range r.clients {
		if v := c.FS.Violations(); len(v) > 0 && r.err == nil && !(plan.kill != nil && plan.kill.client == i) {
			r.err = fmt.Errorf("client %s misused a descriptor: %s", c.name, strings.Join(v, "; "))
		}
	}
	return r
}

// client runs the program of c.
func (r *run) client(c *Client) {
	var err error
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		r.done[c.Index] = true
		r.errs[c.Index] = err
	}()
	err = r.play.Run(c)
}

// schedule releases operations one at a time until all clients finish.
func (r *run) schedule(plan schedule, choose chooser, cuts bool) error {
	last := -1 // the client that made the last step
	for kill := plan.kill; ; {
		synctest.Wait()
		n := len(r.steps)
		active, err := r.active()
		if err != nil {
			return err
		}
		if kill != nil && kill.step == n && !kill.after {
			c := r.clients[kill.client]
			kill = nil
			r.play.Kill(c, func() { c.die(); synctest.Wait() })
			continue
		}
		options := r.options()
		switch {
		case len(active) == 0:
			return nil
		case len(options) == 0:
			return fmt.Errorf("deadlock: %s", r.waits())
		case n == maxSteps:
			return fmt.Errorf("still running after %d steps: %s", n, r.waits())
		}
		if cuts {
			r.cuts = append(r.cuts, cut{n, r.disk.Clone(), r.play.Cut()})
		}
		usual, free := defaultChoice(options, last)
		next, ok := choose(n, options, usual, free)
		if !ok {
			if plan.kill == nil || kill != nil {
				return fmt.Errorf("step %d: %w", n, errScheduleMismatch)
			}
			next = usual // runs may diverge after a kill
		}
		c := r.clients[next.client]
		t := c.waiting()[next.which]
		r.steps = append(r.steps, step{
			choice: next, what: t.String(), free: free, active: active,
			others: slices.DeleteFunc(options, func(o choice) bool { return o == next }),
		})
		last = next.client
		if kill != nil && kill.step == n && kill.client == c.Index {
			kill = nil
			r.play.Kill(c, func() { c.let(t, passLast); synctest.Wait() })
			continue
		}
		c.let(t, passes)
	}
}

// active lists the running clients, or returns a client's error.
func (r *run) active() (out []int, err error) {
	for i, c := range r.clients {
		c.mu.Lock()
		done := r.done[i]
		dead := c.dead
		err := r.errs[i]
		c.mu.Unlock()
		switch {
		case dead:
		case err != nil:
			return nil, fmt.Errorf("client %s: %w", c.name, err)
		case !done:
			out = append(out, i)
		}
	}
	return out, nil
}

// options lists the runnable operations.
func (r *run) options() (out []choice) {
	for i, c := range r.clients {
		for which, t := range c.waiting() {
			if t.ready == nil || t.ready() {
				out = append(out, choice{i, which})
			}
		}
	}
	return out
}

// defaultChoice continues the last client or, if it is not runnable, picks the
// next one round-robin.
func defaultChoice(options []choice, last int) (usual choice, free bool) {
	for _, o := range options {
		if o.client == last {
			return o, false
		}
	}
	for _, o := range options {
		if o.client > last {
			return o, true
		}
	}
	return options[0], true
}

// waits describes the blocked operations.
func (r *run) waits() string {
	var b strings.Builder
	for _, c := range r.clients {
		for _, t := range c.waiting() {
			fmt.Fprintf(&b, "%s waits in %s; ", c.name, t)
		}
	}
	return b.String()
}

// describeSteps lists the steps.
func (r *run) describeSteps() string {
	var b strings.Builder
	for n, s := range r.steps {
		fmt.Fprintf(&b, "%4d %s %s\n", n, r.clients[s.client].name, s.what)
	}
	return b.String()
}
