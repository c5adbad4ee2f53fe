//go:build unix

package simfs

import (
	"io/fs"
	"maps"
	"slices"

	"example.com/holdfast/internal/fsguard"
)

// An inode holds both the visible and the durable state of a file or directory.
type inode struct {
	serial uint64 // never reused, unlike num
	num    uint64
	mode   fs.FileMode
	uid    uint32
	ctime  int64
	links  int // names that processes see
	opens  int // descriptors
	locks  map[*desc]fsguard.LockMode
	target string // of a symlink

	// A plain file. The slices are never changed in place, so that images and
	// clones may share them.
	data   []byte  // what processes read
	base   []byte  // durable content
	writes []write // pending on top of base, oldest first

	// A directory.
	names     map[string]*inode // what processes see
	baseNames map[string]*inode // durable entries
	ops       []*nameOp         // pending on top of baseNames, oldest first
}

// syncState is the durability of a write or name operation.
type syncState uint8

const (
	opUnsynced   syncState = iota // not yet synced
	opSynced                      // still listed only while a predecessor or dependency is pending
	opSyncFailed                  // its sync failed; it never becomes durable
)

// A write is one change of a file's content.
type write struct {
	off       int
	data      []byte
	syncState syncState
}

// over returns content with w written over it. content is not changed.
func (w write) over(content []byte) []byte {
	out := make([]byte, max(len(content), w.off+len(w.data)))
	copy(out, content)
	copy(out[w.off:], w.data)
	return out
}

// put applies a write with the sync state f.
func (n *inode) put(off int, data []byte, f syncState) {
	w := write{off: off, data: slices.Clone(data), syncState: f}
	n.data = w.over(n.data)
	n.writes = append(n.writes, w)
	n.fold()
}

// sync makes pending changes durable, except those whose sync failed earlier.
func (n *inode) sync() { n.mark(opSynced) }

// failSync prevents the pending changes from ever becoming durable.
func (n *inode) failSync() { n.mark(opSyncFailed) }

func (n *inode) mark(f syncState) {
	for i := range n.writes {
		if n.writes[i].syncState == opUnsynced {
			n.writes[i].syncState = f
		}
	}
	for _, o := range n.ops {
		switch {
		case o.syncState != opUnsynced:
		case f == opSynced:
			o.settle()
		default:
			o.syncState = f
		}
	}
	n.fold()
}

// fold merges the durable prefix of the pending changes into base and
// baseNames.
func (n *inode) fold() {
	for len(n.writes) > 0 && n.writes[0].syncState == opSynced {
		n.base = n.writes[0].over(n.base)
		n.writes = n.writes[1:]
	}
	for len(n.ops) > 0 && n.ops[0].durable() {
		n.ops[0].apply(n.baseNames)
		n.ops = n.ops[1:]
	}
}

// settle makes everything visible durable, whatever failed before.
func (n *inode) settle() {
	n.base = n.data
	n.writes = nil
	n.baseNames = maps.Clone(n.names)
	n.ops = nil
}

func (n *inode) info(zeroSizes bool) fsguard.Info {
	i := fsguard.Info{
		Identity:   fsguard.Identity{Dev: device, Ino: n.num},
		Mode:       n.mode,
		Links:      uint64(n.links),
		Allocated:  int64(len(n.data)),
		UID:        n.uid,
		CtimeNanos: n.ctime,
	}
	if n.mode.IsDir() {
		for _, child := range n.names {
			if child.mode.IsDir() {
				i.Links++
			}
		}
		if n.links > 0 {
			i.Links++ // its own "."
		}
	} else if !zeroSizes {
		i.Size = int64(len(n.data))
	}
	return i
}

// allowed reports whether uid may use n in every way in want: 4 read, 2 write,
// 1 search. Root gets no privilege.
func (n *inode) allowed(uid uint32, want fs.FileMode) bool {
	perm := n.mode.Perm()
	if n.uid == uid {
		perm >>= 6
	}
	return perm&want == want
}
