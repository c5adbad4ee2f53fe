package salvage

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// collect indexes the records and selects a version of each generation.
func (b *builder) collect(ctx context.Context, from Source, remains *Remains) error {
	proven := slices.SortedFunc(slices.Values(remains.Records), func(x, y core.Record) int { return cmp.Compare(x.Key, y.Key) })
	for _, r := range proven {
		if !wellNamed(r) {
			continue
		}
		b.proven[r.Key] = r.Value
		b.noteFacts(r)
		if err := b.addMessages(ctx, from, r, true); err != nil {
			return err
		}
	}
	for _, r := range remains.Doubtful {
		_, isOutcome := r.Value.(core.OutcomeNote) // an old one may have been forgotten
		if isOutcome || b.proven[r.Key] != nil || !wellNamed(r) {
			continue
		}
		if b.doubtful[r.Key] == nil || busier(r.Value, b.doubtful[r.Key]) {
			b.doubtful[r.Key] = r.Value
		}
		if err := b.addMessages(ctx, from, r, false); err != nil {
			return err
		}
	}
	b.keys = slices.AppendSeq(slices.Collect(maps.Keys(b.proven)), maps.Keys(b.doubtful))
	slices.Sort(b.keys)
	b.cancelledFlows = b.cancelledFlows || b.unknown(core.NoteRange())
	return nil
}

// wellNamed reports whether r is a primary record whose names are valid. Those of
// a record without a checksum can be anything.
func wellNamed(r core.Record) bool {
	first, rest := core.SplitKey(r.Key)
	for m := range core.Refs(r.Key, r.Value) {
		if cmp.Or(rules.CheckQueue(m.Queue), rules.CheckID(m.ID), rules.CheckID(m.Generation)) != nil {
			return false
		}
	}
	switch v := r.Value.(type) {
	case core.Failed:
		return cmp.Or(rules.CheckNamespace(first), rules.CheckFailedName(rest)) == nil
	case core.Queue:
		return rest == "" && cmp.Or(rules.CheckQueue(first), rules.CheckNamespace(v.Namespace)) == nil
	case core.Group:
		return rest != "" && cmp.Or(rules.CheckQueue(first), rules.CheckText("group", rest)) == nil
	}
	return r.Key == core.FenceKey || core.IsPrimary(r.Key) && rules.CheckQueue(first) == nil
}

// busier reports whether both values are queue records and the first has counted
// more, which shows that it is the later one.
func busier(value, other any) bool {
	x, _ := value.(core.Queue)
	y, _ := other.(core.Queue)
	return x.Counters.Enqueued+x.Counters.Claimed > y.Counters.Enqueued+y.Counters.Claimed
}

// noteFacts records what a proven note says about other records.
func (b *builder) noteFacts(r core.Record) {
	switch n := r.Value.(type) {
	case core.OutcomeNote:
		if name, _ := core.SplitKey(r.Key); n.FailedName == "" {
			b.finished[n.Generation] = core.ChildNote{
				Queue: name, ID: n.ID, Generation: n.Generation, State: n.State, EndedAt: n.EndedAt, Result: n.Result, Error: n.Error,
			}
		}
	case core.ChildNote:
		if n.State != "" && n.FailedName == "" {
			b.finished[n.Generation] = n
		}
	case core.FlowNote:
		b.cancelledFlows = b.cancelledFlows || n.State == queue.Cancelled
	}
}

// addMessages adds the messages of r, unless a better version is known.
func (b *builder) addMessages(ctx context.Context, from Source, r core.Record, proven bool) error {
	for ref := range core.Refs(r.Key, r.Value) {
		known := b.generations[ref.Generation]
		if known != nil && known.proven {
			if proven {
				known.doubt = conflictDoubt
			}
			continue
		}
		if known != nil && known.intact && known.Attempts >= ref.Attempts {
			continue
		}
		m, err := newMessage(ctx, from, ref, proven)
		switch {
		case err != nil:
			return err
		case known == nil:
			b.generations[m.Generation] = m
			b.messages = append(b.messages, m)
		case m.intact:
			*known = *m
		}
	}
	return nil
}

func newMessage(ctx context.Context, from Source, ref core.Ref, proven bool) (*message, error) {
	m := &message{Message: *ref.Message, key: ref.Record, queue: ref.Queue, id: ref.ID, proven: proven, failedAt: ref.FailedAt}
	m.Meta = new(*cmp.Or(m.Meta, &core.Meta{}))
	if m.State == queue.Failed {
		m.namespace, m.name = core.SplitKey(m.key)
	}
	data, err := Load(ctx, from, m.Payload)
	if err != nil {
		return nil, err
	}
	m.intact = len(data) > 0
	if m.Meta.Checkpoint != nil {
		data, err = Load(ctx, from, m.Meta.Checkpoint)
		if len(data) == 0 {
			m.Meta.Checkpoint = nil
			m.Meta.UncountedExpiries = 0
			m.doubt = checkpointDoubt
		}
	}
	if !proven {
		m.doubt = recordDoubt
	}
	return m, err
}

// Load returns the bytes of p, or nil if they are damaged.
func Load(ctx context.Context, from Source, p *core.Payload) ([]byte, error) {
	if p.Data != nil {
		return p.Data, nil
	}
	return from.Payload(ctx, p)
}
