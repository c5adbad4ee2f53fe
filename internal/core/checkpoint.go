package core

import (
	"bytes"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A checkpoint is stored like a second payload, outside its message's record.
// Claims and lease extensions therefore rewrite only its location.

func (tx *Tx) saveCheckpoint(r queue.Receipt, checkpoint []byte) error {
	q, s, err := tx.claimed(r)
	if err != nil {
		return err
	}
	if p := s.Claimed.meta().Checkpoint; p != nil {
		switch old, damage := tx.payload(p); {
		case damage != "": // anything may replace it
		case bytes.Equal(old, checkpoint):
			return nil
		case rules.IsSteps(old) != rules.IsSteps(checkpoint):
			return mixedCheckpoint()
		}
	}
	running := unreaped(*s.Claimed)
	// A job that resumes has started in time.
	m := s.Claimed.withoutNotAfter().edited(func(x *Meta) {
		x.Checkpoint = newPayload(checkpoint)
		// Progress restarts the counts. The end of this attempt is the first to
		// count, even if a reap has come before the save.
		x.UncountedExpiries = running.Expiries
		x.EarlierFailures = running.failures() - 1
		x.Snoozes = 0
	})
	m.Lease = m.Lease.advanced(tx.Now)
	q.putSlot(r.ID, s, Slot{s.Pending, m})
	return nil
}

// contents returns copies of a message's payload and checkpoint. If one of them
// is damaged, it is nil and damage says why. part is then its name.
func (tx *Tx) contents(name, id string, m *Message) (payload, checkpoint []byte, part, damage string) {
	payload, damage = tx.payloadOf(name, id, m.Payload)
	if damage != "" {
		return nil, nil, "payload", damage
	}
	if p := m.meta().Checkpoint; p != nil {
		checkpoint, damage = tx.payloadOf(name, id, p)
	}
	if damage != "" {
		return payload, nil, "checkpoint", damage
	}
	return payload, checkpoint, "", ""
}

// Payloads yields what an engine stores outside the record of m: its payload,
// and its checkpoint if it has one.
func (m *Message) Payloads(yield func(*Payload) bool) {
	if !yield(m.Payload) {
		return
	}
	if p := m.meta().Checkpoint; p != nil {
		yield(p)
	}
}

// mapPayloads replaces each of the Payloads of m, which must be a copy.
func (m *Message) mapPayloads(replace func(*Payload) *Payload) {
	m.Payload = replace(m.Payload)
	if p := m.meta().Checkpoint; p != nil {
		*m = *m.edited(func(x *Meta) { x.Checkpoint = replace(p) })
	}
}

// contentBytes returns the size of the Payloads of m.
func (m *Message) contentBytes() (n int64) {
	for p := range m.Payloads {
		n += p.Size
	}
	return n
}
