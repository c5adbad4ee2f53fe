package memory

import (
	"cmp"
	"crypto/rand"
	"strings"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Options configures a store. The zero value is valid.
type Options struct {
	// MaxPayloadBytes limits the size of a payload. Zero or less: 16 MiB.
	MaxPayloadBytes int

	// MaxPayloadDepth limits the nesting of arrays and objects, up to 10,000.
	// Zero or less: 512.
	MaxPayloadDepth int

	// Now returns the current time. It is called with the store's mutex held.
	// After moving a fake clock, call [Store.Recheck]. Nil: time.Now.
	Now func() time.Time
}

// Store is a [queue.Store] in memory. Create one with [New].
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

// New returns an empty store. o may be nil.
func New(o *Options) *Store {
	o = cmp.Or(o, &Options{})
	db := &database{id: newToken(), now: o.Now, changed: make(chan struct{})}
	if db.now == nil {
		db.now = time.Now
	}
	created := core.CreatedRecord(core.Instant{Wall: db.now()})
	db.tables.Set(created.Key, created.Value, false)
	maxBytes := cmp.Or(max(o.MaxPayloadBytes, 0), rules.DefaultMaxPayloadBytes)
	maxDepth := cmp.Or(max(o.MaxPayloadDepth, 0), rules.DefaultMaxPayloadDepth)
	s := &Store{db: db}
	s.Store = operations{core.NewStore(db, maxBytes, maxDepth), s, db}
	return s
}

func newToken() string { return strings.ToLower(rand.Text()) }

// ID returns the store's random ID, which is part of every receipt.
func (s operations) ID() string { return s.db.id }

// Close makes waiting and later calls return queue.ErrClosed. It may be called
// more than once.
func (s operations) Close() error {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	s.db.closed = true
	s.db.wake()
	return nil
}

// Recheck makes every waiting Wait and WaitDue read the clock again. Call it
// after moving the clock given in Options.Now.
func (s *Store) Recheck() {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	s.db.wake()
}
