package transfer

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// A destination is the sink that fills a store. It keeps the store closed with a
// marker until open removes that.
//
// Each page is committed together with a new marker. That commit requires the
// previous marker, so no page is applied twice, and a run stops when another one
// has taken over.
type destination struct {
	endpoint
	Options
	marker marker
	stored string // the marker in the store

	used        bool // it has records and no marker
	unconfirmed bool // it needs recovery
}

// marker is the state of an unfinished transfer. Only a copy resumes from it.
type marker struct {
	Run      string `json:"run"`               // random, to lock out earlier runs
	Source   string `json:"source,omitzero"`   // ID and digest; empty: discard any records
	Cursor   string `json:"cursor,omitzero"`   // of the source's next page
	Messages int64  `json:"messages,omitzero"` // written so far
	Copied   bool   `json:"copied,omitzero"`   // only verification remains
	Verified bool   `json:"verified,omitzero"` // only dropping skipped messages remains
}

var errUsed = fmt.Errorf("the destination is not a new, empty store: %w", queue.ErrNotEmpty)

// load fills an empty store, or one that holds an interrupted transfer, from a
// source that is read once. On nil the store is durable, verified and open.
func load(ctx context.Context, from source, to endpoint, o Options) (Report, error) {
	d, s, err := fillClosed(ctx, from, to, o.withDefaults())
	if err != nil {
		return Report{}, err
	}
	return s.report(), d.open(ctx, s.skipped)
}

// fillClosed is like load, but leaves the verified store closed.
func fillClosed(ctx context.Context, from source, to endpoint, o Options) (d *destination, s summary, err error) {
	d, err = newDestination(ctx, to, o)
	if err != nil {
		return nil, s, err
	}
	if d.used {
		return nil, s, errUsed
	}
	if err := d.recover(ctx); err != nil {
		return nil, s, err
	}
	if err := d.commit(ctx, nil); err != nil {
		return nil, s, err
	}
	if err := d.discard(ctx); err != nil {
		return nil, s, err
	}
	s, err = move(ctx, from, d, o, func(done int64) { o.Progress(Copying, done, 0) })
	if err != nil {
		return nil, s, err
	}
	return d, s, d.verify(ctx, s)
}

// newDestination examines a store and changes nothing.
func newDestination(ctx context.Context, to endpoint, o Options) (*destination, error) {
	d := &destination{endpoint: to, Options: o, marker: marker{Run: rand.Text()}}
	found, err := d.nextRecords(ctx)
	if err != nil {
		return nil, err
	}
	d.stored = found.Marker
	d.used = found.Marker == "" && len(found.Records) > 0
	d.unconfirmed = found.Unconfirmed
	return d, nil
}

// recover makes the last commit of a killed transfer durable. The caller has
// checked that the store holds nothing else.
func (d *destination) recover(ctx context.Context) error {
	if !d.unconfirmed || d.file == nil {
		return nil
	}
	_, err := d.file.Recover(ctx)
	return err
}

func (d *destination) write(ctx context.Context, p page) error {
	d.marker.Cursor = p.next
	d.marker.Copied = p.next == ""
	d.marker.Messages += countMessages(p.records)
	return d.commit(ctx, p.records)
}

// commit writes records and d.marker.
func (d *destination) commit(ctx context.Context, records []core.Record) error {
	text, _ := json.Marshal(d.marker) // plain data
	old := d.stored
	d.stored = string(text)
	return d.Import(ctx, old, d.stored, records)
}

// dropStep is the number of skipped messages that one commit ends.
const dropStep = 50

// open ends the skipped messages of a verified store and removes its marker.
func (d *destination) open(ctx context.Context, skipped []skippedMessage) error {
	if len(skipped) > 0 { // from now on the store differs from the source
		d.marker.Verified = true
		if err := d.commit(ctx, nil); err != nil {
			return err
		}
	}
	for step := range slices.Chunk(skipped, dropStep) {
		var list []core.Skipped
		for _, m := range step {
			list = append(list, m.Skipped)
		}
		if err := d.Drop(ctx, d.stored, list); err != nil {
			return err
		}
	}
	return d.Import(ctx, d.stored, "", nil) // the commit point of a transfer
}

// nextRecords returns the first page that has records, or the last page.
func (d *destination) nextRecords(ctx context.Context) (exported core.Exported, err error) {
	for {
		exported, err = d.Export(ctx, exported.Next, d.pageSize)
		if err != nil || len(exported.Records) > 0 || exported.Next == "" {
			return exported, err
		}
	}
}

// discard deletes the records of an earlier transfer.
func (d *destination) discard(ctx context.Context) error {
	for done := int64(0); ; {
		exported, err := d.nextRecords(ctx)
		if err != nil || len(exported.Records) == 0 {
			return err
		}
		done += countMessages(exported.Records)
		for i := range exported.Records {
			exported.Records[i].Value = nil
		}
		if err := d.commit(ctx, exported.Records); err != nil {
			return err
		}
		d.Progress(Discarding, done, 0)
	}
}

// verify reads the store back, and returns ErrMismatch if it differs from want.
func (d *destination) verify(ctx context.Context, want summary) error {
	var got summary
	for cursor := ""; ; {
		exported, err := d.Export(ctx, cursor, d.pageSize)
		if err != nil {
			return err
		}
		if exported.Marker != d.stored {
			return core.ErrMarker
		}
		for _, r := range exported.Records {
			got.add(r)
		}
		d.Progress(Verifying, got.messages(), want.messages())
		cursor = exported.Next
		if cursor == "" {
			break
		}
	}
	want.Released = 0
	if got.Totals != want.Totals || got.digest != want.digest || got.counted != want.Pending+want.Failed {
		return fmt.Errorf("%w: it has %d messages and digest %.8x, but the source has %d and %.8x",
			ErrMismatch, got.messages(), got.digest, want.messages(), want.digest)
	}
	return nil
}
