//go:build unix

package disk

import (
	"math"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
)

// What an enqueue needs at least: a temporary state and an object with its
// directory. XFS creates no file unless a few hundred KiB are free.
const (
	enqueueBytes  = 256 << 10
	enqueueInodes = 3
)

// Capacity is what enqueues may still use on a store's filesystem.
type Capacity struct{ Bytes, Inodes core.Supply }

// Low reports whether bytes or inodes have nearly or entirely run out.
func (c Capacity) Low() bool { return c.Bytes.Low() || c.Inodes.Low() }

// Capacity measures the filesystem. It may be called from any goroutine.
func (c *Config) Capacity(p *Handles) (Capacity, error) {
	space, err := p.Namespace.Space()
	if err != nil {
		return Capacity{}, err
	}
	clamp := func(n uint64) int64 { return int64(min(n, math.MaxInt64/4)) }
	out := Capacity{
		Bytes:  core.Supply{Free: clamp(space.Free), Used: clamp(space.Used), Floor: c.MinFreeBytes},
		Inodes: core.Supply{Free: clamp(space.FreeInodes), Floor: enqueueInodes},
	}
	out.Inodes.Used = max(clamp(space.Inodes)-out.Inodes.Free, 0)
	if c.MinFreeBytes < 0 {
		out.Bytes.Floor = enqueueBytes
	}
	if c.MinFreeBytes < 0 && space.Free == 0 && space.Used == 0 { // as on ramfs
		out.Bytes = core.Unlimited
	}
	if space.Inodes == 0 {
		out.Inodes = core.Unlimited
	}
	return out, nil
}

// CanCommit reports whether the free space or the reserve can hold a new state.
func CanCommit(p *Handles, c Capacity) bool {
	if _, err := p.Namespace.Lstat(ReserveNames[ReserveFiles-1]); !gone(err) {
		return true
	}
	state, _ := LstatState(p) // a read reports the error
	return c.Bytes.Free > state.Size && c.Inodes.Free > 0
}

// Limits of the work of MeasureStore.
const (
	maxSampled    = 512     // objects
	maxListedSize = 2 << 20 // of the directory objects/: some 50,000 entries
)

// Footprint is what a store occupies.
type Footprint struct {
	Objects     int64
	ObjectBytes int64 // an estimate, if there are more than 512 objects
	OtherBytes  int64 // the state and the reserve
}

// MeasureStore estimates the store's size with bounded work and without a lock.
// It reports false if there are too many objects, or they cannot be listed.
func MeasureStore(p *Handles) (Footprint, bool) {
	if info, err := p.Objects.Info(); err != nil || info.Size > maxListedSize {
		return Footprint{}, false
	}
	names, err := p.Objects.ReadDir()
	if err != nil {
		return Footprint{}, false
	}
	// Names are random and sorted, so the first ones are a random sample.
	sample := names[:min(len(names), maxSampled)]
	out := Footprint{Objects: int64(len(names))}
	for _, name := range sample {
		out.ObjectBytes += objectBytes(p.Objects, name)
	}
	if len(sample) < len(names) {
		out.ObjectBytes = out.ObjectBytes / maxSampled * out.Objects
	}
	out.OtherBytes = allocated(p.Namespace, StateFile)
	for _, name := range ReserveNames {
		out.OtherBytes += allocated(p.Namespace, name)
	}
	return out, true
}

// objectBytes returns zero for an object that is gone or unreadable.
func objectBytes(objects fsguard.Dir, name string) int64 {
	dir, err := objects.OpenDir(name)
	if err != nil {
		return 0
	}
	defer dir.Close() // read-only
	return allocated(objects, name) + allocated(dir, PayloadFile) + allocated(dir, IndexFile)
}

func allocated(dir fsguard.Dir, name string) int64 {
	info, _ := dir.Lstat(name) // zero on an error
	return info.Allocated
}
