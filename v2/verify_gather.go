//go:build unix

package holdfast

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// A part is where the payload of one message lies.
type part struct {
	object    disk.Token
	off, size int64
	sum       uint32
	queue, id string
}

func comparePlaces(a, b part) int {
	return cmp.Or(slices.Compare(a.object[:], b.object[:]), cmp.Compare(a.off, b.off))
}

// gather checks the index and lists the payloads. If the index is damaged, it
// reports faults and the list is incomplete.
func (x *inspection) gather() error {
	errs := x.State.Tree.Check()
	if errs == nil {
		errs = append(errs, x.State.View(x.gatherMessages))
	}
	for _, err := range errs {
		if err = disk.IndexError(err); !isDamage(err) {
			return err
		}
		x.damaged = true
		if c, ok := errors.AsType[*CorruptError](err); ok {
			x.report.fault("index", c.File, c.Reason)
		} else {
			x.report.fault("index", disk.ObjectsDir, err.Error())
		}
	}
	return nil
}

func (x *inspection) gatherMessages(tx *core.Tx) error {
	r := &x.report
	segments, err := x.State.IndexObjects()
	if err != nil {
		return err
	}
	for name := range segments {
		x.named[name] = true
		r.IndexObjects++
	}
	tx.Imports(func(_, _ string, closed bool) {
		if !closed {
			r.OpenImports++
		}
	})
	for m := range tx.Messages {
		p := disk.RefOf(m.Payload)
		x.parts = append(x.parts, part{p.Object, p.Offset, p.Size, p.Sum, strings.Clone(m.Queue), strings.Clone(m.ID)})
		x.named[p.Object] = true
		if m.State == queue.Failed {
			r.Failed++
			if at := time.UnixMilli(m.FailedAt).UTC(); r.OldestFailed == nil || at.Before(*r.OldestFailed) {
				r.OldestFailed = &at
			}
			continue
		}
		r.Messages++
		if m.State == queue.Processing {
			r.Processing++
			if m.Lease.Expired(x.Now) {
				r.Overdue++
			}
		}
	}
	for parts := range byObject(x.parts) {
		for i, p := range parts {
			if segments[p.object] > 0 || i > 0 && p.off < parts[i-1].off+parts[i-1].size {
				return &CorruptError{File: payloadPath(p.object), Offset: p.off, Reason: "the payload of " + p.queue + "/" + p.id + " overlaps other data"}
			}
		}
	}
	return tx.Check()
}
