//go:build unix

// Package seam lists what tests may replace or observe in a file store. It lets
// the test suites live outside package v2 without adding to the public API.
// Tests use it through package storetest.
package seam

import (
	"context"
	"io"
	"time"

	"example.com/holdfast/internal/clock"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/groupcommit"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/notify"
)

// A Clock is read once per commit, under the lock, and by waiting calls.
type Clock interface{ Now() core.Instant }

// SystemClock reads the wall clock and the time since boot.
type SystemClock struct{}

func (SystemClock) Now() core.Instant { return core.Instant(clock.Read()) }

// Options are the options of a store that only tests set.
type Options struct {
	FS         fsguard.FS         // nil: the operating system
	Clock      Clock              // nil: SystemClock
	Rand       io.Reader          // nil: crypto/rand
	Index      index.Config       // zero: index.DefaultConfig
	PollOff    bool               // waiters rely on filesystem events alone
	MinReserve int64              // smallest size of a reserve file; zero: disk.MinReserveFile
	BatchDelay time.Duration      // see groupcommit.New
	Holders    *liveness.Registry // nil: this process's; another one simulates another process
}

// Store has the private parts of an open store.
type Store struct {
	Options *Options // with the defaults filled in
	Backend core.Backend
	Session *disk.Session
	Wake    *notify.Notifier
	Batcher interface{ State() groupcommit.State }

	// Read and Write call f under the shared or the exclusive transfer lock.
	Read  func(ctx context.Context, f func(*disk.Handles, *core.Tx) error) error
	Write func(ctx context.Context, f func(*disk.Handles, *core.Tx) error) error

	// Holder and NewProver require the exclusive transfer lock.
	Holder    func(*disk.Handles) (disk.Token, error)
	NewProver func(*disk.Handles) *liveness.Prover
}

// Package v2 sets these functions. They take its *Options and its *Store, which
// this package cannot name.
var (
	OptionsOf func(options any) *Options
	StoreOf   func(store any) Store
)
