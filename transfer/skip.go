package transfer

import (
	"encoding/json"
	"fmt"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// A skipped message travels with a placeholder for its damaged payload, because
// other records refer to it. The destination ends it with the usual transitions
// before it opens.

// Skipped names a message that was left out for a damaged payload or checkpoint.
type Skipped struct {
	Queue      string `json:"queue"`
	ID         string `json:"id"`
	Generation string `json:"generation"`

	// State is "pending" (which includes processing), "failed" or "retained".
	State string `json:"state"`
}

// skippedMessage is what a summary keeps of a skipped message.
type skippedMessage struct {
	core.Skipped
	state string
}

func stateOf(m core.Ref) string {
	switch {
	case m.Retained():
		return "retained"
	case m.State == queue.Failed:
		return "failed"
	}
	return "pending"
}

// skip records that generations of the record key have a placeholder.
func (p *page) skip(key string, generations ...string) {
	for _, g := range generations {
		if p.skipped == nil {
			p.skipped = map[string][]string{}
		}
		if !slices.Contains(p.skipped[key], g) {
			p.skipped[key] = append(p.skipped[key], g)
		}
	}
}

// replaceDamaged gives each damaged payload of the page a placeholder. Unless
// that is allowed, it returns queue.ErrDamaged for the first.
func (p *page) replaceDamaged(allowed bool) error {
	for i, r := range p.records {
		var damaged []*core.Payload
		for m := range core.Refs(r.Key, r.Value) {
			for payload := range m.Payloads {
				if json.Valid(payload.Data) {
					continue
				}
				if !allowed {
					return fmt.Errorf("message %s/%s (%s): %w", m.Queue, m.ID, stateOf(m), queue.ErrDamaged)
				}
				damaged = append(damaged, payload)
				p.skip(r.Key, m.Generation)
			}
		}
		if damaged == nil {
			continue
		}
		p.records[i].Value = core.MapPayloads(r.Value, func(payload *core.Payload) *core.Payload {
			if slices.Contains(damaged, payload) {
				return &core.Payload{Size: int64(len(placeholder)), Data: []byte(placeholder)}
			}
			return payload
		})
	}
	return nil
}

const placeholder = "null"

// addSkipped notes the skipped messages of a page.
func (s *summary) addSkipped(p page) {
	for _, r := range p.records {
		for m := range core.Refs(r.Key, r.Value) {
			if slices.Contains(p.skipped[r.Key], m.Generation) {
				s.omitted.add(m)
				s.skipped = append(s.skipped, skippedMessage{core.SkippedOf(m), stateOf(m)})
			}
		}
	}
}

// report lists the skipped messages, and leaves them out of the totals.
func (s summary) report() Report {
	r := Report{Totals: s.Totals}
	r.Pending -= s.omitted.Pending
	r.Released -= s.omitted.Released
	r.Failed -= s.omitted.Failed
	r.Retained -= s.omitted.Retained
	r.PayloadBytes -= s.omitted.PayloadBytes
	for _, m := range s.skipped {
		r.Skipped = append(r.Skipped, Skipped{m.Queue, m.ID, m.Generation, m.state})
	}
	return r
}
