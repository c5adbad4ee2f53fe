//go:build unix

package storetest

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/index"
)

// Thresholds at which every commit flushes the write buffer. With AlwaysCompact
// it also compacts, and five messages need a manifest.
var (
	AlwaysFlush   = index.Config{BufferBytes: 1, MaxBufferBytes: 1, BlockBytes: 300, SegmentBytes: 1 << 20, Fanout: 8, StepSegments: 12}
	AlwaysCompact = index.Config{BufferBytes: 1, MaxBufferBytes: 1, BlockBytes: 300, SegmentBytes: 600, Fanout: 16, StepSegments: 12}
)

// storedIndex is the part of state.json that describes the index.
type storedIndex struct {
	Levels  []index.Level
	Records []any
}

func StoredIndexOf(t testing.TB, state []byte) (x storedIndex) {
	Must(t, json.Unmarshal(state, &x))
	return x
}

func StateTextOf(t testing.TB, dir string) []byte { return MustRead(t, filepath.Join(dir, statePath)) }

func WithSix(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
	Must(t, Second(s.EnqueueBatch(t.Context(), "mail", Smalls(6))))
}
