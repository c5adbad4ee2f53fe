package gc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
)

const (
	// A step repacks whole objects up to these limits, and at least one. So it
	// frees more blocks than it takes, and no fewer inodes.
	stepBytes    = 1000 << 10
	stepMessages = 1024

	// moveCost is the number of bytes that moving one message must free to
	// justify rewriting its record.
	moveCost = 64

	// A larger payload always gets an object of its own.
	maxSharedPayload = 64 << 10
)

// sparse reports whether more than about a third of o's blocks is wasted.
func (o *payloadObject) sparse() bool {
	if o.live == o.size && o.size > maxSharedPayload {
		return false
	}
	return o.allocated-o.live > o.live/2+moveCost*int64(o.messages)
}

// planRepack selects the objects to repack, and returns the expected gain in
// bytes.
func (c *collector) planRepack(tx *core.Tx, payloads map[string]*payloadObject) (gain int64) {
	var list []*payloadObject
	for _, o := range payloads {
		if o.sparse() {
			list = append(list, o)
		}
	}
	// Pack messages together that will finish together. If space is low, start
	// with the objects that need the least.
	slices.SortFunc(list, func(a, b *payloadObject) int {
		if c.plan.lowSpace && a.live != b.live {
			return cmp.Compare(a.live, b.live)
		}
		return cmp.Or(cmp.Compare(a.queue, b.queue), cmp.Compare(a.seq, b.seq))
	})
	for rest := list; len(rest) > 0; {
		n := stepLength(rest, c.StepEntries)
		var overhead int64 // expected for the new object
		for _, o := range rest[:n] {
			gain += o.allocated - o.live
			overhead = max(overhead, o.allocated-o.size+int64(o.messages)+1)
		}
		gain -= overhead
		rest = rest[n:]
	}
	if gain < c.minGain() {
		return 0
	}
	for m := range tx.Messages {
		for p := range m.Payloads {
			if o := payloads[p.Object]; o.sparse() {
				o.records = append(o.records, strings.Clone(m.Record))
			}
		}
	}
	c.plan.repack = list
	return gain
}

// stepLength returns how many objects of list the next step takes.
func stepLength(list []*payloadObject, limit int) int {
	bytes := int64(0)
	messages := 0
	for i, o := range list {
		bytes += o.live
		messages += o.messages
		if i > 0 && (i >= limit || bytes > stepBytes || messages > stepMessages) {
			return i
		}
	}
	return len(list)
}

// repack moves the live payloads of the planned objects into new ones.
func (c *collector) repack(ctx context.Context) error {
	for list := c.plan.repack; len(list) > 0; {
		var moves []move
		err := c.retryIfFull(ctx, func() (err error) {
			for n := stepLength(list, c.StepEntries); ; n /= 2 {
				moves, err = c.repackStep(ctx, list[:n])
				if !isFull(err) || n == 1 {
					return err
				}
			}
		})
		if err != nil {
			return err
		}
		if err := c.finishMoves(ctx, moves); err != nil {
			return err
		}
		list = list[len(moves):]
	}
	return nil
}

// move is the result of repacking one object.
type move struct {
	*payloadObject
	moved   int   // messages
	readErr error // if set, none was moved
}

var errDamaged = errors.New("damaged payload")

// repackStep repacks objects in one commit. It leaves an object as it is if one
// of its payloads is damaged or unreadable.
func (c *collector) repackStep(ctx context.Context, objects []*payloadObject) (moves []move, err error) {
	err = c.store.Commit(ctx, core.Grow, func(s *Step) error {
		moves = nil
		for _, o := range objects {
			m := move{payloadObject: o}
			read := func(p *core.Payload) ([]byte, error) {
				data, damage, err := s.Tx.ReadPayload(p)
				m.readErr = err
				if damage != "" {
					m.readErr = errDamaged
				}
				return data, m.readErr
			}
			err := s.Tx.Update(func(tx *core.Tx) error {
				for _, key := range o.records {
					m.moved += tx.Relocate(key, o.name, read)
				}
				return nil
			})
			if err != nil && m.readErr == nil {
				return err
			}
			moves = append(moves, m)
		}
		return nil
	})
	return moves, err
}

// finishMoves deletes the objects that a committed step has emptied.
func (c *collector) finishMoves(ctx context.Context, moves []move) (err error) {
	var emptied []garbage
	for _, m := range moves {
		switch {
		case errors.Is(m.readErr, errDamaged):
			err = c.keep(filestore.KeptDamaged, c.objectPath(m.name), nil)
		case m.readErr != nil:
			err = c.keep(filestore.KeptUnreadable, c.objectPath(m.name), m.readErr)
		default:
			c.report.Repacked += int64(m.moved)
			// A message that was not found may have failed or been
			// reprocessed, and still use the object from another record.
			// Only the next mark can tell. No transition copies a location.
			if m.moved == m.messages {
				emptied = append(emptied, garbage{name: m.name})
			}
		}
		if err != nil {
			return err
		}
	}
	return c.afterCommit(ctx, emptied)
}
