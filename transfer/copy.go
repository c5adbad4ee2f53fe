package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// Copy copies a store whose clients are stopped into an empty one, or resumes
// doing so. It never writes to from. Processing messages are pending in the copy,
// and those attempts are not counted. The copy refuses the source's receipts.
//
// On nil the copy is durable, verified and open. After an error Copy may be
// called again; after [ErrSourceChanged] and [ErrMismatch], with Options.Restart.
// Other errors include queue.ErrNotEmpty, queue.ErrDamaged (see
// Options.SkipDamaged), queue.ErrImporting and [ErrUnconfirmed].
func Copy(ctx context.Context, from, to queue.Store, o Options) (Report, error) {
	src, err := endpointOf(from)
	if err != nil {
		return Report{}, err
	}
	dst, err := endpointOf(to)
	if err != nil {
		return Report{}, err
	}
	return copyStore(ctx, src, dst, o)
}

// A copier reads the source twice. The digest from the first pass tells whether
// an unfinished copy is of the same records and may be resumed.
type copier struct {
	Options
	from   storeSource
	fromID string
	to     *destination
}

func copyStore(ctx context.Context, from, to endpoint, o Options) (report Report, err error) {
	if from.id == to.id {
		return Report{}, sameStoreError(from.id)
	}
	c := &copier{Options: o.withDefaults(), fromID: from.id}
	c.from, err = newStoreSource(ctx, from, c.Options)
	if err != nil {
		return Report{}, err
	}
	c.to, err = newDestination(ctx, to, c.Options)
	if err != nil {
		return Report{}, err
	}
	if c.to.used {
		return c.compareFinished(ctx)
	}
	if err := c.to.recover(ctx); err != nil {
		return Report{}, err
	}
	if c.to.stored != "" && !c.Restart {
		run := c.to.marker.Run
		if err := json.Unmarshal([]byte(c.to.stored), &c.to.marker); err != nil {
			return Report{}, fmt.Errorf("%w: its marker is unreadable: %v", ErrMismatch, err)
		}
		c.to.marker.Run = run
	}
	resumed := c.to.marker.Source != ""
	report, err = c.run(ctx)
	report.Resumed = resumed
	return report, err
}

// compareFinished accepts a used destination only if it equals the source. A run
// that was killed after its last commit leaves it so.
func (c *copier) compareFinished(ctx context.Context) (Report, error) {
	want, err := c.scanSource(ctx)
	if err != nil {
		return Report{}, err
	}
	err = c.verify(ctx, want)
	if errors.Is(err, ErrMismatch) {
		return Report{}, errUsed
	}
	if err != nil {
		return Report{}, err
	}
	return Report{Totals: want.Totals, AlreadyCopied: true}, c.to.recover(ctx)
}

func (c *copier) run(ctx context.Context) (Report, error) {
	// Close a new destination before the long scan: it would look complete.
	fresh := c.to.stored == ""
	if fresh {
		if err := c.to.commit(ctx, nil); err != nil {
			return Report{}, err
		}
	}
	want, err := c.scanSource(ctx)
	if fresh && (errors.Is(err, queue.ErrDamaged) || errors.Is(err, queue.ErrNeedsOperator) || errors.Is(err, queue.ErrImporting)) {
		err = errors.Join(err, c.to.open(ctx, nil)) // a refusal leaves the destination as it was
	}
	if err != nil {
		return Report{}, err
	}
	switch source := fmt.Sprintf("%s %x", c.fromID, want.digest); c.to.marker.Source {
	case "":
		if err := c.to.discard(ctx); err != nil {
			return Report{}, err
		}
		c.to.marker = marker{Run: c.to.marker.Run, Source: source}
	case source:
	default:
		return Report{}, fmt.Errorf("%w since the unfinished copy began, or is another store", ErrSourceChanged)
	}
	if !c.to.marker.Copied {
		rest := c.from
		rest.start = c.to.marker.Cursor
		_, err := move(ctx, withoutImports{rest}, c.to, c.Options, func(int64) { c.Progress(Copying, c.to.marker.Messages, want.messages()) })
		if err != nil {
			return Report{}, err
		}
	}
	if !c.to.marker.Verified {
		if err := c.verify(ctx, want); err != nil {
			return Report{}, err
		}
	}
	return want.report(), c.to.open(ctx, want.skipped)
}

func (c *copier) scanSource(ctx context.Context) (summary, error) {
	s, err := move(ctx, withoutImports{c.from}, nowhere{}, c.Options, func(done int64) { c.Progress(Checking, done, 0) })
	if err != nil {
		return s, err
	}
	return s, s.checkCounts()
}

// verify reads the destination back, then checks that the source is unchanged.
func (c *copier) verify(ctx context.Context, want summary) error {
	if err := c.to.verify(ctx, want); err != nil {
		return err
	}
	if _, err := c.from.export(ctx, "", 1); err != nil {
		return &SourceError{err}
	}
	return nil
}
