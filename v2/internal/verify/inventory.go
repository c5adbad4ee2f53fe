//go:build unix

package verify

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// inventory lists what the index of a snapshot refers to. It is incomplete if
// Report has faults.
type inventory struct {
	Report     Report              // counts and index faults
	Referenced map[disk.Token]bool // index and payload objects
	Payloads   [][]Payload         // one list per object; sorted by token and offset
}

// readInventory checks the whole index. It reads no payload.
func readInventory(ctx context.Context, snap *disk.Snapshot) (*inventory, error) {
	st := snap.State
	inv := &inventory{Referenced: map[disk.Token]bool{}, Report: Report{
		Store: st.Store.String(), Revision: st.Revision, Confirmed: snap.Confirmed, Owner: snap.Owner,
		Faults: []Fault{}, Orphaned: []Orphan{},
	}}
	errs := st.Tree.Check()
	if errs == nil {
		errs = append(errs, st.View(func(tx *core.Tx) error { return inv.scan(ctx, snap, tx) }))
	}
	for _, err := range errs {
		switch corrupt, ok := errors.AsType[*disk.CorruptError](disk.IndexError(err)); {
		case ok:
			addFault(&inv.Report, "index", corrupt.File, corrupt.Reason)
		case errors.Is(err, queue.ErrUnsafe):
			addFault(&inv.Report, "index", disk.ObjectsDir, err.Error())
		case err != nil:
			return nil, err
		}
	}
	inv.Report.Objects = int64(len(inv.Referenced))
	return inv, nil
}

func (inv *inventory) scan(ctx context.Context, snap *disk.Snapshot, tx *core.Tx) error {
	r := &inv.Report
	indexObjects, err := snap.State.IndexObjects()
	if err != nil {
		return err
	}
	for name := range indexObjects {
		inv.Referenced[name] = true
	}
	r.IndexObjects = int64(len(indexObjects))
	tx.Imports(func(_, _ string, closed bool) {
		if !closed {
			r.OpenImports++
		}
	})
	byObject := map[disk.Token][]Payload{}
	for m := range tx.Messages {
		if err := ctx.Err(); err != nil {
			return err
		}
		hidden := tx.Hidden(m)
		for stored := range m.Payloads {
			// Clone the names, which would otherwise keep whole blocks in memory.
			p := Payload{*disk.RefOf(stored), strings.Clone(m.Queue), strings.Clone(m.ID)}
			inv.Referenced[p.Object] = true
			if !hidden {
				byObject[p.Object] = append(byObject[p.Object], p)
			}
		}
		if !hidden {
			count(r, m, snap.Now)
		}
	}
	for _, name := range sortedTokens(byObject) {
		list := byObject[name]
		slices.SortFunc(list, func(a, b Payload) int { return cmp.Compare(a.Offset, b.Offset) })
		for i, p := range list {
			if indexObjects[name] > 0 || i > 0 && p.Offset-list[i-1].Offset < list[i-1].Size {
				addFault(r, "index", p.Path(), fmt.Sprintf("the payload of %s/%s overlaps other data", p.Queue, p.ID))
			}
			r.PayloadBytes += p.Size
		}
		inv.Payloads = append(inv.Payloads, list)
	}
	return tx.Check()
}

func count(r *Report, m core.Ref, now core.Instant) {
	if m.Retained() {
		return
	}
	switch m.State {
	case queue.Failed:
		r.Failed++
		if at := time.UnixMilli(m.FailedAt).UTC(); r.OldestFailed == nil || at.Before(*r.OldestFailed) {
			r.OldestFailed = &at
		}
		return
	case queue.Processing:
		r.Processing++
		if m.Lease.Expired(now) {
			r.Overdue++
		}
	}
	r.Messages++
}

// sortedTokens returns the keys of m in byte order.
func sortedTokens[V any](m map[disk.Token]V) []disk.Token {
	return slices.SortedFunc(maps.Keys(m), func(a, b disk.Token) int { return bytes.Compare(a[:], b[:]) })
}
