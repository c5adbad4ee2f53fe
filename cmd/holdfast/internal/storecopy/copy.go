// Package storecopy copies a stopped store into an empty one. It imports no
// engine, and holds one page of records in memory.
//
// A copy closes the destination with a marker, computes a digest of the source,
// copies the records, and computes a digest of the destination. It removes the
// marker only if the digests are equal and the source has not changed.
//
// Each page is committed together with a new marker, which holds the cursor.
// That commit requires the previous marker, so no page is applied twice, and a
// run stops when another one has taken over.
package storecopy

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

var (
	// ErrSourceChanged is returned when the source is not as the copy found it.
	ErrSourceChanged = errors.New("the source has changed")

	// ErrMismatch is returned when the destination does not read back as written.
	ErrMismatch = errors.New("the copy differs from the source")

	// ErrOpenImport is returned when the source has an unfinished v1 import.
	ErrOpenImport = errors.New("an import is unfinished")

	// ErrUnconfirmed is returned when the source's last commit may not be durable.
	ErrUnconfirmed = errors.New("the source needs recovery")
)

// SourceError wraps an error that concerns the source, not the destination.
type SourceError struct{ error }

func (e SourceError) Unwrap() error { return e.error }

// Store is one side of a copy.
type Store struct {
	core.Transfer
	ID string
}

// Phase names a pass over the records.
type Phase string

// The phases, in order.
const (
	Checking   Phase = "checking"   // the source; the total is unknown
	Discarding Phase = "discarding" // an earlier copy; the total is unknown
	Copying    Phase = "copying"
	Verifying  Phase = "verifying"
)

// Options configures Copy. The zero value is valid.
type Options struct {
	// Restart discards an unfinished copy instead of resuming it.
	Restart bool

	// PageSize is the number of records per step. Zero: 500.
	PageSize int

	// Progress, if not nil, is called after each step with numbers of messages.
	Progress func(phase Phase, done, total int64)

	// Recover makes the destination's last commit durable. It is called only if
	// that is unconfirmed and the destination holds nothing but a copy. It may
	// be nil for an engine whose reads are always confirmed.
	Recover func(context.Context) error
}

// Report describes a verified copy.
type Report struct {
	Totals
	Resumed       bool `json:"resumed"`
	AlreadyCopied bool `json:"already_copied"` // an earlier run had finished
}

// marker is the state of an unfinished copy.
type marker struct {
	Run      string `json:"run"`               // random, to lock out earlier runs
	Source   string `json:"source,omitzero"`   // ID and digest; empty: discard any records
	Cursor   string `json:"cursor,omitzero"`   // of the source's next page
	Messages int64  `json:"messages,omitzero"` // copied so far
	Copied   bool   `json:"copied,omitzero"`   // only verification remains
}

type copier struct {
	Options
	from, to Store
	revision uint64 // of the source
	marker   marker
	stored   string // the marker in the destination
}

// Copy copies from into to, or resumes doing so. It never writes to from. On nil
// the copy is durable, verified and open. After an error Copy may be called
// again; after ErrSourceChanged and ErrMismatch, with Restart.
func Copy(ctx context.Context, from, to Store, o Options) (Report, error) {
	if from.ID == to.ID {
		return Report{}, fmt.Errorf("the source and the destination are the same store, %s: %w", from.ID, queue.ErrInvalid)
	}
	o.PageSize = cmp.Or(o.PageSize, 500)
	if o.Progress == nil {
		o.Progress = func(Phase, int64, int64) {}
	}
	first, err := from.Export(ctx, "", 1)
	c := &copier{Options: o, from: from, to: to, revision: first.Revision}
	if err := cmp.Or(err, c.checkSource(first)); err != nil {
		return Report{}, SourceError{err}
	}
	found, err := c.nextRecords(ctx)
	if err != nil {
		return Report{}, err
	}
	report := Report{AlreadyCopied: found.Marker == "" && len(found.Records) > 0}
	if report.AlreadyCopied {
		report.Totals, err = c.compareFinished(ctx)
	}
	if err != nil {
		return report, err
	}
	if found.Unconfirmed {
		if err := c.Recover(ctx); err != nil {
			return report, err
		}
	}
	if report.AlreadyCopied {
		return report, nil
	}
	c.stored = found.Marker
	if c.stored != "" && !c.Restart {
		if err := json.Unmarshal([]byte(c.stored), &c.marker); err != nil {
			return Report{}, fmt.Errorf("%w: its marker is unreadable: %v", ErrMismatch, err)
		}
	}
	c.marker.Run = rand.Text()
	report.Resumed = c.marker.Source != ""
	report.Totals, err = c.run(ctx)
	return report, err
}

// compareFinished accepts a used destination only if it equals the source. A run
// that was killed after its last commit leaves it so.
func (c *copier) compareFinished(ctx context.Context) (Totals, error) {
	want, err := c.scanSource(ctx)
	if err != nil {
		return want.Totals, err
	}
	err = c.verify(ctx, want)
	if errors.Is(err, ErrMismatch) {
		err = fmt.Errorf("the destination is not a new, empty store: %w", queue.ErrNotEmpty)
	}
	return want.Totals, err
}

func (c *copier) run(ctx context.Context) (Totals, error) {
	// Close a new destination before the long scan: it would look complete.
	fresh := c.stored == ""
	if fresh {
		if err := c.commit(ctx, nil); err != nil {
			return Totals{}, err
		}
	}
	want, err := c.scanSource(ctx)
	if fresh && (errors.Is(err, queue.ErrDamaged) || errors.Is(err, queue.ErrNeedsOperator) || errors.Is(err, ErrOpenImport)) {
		err = errors.Join(err, c.open(ctx)) // a refusal leaves the destination as it was
	}
	if err != nil {
		return Totals{}, err
	}
	switch source := fmt.Sprintf("%s %x", c.from.ID, want.digest); c.marker.Source {
	case "":
		err = c.discard(ctx)
		c.marker.Source = source
	case source:
	default:
		err = fmt.Errorf("%w since the unfinished copy began, or is another store", ErrSourceChanged)
	}
	for err == nil && !c.marker.Copied {
		err = c.copyPage(ctx, want.messages())
	}
	if err != nil {
		return Totals{}, err
	}
	if err := c.verify(ctx, want); err != nil {
		return Totals{}, err
	}
	return want.Totals, c.open(ctx) // the commit point
}

// commit writes records and c.marker to the destination.
func (c *copier) commit(ctx context.Context, records []core.Record) error {
	text, _ := json.Marshal(c.marker) // plain data
	old := c.stored
	c.stored = string(text)
	return c.to.Import(ctx, old, c.stored, records)
}

func (c *copier) open(ctx context.Context) error { return c.to.Import(ctx, c.stored, "", nil) }

// nextRecords returns the destination's first page that has records, or its last.
func (c *copier) nextRecords(ctx context.Context) (page core.Exported, err error) {
	for {
		page, err = c.to.Export(ctx, page.Next, c.PageSize)
		if err != nil || len(page.Records) > 0 || page.Next == "" {
			return page, err
		}
	}
}

// discard deletes the records of an earlier copy.
func (c *copier) discard(ctx context.Context) error {
	for done := int64(0); ; {
		page, err := c.nextRecords(ctx)
		if err != nil || len(page.Records) == 0 {
			return err
		}
		done += countMessages(page)
		for i := range page.Records {
			page.Records[i].Value = nil
		}
		if err := c.commit(ctx, page.Records); err != nil {
			return err
		}
		c.Progress(Discarding, done, 0)
	}
}

func (c *copier) copyPage(ctx context.Context, total int64) error {
	page, err := c.readSource(ctx, c.marker.Cursor, c.PageSize)
	if err != nil {
		return err
	}
	for i, r := range page.Records {
		page.Records[i].Value = core.Portable(r.Value)
	}
	c.marker.Cursor = page.Next
	c.marker.Copied = page.Next == ""
	c.marker.Messages += countMessages(page)
	if err := c.commit(ctx, page.Records); err != nil {
		return err
	}
	c.Progress(Copying, c.marker.Messages, total)
	return nil
}

func countMessages(page core.Exported) (n int64) {
	for _, r := range page.Records {
		for range core.Refs(r.Key, r.Value) {
			n++
		}
	}
	return n
}
