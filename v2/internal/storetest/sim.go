//go:build unix

package storetest

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
)

// FixedClock always reads At.
type FixedClock struct{ At core.Instant }

func (c FixedClock) Now() core.Instant { return c.At }

var SimClock = FixedClock{Epoch}

var processes atomic.Uint64

// SimOptions returns options for a new simulated process. Its tokens are
// unique, and reproducible within an exploration.
func SimOptions(fs fsguard.FS) *holdfast.Options {
	var seed [32]byte
	if moment, ok := faultfs.Seed(fs); ok {
		binary.LittleEndian.PutUint64(seed[8:], moment[0])
		binary.LittleEndian.PutUint64(seed[16:], moment[1])
	} else {
		binary.LittleEndian.PutUint64(seed[:], processes.Add(1))
	}
	return Options(seam.Options{FS: fs, Clock: SimClock, Rand: rand.NewChaCha8(seed), Holders: &liveness.Registry{}, BatchDelay: -1, MinReserve: 4 << 10})
}

// NewFast is like New, for tests that need many stores or commits. It uses the
// simulated disk unless the run is exhaustive.
func NewFast(t *testing.T, o *holdfast.Options) *holdfast.Store {
	t.Helper()
	if testrun.Exhaustive() {
		s, _ := New(t, o)
		return s
	}
	OwnHolders(&o)
	d, s := SimStore(t, o)
	t.Cleanup(func() {
		Must(t, s.Close())
		r, err := holdfast.VerifyDir(context.Background(), SimDir, Options(seam.Options{FS: d.Process()}), filestore.VerifyOptions{})
		if err != nil || !r.OK || !r.Confirmed {
			t.Errorf("verify: %+v, %v", r, err)
		}
	})
	return s
}

// SimStore creates a store on a new simulated disk.
func SimStore(t testing.TB, o *holdfast.Options) (*simfs.Disk, *holdfast.Store) {
	t.Helper()
	d := NewDisk()
	return d, SimCreate(t, d, o)
}

func SimCreate(t testing.TB, d *simfs.Disk, o *holdfast.Options) *holdfast.Store {
	t.Helper()
	with := holdfast.Options{}
	if o != nil {
		with = *o
	}
	Seams(&with).FS = d.Process()
	s, err := holdfast.Create(context.Background(), SimDir, &with)
	Must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

const SimDir = "/data/store"

func InSim(names ...string) string {
	return filepath.Join(append([]string{SimDir, disk.NamespaceDir}, names...)...)
}
