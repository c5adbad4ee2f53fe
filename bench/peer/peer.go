//go:build unix

// Package peer adapts Holdfast and other queues to one interface. It also
// provides floors, which measure only the writes and syncs that a commit needs.
// Every peer syncs its writes before a call returns.
package peer

import (
	"context"
	"errors"
)

// withoutCgo is the skip reason for peers that need cgo.
const withoutCgo = "built without cgo"

// A Peer describes a queue implementation to benchmark.
type Peer struct {
	Key  string // command-line name
	Name string // name in tables
	How  string // description of the configuration

	// Missing is the reason the peer is unavailable, if any.
	Missing string

	// Open opens or creates the queue in the existing directory dir.
	Open func(ctx context.Context, dir string) (Queue, error)

	// Warm, if set, does untimed setup for the next Open, such as starting an
	// interpreter.
	Warm func(ctx context.Context) error

	// Plant, if set, writes a backlog directly into dir before Open. It is for
	// peers that are too slow to fill with Enqueue.
	Plant func(dir string, payloads [][]byte) error

	// Chains, if set, replaces the AckAndClaim loop in joint workloads.
	Chains Chains

	Floor      bool // only writes and syncs; concurrent callers form one batch
	OneProcess bool // cannot be shared between processes
	NoBatch    bool // has no batch calls
	NoSingles  bool // runs only in joint workloads
	MinWorkers int  // skip workloads with fewer goroutines
	MaxDepth   int  // largest practical backlog; zero means no limit
}

// A Queue is an open peer. It is safe for concurrent use. Each mutation is one
// transaction if the peer supports transactions.
type Queue interface {
	// Enqueue adds the payloads in order.
	Enqueue(ctx context.Context, payloads ...[]byte) error

	// Claim claims up to n messages.
	Claim(ctx context.Context, n int) ([]Claim, error)

	// Ack removes claimed messages.
	Ack(ctx context.Context, claims []Claim) error

	// AckAndClaim combines Ack and Claim.
	AckAndClaim(ctx context.Context, claims []Claim, n int) ([]Claim, error)

	// Left returns the number of pending and processing messages.
	Left(ctx context.Context) (int, error)

	Close() error
}

// A Claim is a delivered message that awaits its ack.
type Claim struct {
	Payload []byte
	token   any // peer-specific receipt
}

// Chains runs one loop per worker that enqueues a message, claims it and acks
// it with the following claim. It calls next for each payload, until next
// returns nil, and seen for each delivery. Both must be safe for concurrent
// use.
type Chains func(ctx context.Context, q Queue, workers int, next func() []byte, seen func([]byte) error) error

// A Server is a Queue with helper processes whose CPU time counts.
type Server interface{ Processes() []int }

// A Verifier is a Queue that can check its files for corruption.
type Verifier interface {
	Verify(ctx context.Context) error
}

// A Stater is a Queue with a state file.
type Stater interface{ StateFile() string }

// errForeign is returned when a peer is asked to ack another peer's claim.
var errForeign = errors.New("the claim is another peer's")

func tokens[T any](claims []Claim) ([]T, error) {
	list := make([]T, len(claims))
	for i, c := range claims {
		t, ok := c.token.(T)
		if !ok {
			return nil, errForeign
		}
		list[i] = t
	}
	return list, nil
}

// Control is the key of the A/A control, which repeats the baseline.
const Control = "control"

// All returns the peers in table order, starting with the baseline and its
// control. npm is the directory whose node_modules holds the npm package.
func All(npm string) []Peer {
	again := Holdfast()
	again.Key, again.Name, again.How = Control, again.Name+" (A/A control)", "The same configuration, measured a second time."
	return []Peer{
		Holdfast(), again, Worker(), Goqite(),
		Bolt(), BoltBatch("bolt-batch", "with defaults", 0, 0), BoltBatch("bolt-64", "of 64", 64, 0),
		BoltBatch("bolt-256", "of 256", 256, 256), Redis(), Npm(npm),
		FloorRename(), FloorAppend(),
	}
}
