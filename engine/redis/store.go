package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Limits of one call, which keep its script from blocking the server for long.
// A call that sends more returns queue.ErrTooLarge and changes nothing.
const (
	// MaxBatch limits the messages of an EnqueueBatch and the queues that a call
	// names. The claims of one Update stop at this many messages in total.
	MaxBatch = 10000

	// MaxCallBytes limits the total size of the payloads that a call sends.
	// Claims and Peek stop before they would return more.
	MaxCallBytes = 64 << 20
)

// Options configures a store handle. Nil and the zero value select the defaults.
// Connection and durability settings are part of the URL.
type Options struct {
	// MaxPayloadBytes limits the size of a payload, up to [MaxCallBytes].
	// Zero: 16 MiB.
	MaxPayloadBytes int

	// MaxPayloadDepth limits the nesting of arrays and objects. Zero: 512.
	MaxPayloadDepth int

	// TLS enables TLS and replaces the URL's TLS parameters. Nil: as in the URL.
	TLS *tls.Config

	// Logger receives one warning if the handle cannot subscribe to notifications,
	// for example because its user has no channels. Its waiting calls then poll
	// every second. Nil: slog.Default().
	Logger *slog.Logger

	// Now replaces the server's clock in this handle's calls, for tests. Nil: the
	// server's clock, on which all clients agree.
	Now func() time.Time

	// ForRestore makes a store that this call creates refuse everything but a
	// restore, copy or salvage, from its first commit. A crash before that begins
	// then leaves no empty store that looks restored.
	ForRestore bool
}

// Store is a [queue.Store] on a Redis or Valkey server.
//
// Leases end only by their deadline or by receipt. Wait and WaitOutcome return
// only what the required replicas have, whereas Status reads the primary. A
// message wakes about one WaitDue call among all handles.
//
// Resolve fills in the Result or Err of an UncertainError, so do not share that
// between goroutines. Fifteen minutes after the call it returns queue.ErrUnresolved.
type Store struct {
	queue.Store
	r *runner
}

// operations is the queue.Store that a Store embeds. It has the methods of the
// core, and declares those that this engine implements itself.
type operations struct {
	*core.Client
	handle *Store
	r      *runner
	probe  *runner // for Health; it only reads
}

// Unwrap implements queue.Store.
func (s operations) Unwrap() queue.Store { return s.handle }

// Transfer gives package transfer access to the stored records. Applications
// call that package instead.
func (s *Store) Transfer() core.Transfer { return core.NewTransfer(s.r) }

// Open opens an existing store and writes nothing. See the package documentation
// for the URL. Errors wrap queue.ErrInvalid, ErrUnavailable, ErrDenied, ErrUnsafe,
// ErrNoStore, ErrVersion or ErrCorrupt, and never contain a password.
func Open(ctx context.Context, url string, o *Options) (*Store, error) {
	return connect(ctx, url, o, (*runner).open)
}

// Create creates a store, which is durable on return. Beside the errors of
// [Open] it returns queue.ErrExists, or ErrNotEmpty if other data has the keys.
// After ErrUncertain, call [OpenOrCreate].
func Create(ctx context.Context, url string, o *Options) (*Store, error) {
	return connect(ctx, url, o, (*runner).create)
}

// OpenOrCreate opens a store, or creates it if none of its keys exists. Several
// processes may call it at once.
func OpenOrCreate(ctx context.Context, url string, o *Options) (*Store, error) {
	return connect(ctx, url, o, func(r *runner, ctx context.Context) (string, error) {
		id, err := r.open(ctx)
		if errors.Is(err, queue.ErrNoStore) {
			id, err = r.create(ctx)
		}
		if errors.Is(err, queue.ErrExists) {
			return r.open(ctx)
		}
		return id, err
	})
}

func connect(ctx context.Context, url string, o *Options, identify func(*runner, context.Context) (string, error)) (*Store, error) {
	o = cmp.Or(o, &Options{})
	switch {
	case o.MaxPayloadBytes < 0 || o.MaxPayloadBytes > MaxCallBytes:
		return nil, fmt.Errorf("MaxPayloadBytes is %d, must be from 0 to %d: %w", o.MaxPayloadBytes, MaxCallBytes, queue.ErrInvalid)
	case o.MaxPayloadDepth < 0:
		return nil, fmt.Errorf("MaxPayloadDepth is %d, must not be negative: %w", o.MaxPayloadDepth, queue.ErrInvalid)
	}
	config, err := conn.ParseURL(url)
	if err != nil {
		return nil, err
	}
	config.TLS = cmp.Or(o.TLS, config.TLS)
	config.Logger = o.Logger
	c, err := conn.Open(ctx, config)
	if err != nil {
		return nil, err
	}
	r := &runner{conn: c, keys: []string{c.Key("records"), c.Key("index"), c.Key("payloads")}, clock: o.Now, forRestore: o.ForRestore}
	r.batcher = groupcommit.New(r, 0)
	maxBytes := cmp.Or(o.MaxPayloadBytes, rules.DefaultMaxPayloadBytes)
	probe := &runner{conn: c.NewProbe(), keys: r.keys, clock: r.clock}
	s := &Store{r: r}
	s.Store = operations{core.NewClient(r, maxBytes, cmp.Or(o.MaxPayloadDepth, rules.DefaultMaxPayloadDepth)), s, r, probe}
	r.id, err = identify(r, ctx)
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("%s: %w", config, err)
	}
	probe.id = r.id
	c.OnHandOver(r.handOver)
	return s, nil
}

func (r *runner) open(ctx context.Context) (string, error) {
	return query[string](ctx, r, "open")
}

func (r *runner) create(ctx context.Context) (string, error) {
	id := strings.ToLower(rand.Text())
	_, marker := core.FirstMarker(r.forRestore)
	err := r.Run(ctx, &core.Op{Kind: core.Grow, Call: core.Call{Name: "create", Args: []any{id, marker}}})
	if errors.Is(err, queue.ErrVersion) {
		err = fmt.Errorf("%w: %w", queue.ErrNotEmpty, err)
	}
	return id, err
}

// query runs a read and returns its result.
func query[T any](ctx context.Context, r *runner, name string, args ...any) (out T, err error) {
	err = r.read(ctx, core.Call{Name: name, Args: args, Result: &out}, false)
	return out, err
}

// ID returns the store's random ID, which is part of every receipt.
func (s operations) ID() string { return s.r.id }

// Close implements queue.Store. It may be called more than once.
func (s operations) Close() error {
	defer s.r.batcher.Close()
	defer s.probe.conn.Close()
	return s.r.conn.Close() // first, because it ends the retries of a batch
}

// Verify checks records, indexes, counts and payload sizes against each other,
// and returns the first mismatch: queue.ErrDamaged if that is a payload, which
// affects only its message, and otherwise queue.ErrCorrupt. It changes nothing and
// runs in short steps, so the store may be in use.
func (s *Store) Verify(ctx context.Context) error {
	return s.r.check(ctx, "checkRecords", "checkIndex")
}

// CheckCopy implements core.CopyChecker.
func (r *runner) CheckCopy(ctx context.Context) error {
	return r.check(ctx, "checkCopiedRecords", "checkCopiedIndex")
}

// check runs calls of lua/check.lua, each to its end.
func (r *runner) check(ctx context.Context, calls ...string) (err error) {
	for _, call := range calls {
		for cursor, more := "", true; more; more = cursor != "" {
			cursor, err = query[string](ctx, r, call, cursor)
			if err != nil {
				return err
			}
		}
	}
	return nil
}
