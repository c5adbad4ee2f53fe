package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
)

// ErrInUse is returned when another program uses or changes the source of a
// salvage. Stop it and try again.
var ErrInUse = salvage.ErrInUse

// ProvenCounts counts the messages that keep their state in a salvage.
type ProvenCounts struct {
	Pending  int64 `json:"pending"`  // including Released
	Released int64 `json:"released"` // processing in the source
	Failed   int64 `json:"failed"`
	Retained int64 `json:"retained"`

	// Removed counts those whose clear or cancellation had begun. The salvage
	// completes it.
	Removed int64 `json:"removed"`
}

// LostCounts counts what is in a salvage's lost-and-found file.
type LostCounts struct {
	Payloads  int64 `json:"payloads"`  // without a record, including finished ones
	Objects   int64 `json:"objects"`   // damaged files or values
	Messages  int64 `json:"messages"`  // records whose payload is damaged
	Schedules int64 `json:"schedules"` // that may have been changed or deleted
}

// SalvageReport says what became of the contents of a damaged store.
type SalvageReport struct {
	// Proven counts the messages that keep their state.
	Proven ProvenCounts `json:"proven"`

	// Doubtful counts the messages that may have been finished or replaced. They
	// are failed, with Entry.Doubtful.
	Doubtful int64 `json:"doubtful"`

	// FailedParents counts the proven parents that were failed for a required child
	// that is doubtful or lost.
	FailedParents int64 `json:"failed_parents"`

	// Lost counts what is in the lost-and-found file.
	Lost LostCounts `json:"lost_and_found"`

	// MayLackMessages is set if damage may have taken the records of unfinished
	// messages. What is left of those is in the lost-and-found file.
	MayLackMessages bool `json:"may_lack_messages"`

	// MayLackQueues is set if damage may have taken whole queues, with their
	// settings and pauses. Such a queue is not listed, and is not paused.
	MayLackQueues bool `json:"may_lack_queues"`

	Queues []SalvagedQueue `json:"queues"` // by name; all are paused
	Damage []string        `json:"damage"` // one line for each defect in the records
}

// SalvagedQueue describes a queue of the new store.
type SalvagedQueue struct {
	Name      string `json:"name"`
	WasPaused bool   `json:"was_paused"` // in the source
	Doubtful  bool   `json:"doubtful"`   // its settings and cursor may be old or missing
}

// Salvage fills an empty store with what is left of a damaged one, and rebuilds the
// indexes and counts. It never writes to from. Stop the source's clients first.
//
// A message whose latest state is proven keeps it, except that a processing one
// becomes pending. One that may have been finished or replaced becomes a failed
// message with Entry.Doubtful. Payloads without a record and damaged objects go to a
// new file at the path lostAndFound, never into a queue. All queues start paused.
// docs/reference/salvage.md has the rules and the format of that file.
//
// On nil the file and the store are durable, and the store is verified and open.
// After an error or a crash the store stays closed, and Salvage may be called again
// with a newly opened source: it then starts over. Errors include [ErrInUse],
// queue.ErrNotEmpty, queue.ErrVersion, and fs.ErrExist if lostAndFound exists with
// other content.
//
// Unlike the other transfers, Salvage holds all records in memory, without their
// payloads.
func Salvage(ctx context.Context, from queue.DamagedStore, to queue.Store, lostAndFound string, o Options) (SalvageReport, error) {
	src, ok := from.(salvage.Source)
	if !ok {
		return SalvageReport{}, &queue.FieldError{Field: "from", Reason: fmt.Sprintf("is a %T; open the store with OpenDamaged", from), Err: queue.ErrInvalid}
	}
	if lostAndFound == "" {
		return SalvageReport{}, &queue.FieldError{Field: "lostAndFound", Reason: "is empty; give the path of a new file", Err: queue.ErrInvalid}
	}
	o = o.withDefaults()
	dst, err := endpointOf(to)
	if err != nil {
		return SalvageReport{}, err
	}
	id, err := src.StoreID(ctx)
	if err != nil {
		return SalvageReport{}, &SourceError{err}
	}
	if id == dst.id {
		return SalvageReport{}, sameStoreError(id)
	}
	if err := closeIfNew(ctx, dst, o); err != nil {
		return SalvageReport{}, err
	}
	remains, err := src.Read(ctx)
	if err != nil {
		return SalvageReport{}, &SourceError{err}
	}
	if err := cmp.Or(
		salvage.CheckLostPath("lostAndFound", lostAndFound, remains.Path),
		salvage.CheckLostPath("lostAndFound", lostAndFound, dst.DatabaseFile()),
	); err != nil {
		return SalvageReport{}, err
	}
	result, err := salvage.Rebuild(ctx, src, remains, time.Now().UnixMilli())
	if err != nil {
		return SalvageReport{}, &SourceError{err}
	}
	// The file comes first, so that an open store implies a complete one.
	lost, err := salvage.WriteLost(ctx, lostAndFound, src, result, o.sync)
	if err != nil {
		return SalvageReport{}, err
	}
	_, err = load(ctx, salvageSource{src, result.Records, o.pageSize}, dst, o)
	if errors.Is(err, ErrInUse) { // the file is out of date, and would be in the way of the next run
		err = errors.Join(err, os.Remove(lostAndFound))
	}
	if err != nil {
		return SalvageReport{}, err
	}
	return newSalvageReport(result.Counts, lost, remains.Damage), nil
}

// closeIfNew marks a new destination before the source is read: an empty store
// would look like the result.
func closeIfNew(ctx context.Context, to endpoint, o Options) error {
	d, err := newDestination(ctx, to, o)
	switch {
	case err != nil:
		return err
	case d.used:
		return errUsed
	case d.stored != "" || d.unconfirmed:
		return nil
	}
	return d.commit(ctx, nil)
}

func newSalvageReport(n salvage.Counts, lost map[salvage.Kind]int64, damage []string) SalvageReport {
	r := SalvageReport{Doubtful: n.Doubtful, FailedParents: n.FailedParents, Queues: []SalvagedQueue{}, Damage: append([]string{}, damage...)}
	r.MayLackMessages = n.MayLackMessages
	r.MayLackQueues = n.MayLackQueues
	r.Proven.Pending = n.Pending
	r.Proven.Released = n.Released
	r.Proven.Failed = n.Failed
	r.Proven.Retained = n.Retained
	r.Proven.Removed = n.Ended
	r.Lost.Payloads = lost[salvage.Payload] + lost[salvage.Payloads]
	r.Lost.Objects = lost[salvage.Object]
	r.Lost.Messages = lost[salvage.Message]
	r.Lost.Schedules = lost[salvage.Schedule]
	for _, q := range n.Queues {
		r.Queues = append(r.Queues, SalvagedQueue(q))
	}
	return r
}

// salvageSource streams rebuilt records, and reads their payloads on the way.
type salvageSource struct {
	store    salvage.Source
	records  []core.Record
	pageSize int
}

func (s salvageSource) read(ctx context.Context, yield func(page) error) error {
	for rest := s.records; len(rest) > 0; {
		var p page
		for size := int64(0); len(rest) > 0 && len(p.records) < s.pageSize && size < core.ExportBytes; rest = rest[1:] {
			r, n, err := salvage.WithPayloads(ctx, s.store, rest[0])
			if err != nil {
				return err
			}
			p.records = append(p.records, r)
			size += n
		}
		if len(rest) > 0 {
			p.next = rest[0].Key
		}
		if err := yield(p); err != nil {
			return err
		}
	}
	return s.store.Unchanged(ctx)
}
