package transfer

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// A page is a part of the record stream: some hundred records, with about
// core.ExportBytes of payloads at most. It may be empty.
type page struct {
	records []core.Record
	next    string // the cursor from which a copy can resume; empty after the last page
}

// A source produces the record stream.
type source interface {
	// read calls yield for each page, and returns yield's first error as it is.
	//
	// The records are primary records as core.Transfer.Export describes them: a
	// group follows its messages, and a queue's record follows all its other
	// records. They may have leases, and the destination derives the counts.
	read(ctx context.Context, yield func(page) error) error
}

// A sink consumes the record stream. Its records are portable: see core.Portable.
type sink interface {
	write(ctx context.Context, p page) error
}

// nowhere is the sink of a pass that only computes a summary.
type nowhere struct{}

func (nowhere) write(context.Context, page) error { return nil }

// move passes all records from a source to a sink, and releases their leases on
// the way. After each page it calls progress with the number of messages so far.
// It wraps the source's errors in a SourceError.
func move(ctx context.Context, from source, to sink, progress func(done int64)) (s summary, err error) {
	var sinkErr error
	err = from.read(ctx, func(p page) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		p.records = append(core.Cancellations(p.records), p.records...)
		for i, r := range p.records {
			s.add(r)
			p.records[i].Value = core.Portable(r.Value)
		}
		sinkErr = to.write(ctx, p)
		if sinkErr != nil {
			return sinkErr
		}
		progress(s.messages())
		return nil
	})
	if err != nil && sinkErr == nil {
		err = &SourceError{err}
	}
	return s, err
}

// summary describes a set of records, whatever their order.
type summary struct {
	Totals
	digest  [sha256.Size]byte // XOR of the records' hashes
	counted int64             // messages according to the queue records
}

func (s *summary) add(r core.Record) {
	hashed := core.Portable(r.Value)
	switch v := hashed.(type) { // the destination derives the counts
	case core.Queue:
		s.Queues++
		s.counted += v.Counts.Ready + v.Counts.Failed
		v.Counts = core.Counts{}
		hashed = v
	case core.Group:
		v.Pending = 0
		hashed = v
	}
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode([]any{r.Key, hashed}) // plain data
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

func countMessages(records []core.Record) (n int64) {
	for _, r := range records {
		for range core.Refs(r.Key, r.Value) {
			n++
		}
	}
	return n
}
