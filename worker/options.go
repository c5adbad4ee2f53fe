package worker

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Options configures [Run] or a [Pool]. The zero value is valid.
//
// In a pool, each queue may have its own Concurrency, Lease, Timeout, Retry,
// Weight and Middleware; see [Add]. The other fields apply to all queues.
type Options struct {
	// Concurrency is how many handlers run at once, 1000 at most. Zero: 1.
	//
	// For a queue of a pool it is at most the pool's, which is also the default.
	// Set it so that slow handlers cannot occupy every slot.
	Concurrency int

	// Lease is the length of each lease, from 100 ms to 100 years. The
	// worker renews it after a third of that time. A dead worker's messages can
	// be reaped after at most this long. Zero: 1 minute.
	Lease time.Duration

	// Timeout is the time after which a handler's context is cancelled with
	// [ErrTimeout]. Zero: none.
	Timeout time.Duration

	// Grace is how long a cancelled handler may keep running. After that it is
	// reported as stuck and its lease is not renewed. [ErrCancelled] does not
	// start this time. Zero: 10 s.
	Grace time.Duration

	// Retry sets the delay and the number of retries.
	Retry RetryPolicy

	// Drain is how long handlers may keep running after Run's context is
	// cancelled, before their own contexts are. Zero: 20 s. Negative: no time.
	Drain time.Duration

	// ReapEvery is the interval between reaps, with 10% jitter. While all slots
	// are busy, a new periodic message is seen up to this late. Zero: 15 s.
	ReapEvery time.Duration

	// CollectEvery is the interval at which the worker frees the disk space of
	// finished messages, with 10% jitter. The first collection starts with Run,
	// so a process that restarts often still collects. Collection runs beside
	// the handlers and stops when the drain begins. Its errors are logged.
	// The worker also collects early when disk space or inodes run short.
	//
	// Only the file engine needs it; on the others it has no effect.
	// Zero: never collect.
	CollectEvery time.Duration

	// Label identifies the worker in listings and in the history of attempts. At
	// most 128 bytes. Empty: the host name and process ID.
	Label string

	// Weight is a queue's share of a pool's free slots while other queues have
	// messages due too, at most 1,000,000. Zero: 1, so that all get equal shares.
	Weight int

	// StrictOrder makes a pool serve a queue only when those added before it have
	// nothing due or are at their own Concurrency. A busy queue can then keep the
	// later ones waiting for ever. It cannot be combined with Weight.
	StrictOrder bool

	// StoreFailures is the number of consecutive failures of one kind of call
	// (claim, settle, renew or wait) at which Run stops. The backoff doubles
	// from 100 ms to 30 s. Failed reaps and watches are retried without limit.
	// Zero: 20, which takes about five minutes. Negative: no limit.
	//
	// queue.ErrUnavailable does not count: the worker retries within 2 s for as
	// long as the server is down. Neither do queue.ErrFull, queue.ErrImporting
	// and queue.ErrTooLarge.
	//
	// Errors that repeating cannot cure end Run at once: queue.ErrNeedsOperator,
	// any other queue.ErrInvalid, queue.ErrClosed and errors.ErrUnsupported.
	StoreFailures int

	// Middleware wraps the handler. The first is the outermost. Nil: none.
	Middleware []Middleware

	// Logger receives the log. An event that repeats while a fault lasts is
	// logged at intervals that double up to an hour, and at debug level in
	// between. Nil: slog.Default().
	Logger *slog.Logger

	// Observe receives every event, for example for metrics. The loop calls it
	// with one event at a time, so it must return quickly. A panic in it is
	// recovered and logged. It may be nil.
	Observe func(Event)

	// Now reads the wall clock, which the worker uses only to notice that the time
	// was set or the machine suspended. Set it to simulate that in a test.
	// Nil: time.Now.
	Now func() time.Time

	// Random returns a duration from 0 to most, inclusive, for jitter. Set it to
	// make a test repeatable. It must be safe for concurrent use. Nil: a uniform
	// value from math/rand/v2.
	Random func(most time.Duration) time.Duration
}

// A randomFunc is the type of Options.Random.
type randomFunc = func(most time.Duration) time.Duration

func uniform(most time.Duration) time.Duration { return rand.N(most + 1) }

// forQueue returns the options of one queue of a pool: those of the pool,
// with the fields that own sets. It refuses a field that applies to the whole
// worker.
func (o Options) forQueue(own Options) (Options, error) {
	rest := reflect.ValueOf(own)
	for i := range rest.NumField() {
		name := rest.Type().Field(i).Name
		if !rest.Field(i).IsZero() && !slices.Contains(queueFields, name) {
			return o, &queue.FieldError{Field: name, Reason: "applies to the whole pool; pass it to NewPool", Err: queue.ErrInvalid}
		}
	}
	if slots := max(o.Concurrency, 1); own.Concurrency > slots {
		reason := fmt.Sprintf("is %d, but the pool's is %d; pass at least %[1]d to NewPool", own.Concurrency, slots)
		return o, &queue.FieldError{Field: "Concurrency", Reason: reason, Err: queue.ErrInvalid}
	}
	o.Concurrency = cmp.Or(own.Concurrency, o.Concurrency)
	o.Lease = cmp.Or(own.Lease, o.Lease)
	o.Timeout = cmp.Or(own.Timeout, o.Timeout)
	o.Retry = cmp.Or(own.Retry, o.Retry)
	o.Weight = cmp.Or(own.Weight, o.Weight)
	o.Middleware = slices.Concat(o.Middleware, own.Middleware)
	return o.checked()
}

// queueFields are the fields of Options that may differ between the queues of
// a pool.
var queueFields = []string{"Concurrency", "Lease", "Timeout", "Retry", "Weight", "Middleware"}

// checked validates the options and fills in the defaults.
func (o Options) checked() (Options, error) {
	if o.Concurrency < 0 || o.Concurrency > rules.MaxConcurrency {
		return o, fmt.Errorf("concurrency is %d, must be from 1 to %d: %w", o.Concurrency, rules.MaxConcurrency, queue.ErrInvalid)
	}
	if o.Concurrency == 0 {
		o.Concurrency = 1
	}
	if o.Label == "" {
		o.Label = defaultLabel()
	}
	if err := rules.CheckText("label", o.Label); err != nil {
		return o, err
	}
	if err := atLeast("grace", &o.Grace, rules.DefaultGrace, 1); err != nil {
		return o, err
	}
	if err := atLeast("ReapEvery", &o.ReapEvery, rules.DefaultReapEvery, time.Millisecond); err != nil {
		return o, err
	}
	if o.CollectEvery < 0 || o.CollectEvery > rules.MaxLease {
		return o, fmt.Errorf("CollectEvery is %s, must be from 0 to %s: %w", o.CollectEvery, rules.MaxLease, queue.ErrInvalid)
	}
	if o.Drain == 0 {
		o.Drain = rules.DefaultDrain
	}
	if o.StoreFailures == 0 {
		o.StoreFailures = rules.DefaultStoreFailures
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.Random == nil {
		o.Random = uniform
	}
	if err := atLeast("lease", &o.Lease, queue.DefaultLease, rules.MinLease); err != nil {
		return o, err
	}
	if o.Timeout < 0 {
		return o, fmt.Errorf("timeout is %s, must not be negative: %w", o.Timeout, queue.ErrInvalid)
	}
	if o.Weight < 0 || o.Weight > 1e6 {
		return o, fmt.Errorf("weight is %d, must be from 0 to 1000000: %w", o.Weight, queue.ErrInvalid)
	}
	if o.Weight > 0 && o.StrictOrder {
		return o, &queue.FieldError{Field: "Weight", Reason: "has no effect with StrictOrder; set only one of them", Err: queue.ErrInvalid}
	}
	var err error
	o.Retry, err = o.Retry.checked()
	return o, err
}

// atLeast fills in the default of a duration and checks its bounds.
func atLeast(what string, d *time.Duration, zero, least time.Duration) error {
	if *d == 0 {
		*d = zero
	}
	if *d < least || *d > rules.MaxLease {
		return fmt.Errorf("%s is %s, must be from %s to %s: %w", what, *d, least, rules.MaxLease, queue.ErrInvalid)
	}
	return nil
}

// defaultLabel returns HOST:PID, or only the latter if the host name is unusable.
func defaultLabel() string {
	pid := strconv.Itoa(os.Getpid())
	host, err := os.Hostname()
	if err != nil || rules.CheckText("label", host+":"+pid) != nil {
		return pid
	}
	return host + ":" + pid
}
