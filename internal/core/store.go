package core

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// Runner runs operations for a Client. It is called concurrently.
type Runner interface {
	// Run passes op.Apply to Tx.Update, or to Tx.View for a Read, and returns
	// once the result is durable. It may apply op again in a new transaction.
	Run(ctx context.Context, op *Op) error
}

// Backend runs operations and waits for a Store.
type Backend interface {
	Runner

	// Await calls check inside Tx.View until it reports done. It checks again
	// after each commit, and at the time next unless that is 0.
	Await(ctx context.Context, check func(*Tx) (done bool, next int64)) error
}

// A Borrower is a Runner that keeps no reference to a payload once Run has
// returned. A Client passes it the caller's bytes instead of a copy.
type Borrower interface {
	BorrowsPayloads()
}

// A StatusScanner is a Runner that reads the status itself, in several operations.
type StatusScanner interface {
	ScanStatus(ctx context.Context, o queue.StatusOptions) (queue.Status, error)
}

// Op is one atomic operation.
type Op struct {
	Apply    func(*Tx) error
	Call     Call // set by Client
	Kind     Kind
	Payloads []int // sizes of the payloads that it stores
	Acks     bool  // it acks a message
	Reaps    bool  // it ends the leases of dead holders
	Ticked   bool  // due ticks were just fired, so its claims do not wait for more
	Inline   int   // bytes of results and headers

	// Uncertain adds the operation's result to the error of an uncertain
	// commit. It may be nil.
	Uncertain func(*queue.UncertainError)
}

// Call describes Op.Apply as data, for an engine whose state machine runs on a
// server. Such an engine fills in Result instead of calling Apply.
type Call struct {
	Name   string
	Args   []any // validated, with the defaults filled in
	Result any   // a pointer, or nil if there is no result
}

func call(name string, args ...any) Call { return Call{Name: name, Args: args} }

// Kind ranks operations for an engine that runs out of space: it refuses the
// higher kinds first.
type Kind int

const (
	Read    Kind = iota // changes nothing
	Settle              // finishes or removes work
	Grow                // starts work or changes a setting
	Enqueue             // adds messages
)

// Store implements queue.Store, except for ID, Unwrap and Close, on a Backend.
// The methods are documented in package queue.
type Store struct {
	*Client
	backend Backend
}

// Client is the part of a Store that every engine shares: the methods that
// validate their arguments and run operations with a Call.
type Client struct {
	runner             Runner
	maxBytes, maxDepth int
}

// NewClient returns a Client that limits the size and nesting depth of payloads.
func NewClient(runner Runner, maxBytes, maxDepth int) *Client {
	return &Client{runner, maxBytes, maxDepth}
}

// NewStore returns a Store that limits the size and nesting depth of payloads.
func NewStore(backend Backend, maxBytes, maxDepth int) *Store {
	return &Store{NewClient(backend, maxBytes, maxDepth), backend}
}

// Run runs op on a backend. If op needs a queue with an unfinished removal or a
// due tick, Run does that work and tries again.
func Run(ctx context.Context, b Runner, op *Op) error {
	for {
		refusal := b.Run(ctx, op)
		var err error
		switch removal, ok := errors.AsType[removalPending](refusal); {
		case refusal == nil || errors.Is(refusal, queue.ErrUncertain):
			return refusal
		case ok:
			err = FinishRemoval(ctx, b, removal.queue)
		case errors.Is(refusal, tickPending{}):
			op.Ticked = true
			_, err = fireTicks(ctx, b)
		case errors.Is(refusal, latePending{}):
			err = sweep(ctx, b)
		default:
			return refusal
		}
		if u, ok := errors.AsType[*queue.UncertainError](err); ok {
			u.Refused = refusal // op is not part of that commit
		}
		if err != nil {
			return err
		}
	}
}

// FinishRemoval runs the remaining steps of a queue's removal, if it has one.
func FinishRemoval(ctx context.Context, b Runner, name string) (err error) {
	for done := false; !done && err == nil; {
		err = b.Run(ctx, &Op{Kind: Settle, Call: Call{"continueRemoval", []any{name}, &done}, Apply: func(tx *Tx) error {
			done = tx.queue(name).continueRemoval()
			return nil
		}})
	}
	return err
}

// incomplete returns the error for a step that follows a call's commit, or nil
// if err is nil. Such a step is resumed from what is stored, so the caller need
// not resolve an uncertain commit, and must not mistake it for its own.
func incomplete(step string, err error) error {
	if err == nil {
		return nil
	}
	if u, ok := errors.AsType[*queue.UncertainError](err); ok {
		err = u.Err
	}
	return &queue.IncompleteError{Step: step, Err: err}
}

// run runs apply as op and returns its result, or the zero value on an error.
// uncertain, if not nil, sets the Result of an uncertain commit's error.
func run[T any](ctx context.Context, s *Client, op *Op, apply func(*Tx) (T, error), uncertain func(*queue.UncertainError, T)) (T, error) {
	var out, zero T
	op.Call.Result = &out
	op.Apply = func(tx *Tx) (err error) {
		tx.refuseIfCopying()
		tx.ticked = op.Ticked
		out, err = apply(tx)
		return err
	}
	if uncertain != nil {
		op.Uncertain = func(u *queue.UncertainError) { uncertain(u, out) }
	}
	if err := Run(ctx, s.runner, op); err != nil {
		return zero, err
	}
	return out, nil
}

// sameResult is run's argument uncertain for a method that returns run's result.
func sameResult[T any](u *queue.UncertainError, out T) { u.Result = out }

// CollectGarbage implements queue.Store for an engine with nothing to collect.
func (s *Client) CollectGarbage(context.Context) (freed int64, err error) { return 0, nil }

// WaitGarbage implements queue.Store for an engine with nothing to collect.
func (s *Client) WaitGarbage(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// Resolve implements queue.Store for an engine whose commits are never uncertain.
func (s *Client) Resolve(context.Context, *queue.UncertainError) (committed bool, err error) {
	return false, fmt.Errorf("the commit does not belong to this store: %w", queue.ErrInvalid)
}
