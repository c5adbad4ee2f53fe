//go:build unix

package holdfast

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
	"example.com/holdfast/v2/internal/disk"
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
	// minReserveFile gives a small store 1 MiB in total. XFS creates no file
	// unless a few hundred KiB are free (measured by filling one).
	minReserveFile = 128 << 10
)

// isFull reports whether a commit certainly failed for lack of blocks, inodes or
// quota. EMLINK means that objects/ can hold no more directories.
func isFull(err error) bool {
	return !isUncertain(err) && disk.IsAny(err, unix.ENOSPC, unix.EDQUOT, unix.EMLINK)
}

// noRoom reports whether a commit ran out of space or file descriptors, so that
// a smaller batch may succeed.
func noRoom(err error) bool {
	return isFull(err) || !isUncertain(err) && disk.IsAny(err, queue.ErrFull, unix.EMFILE, unix.ENFILE)
}

func isUncertain(err error) bool {
	var open *uncertainCommit
	return errors.As(err, &open)
}

func gone(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// room returns queue.ErrFull if free space is below Options.MinFreeBytes.
func (s *Store) room(p *disk.Handles) error {
	floor := s.opts.MinFreeBytes
	if floor < 0 {
		return nil
	}
	space, err := p.Namespace.Space()
	if err != nil {
		return err
	}
	if space.Free < uint64(floor) {
		return fmt.Errorf("the disk has %d bytes left, the floor is %d: %w", space.Free, floor, queue.ErrFull)
	}
	return nil
}

// maxReserve limits the reserve. It holds two copies of a write buffer with the
// tombstones of several thousand messages, plus one flush or compaction step.
const maxReserve = 8 << 20

// reserveFileSize returns the size of each reserve file for st, whose state.json
// has size bytes. Doubling makes growth rare.
func (s *Store) reserveFileSize(st *disk.State, size int64) int64 {
	need := min(3*(size+st.Tree.Stored().Bytes), maxReserve)
	each := s.opts.minReserve
	for each*disk.ReserveFiles < need {
		each *= 2
	}
	return each
}

// spaceLimit describes the space that a commit may use.
type spaceLimit struct {
	kind core.Kind // highest of the commit's calls; zero for recovery and settings

	// full is set once the disk has run out of space. The commit then uses the
	// reserve and does not flush, so the write buffer grows until Collect.
	full      bool
	available int64 // if full: free bytes plus the reserve

	collect collectStep
}

// collectStep describes a commit of Collect. It is zero for any other commit.
type collectStep struct {
	active    bool
	compacted bool           // the index changed, although no record did
	segments  []index.Object // written by that compaction
}

// maxCauseBytes keeps long error texts from using up the reserve.
func (l spaceLimit) maxCauseBytes() int {
	if l.full {
		return 64
	}
	return 0
}

// check refuses a state that grows so far that Collect could not flush it. It
// refuses claims earlier, which leaves space to settle them.
func (l spaceLimit) check(next *disk.State, oldSize, size int64) error {
	if !l.full || size <= oldSize || l.kind < core.Settle {
		return nil
	}
	step := min(next.Tree.Stored().Bytes, maxReserve/8) // of a compaction
	need := 2*size + step
	if l.kind > core.Settle {
		need += size + step/8
	}
	if need > min(l.available+oldSize, maxReserve) {
		return fmt.Errorf("the disk is full and the reserve has %d bytes left; collect to free space: %w", l.available, queue.ErrFull)
	}
	return nil
}

// ensureReserve grows the reserve files to each bytes, unless the disk is full.
func ensureReserve(p *disk.Handles, each int64, space spaceLimit) error {
	if space.full {
		return nil
	}
	ok, err := reserveHolds(p, each)
	if err == nil && (!ok || lacksSpares(p, each)) {
		err = resizeReserve(p, each)
	}
	return err
}

// lacksSpares reports whether a reserve with files of each bytes needs spare
// inodes that it does not have.
func lacksSpares(p *disk.Handles, each int64) bool {
	if each <= minReserveFile {
		return false
	}
	_, err := p.Namespace.Lstat(disk.SpareNames[0])
	return gone(err)
}

func createSpares(p *disk.Handles) error {
	for _, name := range slices.Backward(disk.SpareNames) {
		file, err := openReserveFile(p, name, 0)
		if err != nil {
			return err
		}
		_ = file.Close() // empty
	}
	return nil
}

// releaseSpares frees the spare inodes and reports whether there were any.
func releaseSpares(p *disk.Handles) (released bool) {
	for _, name := range disk.SpareNames {
		released = p.Namespace.Remove(name) == nil || released
	}
	return released
}

// refitReserve restores a depleted reserve, or shrinks one that the store no
// longer needs.
func (s *Store) refitReserve(p *disk.Handles) {
	each := s.reserveFileSize(s.cached.State, s.cached.Size)
	if info, _ := p.Namespace.Lstat(disk.ReserveFile); info.Size != each || lacksSpares(p, each) {
		s.restoreReserve(p)
	}
}

// lowOnSpace reports whether the disk is full or nearly so. Free bytes say
// nothing about quotas or inodes, so it also checks for their effects: a
// depleted reserve, or a write buffer that commits could not flush.
func (s *Store) lowOnSpace(p *disk.Handles) bool {
	space, err := p.Namespace.Space()
	intact, _ := reserveHolds(p, s.reserveFileSize(s.cached.State, s.cached.Size))
	return err == nil && space.Free < uint64(max(s.opts.MinFreeBytes, maxReserve)) ||
		!intact || s.cached.Size > maxReserve/16
}

// createReserve makes the reserve of a new store.
func createReserve(space fsguard.Dir, each int64) error {
	for _, name := range disk.ReserveNames {
		if err := disk.CreateSynced(space, name, func(f fsguard.File) error { return f.Allocate(each) }); err != nil {
			return err
		}
	}
	return nil
}

// resizeReserve gives every reserve file the size each. On an error it keeps
// what it could allocate. It does not sync: the files hold no data, and a later
// commit restores any that a power loss took.
func resizeReserve(p *disk.Handles, each int64) error {
	// Take the inodes first. Creating a file may need free blocks.
	var files []fsguard.File
	var openErr error
	for _, name := range slices.Backward(disk.ReserveNames[:]) {
		var file fsguard.File
		if file, openErr = openReserveFile(p, name, each); openErr != nil {
			break
		}
		defer file.Close() // holds no data
		files = append(files, file)
	}
	var spareErr error
	if openErr == nil && lacksSpares(p, each) {
		spareErr = createSpares(p)
	}
	for i, file := range files {
		size := each
		if i == len(files)-1 && isFull(openErr) {
			size *= int64(disk.ReserveFiles - i) // also hold the blocks of the missing files
		}
		if err := extendFile(file, size); err != nil {
			return err
		}
	}
	return errors.Join(openErr, spareErr)
}

// extendFile allocates size bytes for file, or as many as fit.
func extendFile(file fsguard.File, size int64) error {
	info, err := file.Info()
	if err != nil || info.Size >= size {
		return err
	}
	if err := file.Allocate(size); !isFull(err) {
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
func openReserveFile(p *disk.Handles, name string, limit int64) (fsguard.File, error) {
	info, err := p.Namespace.Lstat(name)
	switch {
	case gone(err):
	case err != nil:
		return nil, err
	case info.Size <= limit || !info.Plain(): // openFile refuses the latter
		return disk.OpenFile(p.Namespace.OpenWrite, name)
	default:
		if err := p.Namespace.Remove(name); err != nil {
			return nil, err
		}
	}
	return p.Namespace.Create(name)
}

// restoreReserve fits the reserve to the committed state after a commit that
// may have released or enlarged it.
func (s *Store) restoreReserve(p *disk.Handles) {
	if c := s.cached; c != nil { // nil after an uncertain commit: recovery restores it
		// Best effort. The next enqueue tries again and reports the error.
		_ = resizeReserve(p, s.reserveFileSize(c.State, c.Size))
	}
}

// reserveHolds reports whether the reserve files have at least size bytes. It
// confirms a smaller st_size by reading, because some filesystems misreport it.
func reserveHolds(p *disk.Handles, size int64) (bool, error) {
	info, err := p.Namespace.Lstat(disk.ReserveFile)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil {
		err = disk.CheckPlain(disk.ReserveFile, info)
	}
	if err != nil || info.Size >= size {
		return err == nil, err
	}
	file, err := disk.OpenFile(p.Namespace.Open, disk.ReserveFile)
	if err != nil {
		return false, err
	}
	defer file.Close() // only read
	_, err = disk.ReadFull(file, make([]byte, 1), size-1)
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	return err == nil, err
}

// availableBytes returns the free space plus the size of the reserve.
func availableBytes(p *disk.Handles) (int64, error) {
	space, err := p.Namespace.Space()
	if err != nil {
		return 0, err
	}
	total := int64(min(space.Free, 1<<60))
	for _, name := range disk.ReserveNames {
		info, err := p.Namespace.Lstat(name)
		if err != nil && !gone(err) {
			return 0, err
		}
		total += info.Size
	}
	return total, nil
}

// freeSpace removes leftover temporary files or, if there are none, one reserve
// file. It leaves the last keep reserve files, and reports whether it removed
// anything. The caller holds the transfer lock exclusively.
func freeSpace(p *disk.Handles, keep int) bool {
	if disk.RemoveTemps(p) > 0 {
		return true
	}
	for _, name := range disk.ReserveNames[:disk.ReserveFiles-keep] {
		if p.Namespace.Remove(name) == nil {
			return true
		}
	}
	return false
}

// asFull makes an out-of-space error match queue.ErrFull.
func asFull(err error) error {
	if isFull(err) {
		return fmt.Errorf("%w: %w", queue.ErrFull, err)
	}
	return err
}
