//go:build unix

package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/index"
)

// The reserve is preallocated space that lets a store on a full disk recover,
// claim and settle. Every commit needs blocks and an inode for a second copy of
// the state, and every claiming process needs an inode for its holder file.
//
// The reserve is split into equal files, so it holds inodes as well as blocks.
// A commit releases only as many files as it needs and restores them before it
// unlocks, which leaves little for other programs to take. Files are released
// from first to last and filled from last to first: if the first file has its
// full size, so do the others.
const (
	// MinReserveFile gives a small store 1 MiB in total. XFS creates no file
	// unless a few hundred KiB are free (measured by filling one).
	MinReserveFile = 128 << 10
)

// IsFull reports whether a commit certainly failed for lack of blocks, inodes or
// quota. EMLINK means that objects/ can hold no more directories.
func IsFull(err error) bool {
	return !isUncertain(err) && IsAny(err, unix.ENOSPC, unix.EDQUOT, unix.EMLINK)
}

// IsExhausted reports whether a commit ran out of space or file descriptors, so that
// a smaller batch may succeed.
func IsExhausted(err error) bool {
	return IsFull(err) || !isUncertain(err) && IsAny(err, queue.ErrFull, unix.EMFILE, unix.ENFILE)
}

func isUncertain(err error) bool {
	var open *UncertainCommit
	return errors.As(err, &open)
}

func gone(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// CheckFreeSpace returns queue.ErrFull if free space is below Options.MinFreeBytes.
func (s *Session) CheckFreeSpace(p *Handles) error {
	floor := s.MinFreeBytes
	if floor < 0 {
		return nil
	}
	space, err := p.Namespace.Space()
	if err != nil {
		return err
	}
	if space.Free < uint64(floor) {
		return fmt.Errorf("the disk has %d bytes free, below the minimum of %d: %w", space.Free, floor, queue.ErrFull)
	}
	return nil
}

// maxReserve limits the reserve. It holds two copies of a write buffer with the
// tombstones of several thousand messages, plus one flush or compaction step.
const maxReserve = 8 << 20

// ReserveFileSize returns the size of each reserve file for st, whose state.json
// has size bytes. Doubling makes growth rare.
func (s *Session) ReserveFileSize(st *State, size int64) int64 {
	need := min(3*(size+st.Tree.Stored().Bytes), maxReserve)
	each := s.MinReserve
	for each*ReserveFiles < need {
		each *= 2
	}
	return each
}

// SpaceLimit describes the space that a commit may use.
type SpaceLimit struct {
	Kind core.Kind // highest of the commit's calls; zero for recovery and settings

	// full is set once the disk has run out of space. The commit then uses the
	// reserve and does not flush, so the write buffer grows until Collect.
	Full      bool
	Available int64 // if full: free bytes plus the reserve

	Collect CollectStep
}

// CollectStep describes a commit of Collect. It is zero for any other commit.
type CollectStep struct {
	Active    bool
	Compacted bool           // the index changed, although no record did
	Segments  []index.Object // written by that compaction
}

// check refuses a state that grows so far that Collect could not flush it. It
// refuses claims earlier, which leaves space to settle them.
func (l SpaceLimit) check(next *State, oldSize, size int64) error {
	if !l.Full || size <= oldSize || l.Kind < core.Settle {
		return nil
	}
	step := min(next.Tree.Stored().Bytes, maxReserve/8) // of a compaction
	need := 2*size + step
	if l.Kind > core.Settle {
		need += size + step/8
	}
	if need > min(l.Available+oldSize, maxReserve) {
		return fmt.Errorf("the disk is full and the reserve has %d bytes left; run garbage collection to free space: %w", l.Available, queue.ErrFull)
	}
	return nil
}

// ensureReserve grows the reserve files to each bytes, unless the disk is full.
func ensureReserve(p *Handles, each int64, space SpaceLimit) error {
	if space.Full {
		return nil
	}
	ok, err := reserveHolds(p, each)
	if err == nil && (!ok || lacksInodes(p, each)) {
		err = resizeReserve(p, each)
	}
	if space.Kind <= core.Settle && errors.Is(err, queue.ErrUnsafe) {
		return nil // a linked or foreign reserve file must not block settling
	}
	return err
}

// lacksInodes reports whether a reserve with files of each bytes needs spare
// inodes that it does not have.
func lacksInodes(p *Handles, each int64) bool {
	if each <= MinReserveFile {
		return false
	}
	_, err := p.Namespace.Lstat(InodeReserveNames[0])
	return gone(err)
}

func reserveInodes(p *Handles) error {
	for _, name := range slices.Backward(InodeReserveNames) {
		file, err := openReserveFile(p, name, 0)
		if err != nil {
			return err
		}
		_ = file.Close() // empty
	}
	return nil
}

// ReleaseInodes frees the spare inodes and reports whether there were any.
func ReleaseInodes(p *Handles) (released bool) {
	for _, name := range InodeReserveNames {
		released = p.Namespace.Remove(name) == nil || released
	}
	return released
}

// ReleaseAhead frees the reserve files that a commit with a state of about size
// bytes will need. Finding that out by failing would repeat the commit's work
// for each file.
func (l SpaceLimit) ReleaseAhead(p *Handles, size int64) {
	if l.Collect.Active {
		ReleaseInodes(p)
	}
	for _, segment := range l.Collect.Segments {
		size += int64(len(segment.Data))
	}
	space, err := p.Namespace.Space()
	for _, name := range ReserveNames {
		if err != nil || space.Free >= uint64(size) {
			return
		}
		if info, err := p.Namespace.Lstat(name); err == nil && p.Namespace.Remove(name) == nil {
			space.Free += uint64(info.Size)
		}
	}
}

// RefitReserve restores a depleted reserve, or shrinks one that the store no
// longer needs.
func (s *Session) RefitReserve(p *Handles) {
	each := s.ReserveFileSize(s.Cached.State, s.Cached.Size)
	if info, _ := p.Namespace.Lstat(ReserveFile); info.Size != each || lacksInodes(p, each) { // an error forces a refit
		s.RestoreReserve(p)
	}
}

// LowOnSpace reports whether the disk is full or nearly so. Free bytes say
// nothing about quotas or inodes, so it also checks for their effects: a
// depleted reserve, or a write buffer that commits could not flush.
func (s *Session) LowOnSpace(p *Handles) bool {
	space, err := p.Namespace.Space()
	intact, _ := reserveHolds(p, s.ReserveFileSize(s.Cached.State, s.Cached.Size)) // false on error
	return err == nil && space.Free < uint64(max(s.MinFreeBytes, maxReserve)) ||
		!intact || s.Cached.Size > maxReserve/16
}

// CreateReserve makes the reserve of a new store.
func CreateReserve(space fsguard.Dir, each int64) error {
	for _, name := range ReserveNames {
		if err := CreateSynced(space, name, func(f fsguard.File) error { return f.Allocate(each) }); err != nil {
			return err
		}
	}
	return nil
}

// resizeReserve gives every reserve file the size each. On an error it keeps
// what it could allocate. It does not sync: the files hold no data, and a later
// commit restores any that a power loss took.
func resizeReserve(p *Handles, each int64) error {
	// Take the inodes first. Creating a file may need free blocks.
	var files []fsguard.File
	var openErr error
	for _, name := range slices.Backward(ReserveNames[:]) {
		var file fsguard.File
		file, openErr = openReserveFile(p, name, each)
		if openErr != nil {
			break
		}
		defer file.Close() // holds no data
		files = append(files, file)
	}
	var inodeErr error
	if openErr == nil && lacksInodes(p, each) {
		inodeErr = reserveInodes(p)
	}
	for i, file := range files {
		size := each
		if i == len(files)-1 && IsFull(openErr) {
			size *= int64(ReserveFiles - i) // also hold the blocks of the missing files
		}
		if err := extendFile(file, size); err != nil {
			return err
		}
	}
	return errors.Join(openErr, inodeErr)
}

// extendFile allocates size bytes for file, or as many as fit.
func extendFile(file fsguard.File, size int64) error {
	info, err := file.Info()
	if err != nil || info.Size >= size {
		return err
	}
	if err := file.Allocate(size); !IsFull(err) {
		return err
	}
	// A failed fallocate may allocate nothing. Writes take what is left.
	block := make([]byte, 4<<10)
	for at := info.Size; at < size && err == nil; at += int64(len(block)) {
		_, err = file.WriteAt(block[:min(size-at, int64(len(block)))], at)
	}
	return err
}

// openReserveFile opens or creates a reserve file of at most limit bytes.
func openReserveFile(p *Handles, name string, limit int64) (fsguard.File, error) {
	info, err := p.Namespace.Lstat(name)
	switch {
	case gone(err):
	case err != nil:
		return nil, err
	case info.Size <= limit || !info.Plain(): // OpenFile refuses the latter
		return OpenFile(p.Namespace.OpenWrite, name)
	default:
		if err := p.Namespace.Remove(name); err != nil {
			return nil, err
		}
	}
	return p.Namespace.Create(name)
}

// RestoreReserve fits the reserve to the committed state after a commit that
// may have released or enlarged it.
func (s *Session) RestoreReserve(p *Handles) {
	if c := s.Cached; c != nil { // nil after an uncertain commit: recovery restores it
		// Best effort. The next enqueue tries again and reports the error.
		_ = resizeReserve(p, s.ReserveFileSize(c.State, c.Size))
	}
}

// reserveHolds reports whether the reserve files have at least size bytes. It
// confirms a smaller st_size by reading, because some filesystems misreport it.
func reserveHolds(p *Handles, size int64) (bool, error) {
	info, err := p.Namespace.Lstat(ReserveFile)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := CheckPlain(ReserveFile, info); err != nil {
		return false, err
	}
	if info.Size >= size {
		return true, nil
	}
	file, err := OpenFile(p.Namespace.Open, ReserveFile)
	if err != nil {
		return false, err
	}
	defer file.Close() // only read
	_, err = ReadFull(file, make([]byte, 1), size-1)
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	return err == nil, err
}

// AvailableBytes returns the free space plus the size of the reserve.
func AvailableBytes(p *Handles) (int64, error) {
	space, err := p.Namespace.Space()
	if err != nil {
		return 0, err
	}
	total := int64(min(space.Free, 1<<60))
	for _, name := range ReserveNames {
		info, err := p.Namespace.Lstat(name)
		if err != nil && !gone(err) {
			return 0, err
		}
		total += info.Size
	}
	return total, nil
}

// ReleaseReserve removes leftover temporary files or, if there are none, one reserve
// file. It leaves the last keep reserve files, and reports whether it removed
// anything. The caller holds the transfer lock exclusively.
func ReleaseReserve(p *Handles, keep int) bool {
	if RemoveTemps(p) > 0 {
		return true
	}
	for _, name := range ReserveNames[:ReserveFiles-keep] {
		if p.Namespace.Remove(name) == nil {
			return true
		}
	}
	return false
}

// AsFull makes an out-of-space error match queue.ErrFull.
func AsFull(err error) error {
	if IsFull(err) {
		return fmt.Errorf("%w: %w", queue.ErrFull, err)
	}
	return err
}
