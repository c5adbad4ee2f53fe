package sqlite

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Options configures a store. The zero value is valid. A value out of range
// returns queue.ErrInvalid.
type Options struct {
	// MaxPayloadBytes limits the size of a payload, up to 32 MiB. Zero: 16 MiB.
	MaxPayloadBytes int

	// MaxPayloadDepth limits the nesting of arrays and objects, up to 10,000.
	// Zero: 512.
	MaxPayloadDepth int

	// BusyTimeout is how long a call waits for a connection from the pool and for
	// SQLite's write lock before it returns queue.ErrUnavailable. Negative: until the context
	// ends. Zero: 10 s.
	BusyTimeout time.Duration

	// OnBusy is called repeatedly, from any goroutine, while a call waits for
	// another connection's lock. If it returns an error, the waiting calls fail
	// with it and change nothing. It may be nil.
	OnBusy func(waited time.Duration) error

	// PollInterval is how often the store reads one row, while a Wait or WaitDue
	// call is blocked, to notice the commits of other handles and of EnqueueTx.
	// The handle's own commits wake those calls at once. Zero: on Linux, after
	// each write to the database and every 30 s; elsewhere every 50 ms. With
	// zero, a handle that keeps losing messages to other handles reacts up to 50 ms
	// later. Set it in a testing/synctest bubble, which cannot wait for file events.
	PollInterval time.Duration

	// NoUpgrade leaves the schema of an earlier release as it is. Such a store can
	// be read, and a change returns queue.ErrVersion until another handle has
	// upgraded it. Set it in a tool that must not stop the programs of that
	// release. False: opening upgrades the schema.
	NoUpgrade bool

	// CloseDB makes Close also close the *sql.DB.
	CloseDB bool

	// Now replaces the clock, for tests. Blocked calls read it every
	// PollInterval, which then defaults to 50 ms. Nil: the wall clock, and the
	// boot clock for leases.
	Now func() time.Time

	// Uptime is for tests that set Now. It identifies the current boot and gives
	// the time since then, by which leases are measured. Nil: they follow Now.
	Uptime func() (bootID string, sinceBoot time.Duration)

	// ForRestore makes a store that this call creates refuse everything but a
	// restore, copy or salvage, from its first commit. A crash before that begins
	// then leaves no empty store that looks restored.
	ForRestore bool
}

// maxPayloadBytes keeps an insert, which can take four times the payload, within
// the 256 MiB that a connection of ncruces/go-sqlite3 may use.
const maxPayloadBytes = 32 << 20

func (o Options) checked() (Options, error) {
	switch {
	case o.MaxPayloadBytes < 0 || o.MaxPayloadBytes > maxPayloadBytes:
		return o, fmt.Errorf("MaxPayloadBytes is %d, want 0 to %d: %w", o.MaxPayloadBytes, maxPayloadBytes, queue.ErrInvalid)
	case o.MaxPayloadDepth < 0 || o.MaxPayloadDepth > 10000:
		return o, fmt.Errorf("MaxPayloadDepth is %d, want 0 to 10000: %w", o.MaxPayloadDepth, queue.ErrInvalid)
	case o.PollInterval < 0:
		return o, fmt.Errorf("PollInterval is %v, want 0 or more: %w", o.PollInterval, queue.ErrInvalid)
	}
	o.MaxPayloadBytes = cmp.Or(o.MaxPayloadBytes, rules.DefaultMaxPayloadBytes)
	o.MaxPayloadDepth = cmp.Or(o.MaxPayloadDepth, rules.DefaultMaxPayloadDepth)
	o.BusyTimeout = cmp.Or(o.BusyTimeout, 10*time.Second)
	if o.Now != nil {
		o.PollInterval = cmp.Or(o.PollInterval, pollWithoutEvents)
	}
	return o, nil
}

// Store is a [queue.Store] in a SQLite database. It is safe for concurrent use.
//
// Any handle of the store may call Resolve, until 64 other handles have
// committed. Close, which may be repeated, leaves the *sql.DB open unless
// Options.CloseDB is set.
type Store struct {
	queue.Store
	db *database
}

// operations is the queue.Store that a Store embeds. It has the methods of the
// core, and declares those that this engine implements itself.
type operations struct {
	*core.Store
	handle *Store
	db     *database
}

// Unwrap implements queue.Store.
func (s operations) Unwrap() queue.Store { return s.handle }

// Transfer gives package transfer access to the stored records. Applications
// call that package instead.
func (s *Store) Transfer() core.Transfer { return core.NewTransfer(s.db) }

// ID returns the store's random ID, which is part of every receipt.
func (s operations) ID() string { return s.db.id }

// Verify runs SQLite's integrity check on the whole file, compares the indexes
// and counts with the messages, and checks every payload's checksum. It returns
// the first fault: queue.ErrDamaged if that is a payload, which affects only its
// message, and otherwise queue.ErrCorrupt. It reads one snapshot, changes nothing
// and does not block writers.
func (s *Store) Verify(ctx context.Context) error {
	return s.db.read(ctx, func(c *conn, tx *core.Tx) error {
		c.interrupt = ctx
		err := tables.Verify(c, tx)
		return cmp.Or(ctx.Err(), err)
	})
}

// Close waits for the transactions in progress, but not for another
// connection's lock. Waiting and later calls return queue.ErrClosed. Leases stay
// valid. The *sql.DB stays open, unless Options.CloseDB is set. Close may be called
// more than once.
func (s operations) Close() error { return s.db.close() }
