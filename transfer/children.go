package transfer

import (
	"context"
	"fmt"
	"hash/maphash"
	"strings"

	"example.com/holdfast/internal/core"
)

// A childCheck is a source that checks that each child note belongs to a parent.
// An engine that checks a few records at a time, as Redis does, cannot tell,
// because a note's key has the parent's generation but not its ID.
//
// It adds the hash of each note that a parent expects, and subtracts that of each
// note that it sees. So it needs no memory per message, only per parent that is
// gone while its notes still await a sweep.
type childCheck struct {
	source
	seed    maphash.Seed
	balance uint64
	gone    map[string]bool // the key of the flow note of each such parent
}

func newChildCheck(from source) *childCheck {
	return &childCheck{source: from, seed: maphash.MakeSeed(), gone: map[string]bool{}}
}

func (c *childCheck) read(ctx context.Context, yield func(page) error) error {
	return c.source.read(ctx, func(p page) error {
		for _, r := range p.records {
			c.add(r)
		}
		return yield(p)
	})
}

func (c *childCheck) add(r core.Record) {
	switch n := r.Value.(type) {
	case core.ChildNote:
		c.balance -= maphash.String(c.seed, r.Key)
	case core.FlowNote:
		if !n.Retained {
			c.gone[r.Key] = true
		}
	}
	for m := range core.Refs(r.Key, r.Value) {
		if m.Meta == nil {
			continue
		}
		for i := range m.Meta.Children {
			c.balance += maphash.String(c.seed, core.ChildKey(m.Queue, m.Generation, i))
		}
	}
}

// finish returns core.ErrInconsistent if parents and notes do not match. A note may
// precede the record that says that its parent is gone, so finish looks for such
// notes in to, which holds all records by now.
func (c *childCheck) finish(ctx context.Context, to *destination) error {
	for cursor := ""; len(c.gone) > 0; {
		exported, err := to.Export(ctx, cursor, to.pageSize)
		if err != nil {
			return err
		}
		for _, r := range exported.Records {
			if _, ok := r.Value.(core.ChildNote); ok && c.gone[flowKeyOf(r.Key)] {
				c.balance += maphash.String(c.seed, r.Key)
			}
		}
		cursor = exported.Next
		if cursor == "" {
			break
		}
	}
	if c.balance != 0 {
		return fmt.Errorf("%w: the records of children do not match their parents", core.ErrInconsistent)
	}
	return nil
}

// flowKeyOf returns the key of the flow note of a child note's parent.
func flowKeyOf(childKey string) string {
	queueName, name := core.SplitKey(childKey)
	parent := strings.Split(name, ":")[1] // the name is child:PARENT:POSITION
	return core.FlowKey(queueName, parent)
}
