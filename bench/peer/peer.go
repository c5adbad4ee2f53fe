//go:build unix

// Package peer adapts Holdfast and other queues to one interface. It also
// provides floors, which measure only the writes and syncs that a commit needs.
// Every peer syncs its writes before a call returns.
package peer

import (
	"context"
	"errors"
	"runtime/debug"
	"time"
)

// Skip reasons that follow from a choice of build or server.
const (
	withoutCgo     = "built without cgo"
	withoutWaitAOF = "needs Valkey or Redis 7.2"
)

// A Peer describes a queue implementation to benchmark.
type Peer struct {
	Key    string // command-line name
	Name   string // name in tables
	Config string // description of the configuration

	// Missing is the reason the peer is unavailable, if any.
	Missing string

	// Open opens or creates the queue in the existing directory dir. Redis
	// peers whose directories have the same parent share one server, which
	// stops when the first queue opened on it is closed.
	Open func(ctx context.Context, dir string) (Queue, error)

	// Warm, if set, does untimed setup for the next Open, such as starting an
	// interpreter.
	Warm func(ctx context.Context) error

	// Preload, if set, writes a backlog directly into dir before Open. It is for
	// peers that are too slow to fill with Enqueue.
	Preload func(dir string, payloads [][]byte) error

	// Engine names the Holdfast engine, if the others are compared with this
	// peer.
	Engine string

	// Tuned describes the settings that shorten the peer's latency, if any.
	Tuned string

	// Service describes how the peer runs the service workload, and what it lacks.
	Service string

	// Only, if set, lists the keys of the workloads to run.
	Only []string

	HasWorker   bool // the queue is a Worker
	HasListener bool // the queue is a Listener
	Floor       bool // only writes and syncs; concurrent callers form one batch
	OneProcess  bool // cannot be shared between processes
	NoBatch     bool // has no batch calls
	NoGroups    bool // ignores Message.Group
	MinWorkers  int  // skip workloads with fewer goroutines
	MaxDepth    int  // largest practical backlog; zero means no limit
}

// A Queue is an open peer. It is safe for concurrent use. Each mutation is one
// transaction if the peer supports transactions.
type Queue interface {
	// Enqueue adds the payloads. A Claimer keeps their order.
	Enqueue(ctx context.Context, payloads ...[]byte) error

	// Unacked returns the number of pending and processing messages.
	Unacked(ctx context.Context) (int, error)

	Close() error
}

// A Claimer is a Queue with calls to claim and ack. All but the end-to-end
// workloads need one.
type Claimer interface {
	Queue

	// Claim claims up to n messages.
	Claim(ctx context.Context, n int) ([]Claim, error)

	// Ack removes claimed messages.
	Ack(ctx context.Context, claims []Claim) error

	// AckAndClaim combines Ack and Claim.
	AckAndClaim(ctx context.Context, claims []Claim, n int) ([]Claim, error)
}

// A Claim is a delivered message that awaits its ack.
type Claim struct {
	Payload []byte
	token   any // peer-specific receipt
}

// A Parent is a Queue with helper processes whose CPU time counts.
type Parent interface{ Processes() []int }

// A Remote is a Queue on a Redis server.
type Remote interface {
	// ServerCPU returns the server's user and system time so far.
	ServerCPU(ctx context.Context) (time.Duration, error)

	// ServerMemory returns the bytes that all keys on the server occupy.
	ServerMemory(ctx context.Context) (int64, error)
}

// A Verifier is a Queue that can check its files for corruption.
type Verifier interface {
	Verify(ctx context.Context) error
}

// A FileStore is a Queue with a state file.
type FileStore interface{ StateFile() string }

// errForeign is returned when a peer is asked to ack another peer's claim.
var errForeign = errors.New("the claim belongs to another peer")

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

// Keys of the peers that repeat the file engine.
const (
	Control = "control" // the A/A control
	Single  = "single"  // uses one process where the workload has several
)

// All returns the peers in table order. npm is the directory into which .ci/npm
// installed the npm packages.
func All(npm string) []Peer {
	return []Peer{
		Holdfast(),
		{
			Key: Control, Name: "Holdfast file (A/A control)", Open: openFile, HasWorker: true, HasListener: true,
			Config: "The same configuration, measured a second time.",
		},
		{Key: Single, Name: "Holdfast file, one process", Open: openFile, Only: []string{"four"}},
		HoldfastSQLite(), Goqite(), GoqiteJobs(), GoqiteJobsDefault(), River(), RiverDefault(),
		HoldfastRedis(), HoldfastReplicated(), Asynq(), AsynqDefault(), BullMQ(npm), BullMQDefault(npm), Redis(),
		Bolt(), BoltBatch("bolt-batch", "with defaults", 0, 0), BoltBatch("bolt-64", "of 64", 64, 0),
		BoltBatch("bolt-256", "of 256", 256, 256), Npm(npm),
		FloorRename(), FloorObject(), FloorAppend(), DirectCall(), NodePipe(npm),
	}
}

// version returns a linked module's path and version.
func version(module string) string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			if m.Path == module {
				return module + " " + m.Version
			}
		}
	}
	return module
}
