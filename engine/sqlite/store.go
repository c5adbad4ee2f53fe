package sqlite

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ncruces/go-sqlite3/vfs"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

var (
	_ queue.Store    = (*Store)(nil)
	_ queue.Resolver = (*Store)(nil)
)

// Options configures a store. The zero value is valid. A value out of range
// returns queue.ErrInvalid.
type Options struct {
	// MaxPayloadBytes limits the size of a payload, up to 32 MiB. Zero: 16 MiB.
	MaxPayloadBytes int

	// MaxPayloadDepth limits the nesting of arrays and objects, up to 10,000.
	// Zero: 512.
	MaxPayloadDepth int

	// PollInterval is how often blocked Wait and WaitDue calls read one row to
	// notice the commits of other handles and of EnqueueTx. The handle's own
	// commits wake them at once. Zero: 50 ms.
	PollInterval time.Duration

	// OnBusy is called repeatedly, from any goroutine, while a call waits for
	// another connection's lock. If it returns an error, the waiting calls fail
	// with it and change nothing. Nil: wait until the context ends.
	OnBusy func(waited time.Duration) error

	// Now replaces the clock, for tests. Blocked calls read it every
	// PollInterval. Nil: the wall clock, and the boot clock for leases.
	Now func() time.Time

	wrapLog func(vfs.File) vfs.File // tests inject faults through it
}

func (o Options) checked() (Options, error) {
	switch {
	case o.MaxPayloadBytes < 0 || o.MaxPayloadBytes > maxPayloadBytes:
		return o, fmt.Errorf("MaxPayloadBytes is %d, want 0 to %d: %w", o.MaxPayloadBytes, maxPayloadBytes, queue.ErrInvalid)
	case o.MaxPayloadDepth < 0 || o.MaxPayloadDepth > 10000:
		return o, fmt.Errorf("MaxPayloadDepth is %d, want 0 to 10000: %w", o.MaxPayloadDepth, queue.ErrInvalid)
	case o.PollInterval < 0:
		return o, fmt.Errorf("PollInterval is %v, want 0 or more: %w", o.PollInterval, queue.ErrInvalid)
	}
	o.MaxPayloadBytes = cmp.Or(o.MaxPayloadBytes, queue.DefaultMaxPayloadBytes)
	o.MaxPayloadDepth = cmp.Or(o.MaxPayloadDepth, queue.DefaultMaxPayloadDepth)
	o.PollInterval = cmp.Or(o.PollInterval, 50*time.Millisecond)
	return o, nil
}

// Store is a [queue.Store] in a SQLite database. It is safe for concurrent use.
type Store struct {
	*operations
	db *database
}

// operations provides the methods of queue.Store.
type operations = core.Store

// ID returns the store's random ID, which is part of every receipt.
func (s *Store) ID() string { return s.db.id }

// Verify runs SQLite's integrity check on the whole file, compares the indexes
// and counts with the messages, and checks every payload's checksum. It returns
// queue.ErrCorrupt for the first damage. It reads one snapshot, changes nothing
// and does not block writers.
func (s *Store) Verify(ctx context.Context) error {
	return s.db.read(ctx, func(c *conn, tx *core.Tx) error {
		defer c.raw.SetInterrupt(c.raw.SetInterrupt(ctx))
		err := tables.Verify(c, tx)
		return cmp.Or(ctx.Err(), err)
	})
}

// Close waits for the transactions in progress, but not for another
// connection's lock. Waiting and later calls return queue.ErrClosed. Leases stay
// valid. Close may be called more than once.
func (s *Store) Close() error { return s.db.close() }

// CollectGarbage implements [queue.Collector]. It does nothing: SQLite reuses the
// pages of finished messages.
func (s *Store) CollectGarbage(context.Context) (freed int64, err error) { return 0, nil }

// WaitGarbage implements [queue.Collector]. It blocks until ctx ends.
func (s *Store) WaitGarbage(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}
