package storecopy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"fmt"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Totals counts what a copy carries.
type Totals struct {
	Queues       int64 `json:"queues"`
	Pending      int64 `json:"pending"`  // including Released
	Released     int64 `json:"released"` // processing in the source
	Failed       int64 `json:"failed"`
	Retained     int64 `json:"retained,omitempty"` // finished messages that are kept
	PayloadBytes int64 `json:"payload_bytes"`
}

func (t Totals) messages() int64 { return t.Pending + t.Failed + t.Retained }

// summary describes a set of records, whatever their order.
type summary struct {
	Totals
	digest  [sha256.Size]byte // XOR of the records' hashes
	counted int64             // messages according to the queue records
}

func (s *summary) add(r core.Record) {
	portable := core.Portable(r.Value)
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode([]any{r.Key, portable}) // plain data
	if q, ok := portable.(core.Queue); ok {
		s.Queues++
		s.counted += q.Counts.Ready + q.Counts.Failed
	}
	for m := range core.Refs(r.Key, r.Value) {
		for p := range m.Payloads {
			hash.Write(p.Data)
		}
		s.PayloadBytes += m.Payload.Size
		switch {
		case m.Retained():
			s.Retained++
		case m.State == queue.Failed:
			s.Failed++
		case m.State == queue.Processing:
			s.Released++
			fallthrough
		default:
			s.Pending++
		}
	}
	subtle.XORBytes(s.digest[:], s.digest[:], hash.Sum(nil))
}

type exportFunc func(ctx context.Context, after string, limit int) (core.Exported, error)

func (c *copier) scan(ctx context.Context, export exportFunc, phase Phase, total int64) (s summary, err error) {
	for page := (core.Exported{}); ; {
		page, err = export(ctx, page.Next, c.PageSize)
		if err != nil {
			return s, err
		}
		for _, r := range page.Records {
			s.add(r)
		}
		c.Progress(phase, s.messages(), total)
		if page.Next == "" {
			return s, nil
		}
	}
}

func (c *copier) scanSource(ctx context.Context) (summary, error) {
	s, err := c.scan(ctx, c.readSource, Checking, 0)
	if err != nil {
		return s, err
	}
	if n := s.Pending + s.Failed; s.counted != n {
		return s, SourceError{fmt.Errorf("the source has %d messages, but its queue counts add up to %d: %w", n, s.counted, queue.ErrCorrupt)}
	}
	return s, nil
}

// verify reads the destination back, then checks that the source is unchanged.
func (c *copier) verify(ctx context.Context, want summary) error {
	got, err := c.scan(ctx, func(ctx context.Context, after string, limit int) (core.Exported, error) {
		page, err := c.to.Export(ctx, after, limit)
		if err != nil {
			return page, err
		}
		if page.Marker != c.stored {
			return page, core.ErrMarker
		}
		return page, nil
	}, Verifying, want.messages())
	if err != nil {
		return err
	}
	want.Released = 0
	if got != want {
		return fmt.Errorf("%w: it has %d messages and digest %.8x, but the source has %d and %.8x",
			ErrMismatch, got.messages(), got.digest, want.messages(), want.digest)
	}
	_, err = c.readSource(ctx, "", 1)
	return err
}

func (c *copier) readSource(ctx context.Context, after string, limit int) (core.Exported, error) {
	page, err := c.from.Export(ctx, after, limit)
	if err := cmp.Or(err, c.checkSource(page)); err != nil {
		return page, SourceError{err}
	}
	page.Records = append(core.Cancellations(page.Records), page.Records...)
	return page, nil
}

// checkSource returns an error if a page of the source must not be copied.
func (c *copier) checkSource(page core.Exported) error {
	switch {
	case page.Marker != "":
		return core.ErrCopying
	case page.Unconfirmed:
		return ErrUnconfirmed
	case page.Revision != c.revision:
		return fmt.Errorf("%w during the copy, from revision %d to %d", ErrSourceChanged, c.revision, page.Revision)
	}
	for _, r := range page.Records {
		if q, ok := r.Value.(core.Queue); ok && q.Import.Token != "" {
			return fmt.Errorf("%s: %w", r.Key, ErrOpenImport)
		}
		for m := range core.Refs(r.Key, r.Value) {
			for p := range m.Payloads {
				if len(p.Data) == 0 {
					return fmt.Errorf("message %s/%s (%s): %w", m.Queue, m.ID, m.State, queue.ErrDamaged)
				}
			}
		}
	}
	return nil
}
