package transfer

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"

	"example.com/holdfast/internal/core"
)

// A page is a part of the record stream: some hundred records, with about
// core.ExportBytes of payloads at most. It may be empty.
type page struct {
	records []core.Record
	next    string // the cursor from which a copy can resume; empty after the last page

	// skipped holds, by key, the generations that have a placeholder for a payload.
	skipped map[string][]string
}

// A source produces the record stream.
type source interface {
	// read calls yield for each page, and returns yield's first error as it is.
	//
	// The records are primary records as core.Transfer.Export describes them: a
	// group follows its messages, and a queue's record follows all its other
	// records. They may have leases and damaged payloads. The destination derives
	// the counts.
	read(ctx context.Context, yield func(page) error) error
}

// A sink consumes the record stream. Its records are portable: see core.Portable.
type sink interface {
	write(ctx context.Context, p page) error
}

// nowhere is the sink of a pass that only computes a summary.
type nowhere struct{}

func (nowhere) write(context.Context, page) error { return nil }

// move passes all records from a source to a sink. On the way it releases their
// leases and deals with damaged payloads. After each page it calls progress with
// the number of messages so far. It wraps the source's errors in a SourceError.
func move(ctx context.Context, from source, to sink, o Options, progress func(done int64)) (s summary, err error) {
	var sinkErr error
	err = from.read(ctx, func(p page) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := p.replaceDamaged(o.SkipDamaged); err != nil {
			return err
		}
		s.addSkipped(p)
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

	skipped []skippedMessage
	omitted Totals // the part of Totals that is skipped
}

func (s *summary) add(r core.Record) {
	portable := core.Portable(r.Value)
	if q, ok := portable.(core.Queue); ok {
		s.Queues++
		s.counted += q.Counts.Ready + q.Counts.Failed
	}
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode([]any{r.Key, core.WithoutCounts(portable)}) // plain data
	for m := range core.Refs(r.Key, r.Value) {
		for p := range m.Payloads {
			hash.Write(p.Data)
		}
		s.Totals.add(m)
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
