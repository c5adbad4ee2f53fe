//go:build linux

package powercut

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/mount"
)

// A step is an op as it was recorded. It started at log position start and was
// acknowledged at end.
type step struct {
	op
	start, end int
	before     []model // what a cut may leave if the op has not taken effect
	after      model
}

// allowed is the oracle: an acknowledged step must be present, and an
// interrupted one must be entirely present or entirely absent.
func (s step) allowed(c cut) []model {
	if c.acknowledged {
		return []model{s.after}
	}
	return append([]model{s.after}, s.before...)
}

// A cut is a power cut within or just after a step.
type cut struct {
	position     int  // requests that the device had completed
	partial      bool // half of the unflushed writes survive, instead of none
	acknowledged bool // the step had returned
}

// cuts returns the cuts for a step, starting with the one that follows its
// acknowledgement. What is durable changes only at a flush, so the others come
// just before each flush, when the most writes are at risk.
func (r recording) cuts(s step) []cut {
	var cuts []cut
	for i := s.end; i >= s.start; i-- {
		if i < s.end && !r.log[i].isFlush() {
			continue
		}
		unflushed := i > 0 && !r.log[i-1].isFlush()
		if unflushed || i == s.end {
			cuts = append(cuts, cut{position: i, acknowledged: i == s.end})
		}
		if unflushed {
			cuts = append(cuts, cut{position: i, acknowledged: i == s.end, partial: true})
		}
	}
	return cuts
}

// A harness cuts the power under one engine and collects the results.
type harness struct {
	t       *testing.T
	open    func(t *testing.T, dir string) engine
	rng     *rand.Rand
	perStep int // the most cuts in one step

	results map[string]*result // by phase
}

// Values of harness.perStep.
const (
	ackOnly  = 1 // one deterministic cut per step, and no reboots
	sample   = 3 // at most two cuts follow an acknowledgement; the third interrupts
	everyCut = math.MaxInt
)

type result struct {
	cuts        int
	interrupted int      // cuts that came before an acknowledgement
	lost        []string // cuts that left other messages than were acknowledged
	damaged     []string // cuts that left the queue corrupt or unusable
}

// run records ops on an empty filesystem and checks cuts in each of them.
func (h *harness) run(k mount.Kind, ops []op) {
	h.results = map[string]*result{}
	for _, phase := range phases {
		h.results[phase] = &result{}
	}
	var steps []step
	r := record(h.t, mount.NewWorkspace(h.t).Format(k), func(dir string, position func() int) {
		e := h.open(h.t, dir)
		defer e.close()
		var m model
		for _, o := range ops {
			s := step{op: o, start: position(), before: []model{m}, after: m.after(o)}
			if err := e.apply(o); err != nil {
				h.t.Fatalf("%s: %v", o.verb, err)
			}
			s.end, m = position(), s.after
			steps = append(steps, s)
		}
	})
	for _, s := range steps {
		h.checkStep(r, s)
		if s.phase() == transition || h.perStep == ackOnly {
			continue
		}
		// Reboot after the middle cut, and in a full run after every fifth.
		cuts := r.cuts(s)
		for i, c := range cuts {
			if n := i - len(cuts)/2; n == 0 || h.perStep == everyCut && n%5 == 0 {
				h.checkReboot(r.image(h.t, c, h.rng), s.allowed(c))
			}
		}
	}
}

// checkReboot cuts the power a second time, while the filesystem and the engine
// recover from the cut that left d. Once recovery has returned, what it found
// must be durable.
func (h *harness) checkReboot(d *mount.Device, allowed []model) {
	defer d.Remove()
	s := step{op: do("reboot"), before: allowed, after: model{exists: true}}
	var err error
	r := record(h.t, d, func(dir string, position func() int) {
		e := h.open(h.t, dir)
		defer e.close()
		if _, err = e.recover(); err == nil {
			s.end = position()
			s.after.messages, err = e.read()
		}
	})
	if err != nil {
		res := h.results[reboot]
		res.cuts++
		res.damaged = append(res.damaged, fmt.Sprintf("reboot: %v", err))
		return
	}
	h.checkStep(r, s)
}

// checkStep checks the cuts of s, or a sample that includes the first.
func (h *harness) checkStep(r recording, s step) {
	cuts, limit := r.cuts(s), h.perStep
	if len(s.after.messages) > 100 {
		limit = min(limit, 4) // reading a backlog takes seconds under emulation
	}
	for len(cuts) > limit {
		i := 1 + h.rng.IntN(len(cuts)-1)
		cuts = slices.Delete(cuts, i, i+1)
	}
	res := h.results[s.phase()]
	for _, c := range cuts {
		res.cuts++
		if !c.acknowledged {
			res.interrupted++
		}
		switch got, err := h.inspect(r.image(h.t, c, h.rng)); {
		case err != nil:
			res.damaged = append(res.damaged, fmt.Sprintf("%v %+v: %v", s.op, c, err))
		case !slices.ContainsFunc(s.allowed(c), got.equal):
			res.lost = append(res.lost, fmt.Sprintf("%v %+v: got %v, want one of %v", s.op, c, got, s.allowed(c)))
		}
	}
}

// inspect recovers the queue on d, reads it, and checks that it accepts a new
// message. It removes d.
func (h *harness) inspect(d *mount.Device) (got model, err error) {
	defer d.Remove()
	m := d.Mount()
	defer m.Unmount()
	e := h.open(h.t, m.Dir)
	defer e.close()
	if got.exists, err = e.recover(); err != nil {
		return got, err
	}
	if got.messages, err = e.read(); err != nil {
		return got, err
	}
	return got, e.apply(do("enqueue", "probe"))
}
