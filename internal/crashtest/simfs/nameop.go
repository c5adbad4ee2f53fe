//go:build unix

package simfs

import (
	"iter"
	"slices"

	"example.com/holdfast/internal/fsguard"
)

// A nameOp is one change to a directory. A move between directories is an
// opArrive in the target and an opLeave in the source.
//
// An operation survives only if its dependencies do. Three rules ensure that a
// moved file has a name in every image:
//   - An opLeave depends on its opArrive and on the target directory's path.
//   - Removing a directory depends on every opLeave in it.
//   - Reusing a name depends on the opLeave or such removal that freed it.
//
// Dependencies point to earlier operations, so they are acyclic. They can cross
// directories in any order, so [Disk.void] resolves them after all choices are
// made.
type nameOp struct {
	kind      fsguard.Op
	name      string
	to        string   // the new name, of a rename
	node      *inode   // the inode that is named, moved or removed
	keep      []string // every name that node had in this directory just after
	syncState syncState

	// Syncing this operation also syncs deps, which share its journal. It does
	// not sync pathDeps, which created the target directory's path, because that
	// would hide a missing sync of a parent.
	deps, pathDeps []*nameOp

	guard string // later operations on this name depend on this one
}

// Operation kinds that fsguard lacks. Emulated links create symlinks.
const (
	opArrive  fsguard.Op = "move to"
	opLeave   fsguard.Op = "move from"
	opSymlink fsguard.Op = "symlink"
)

func (o *nameOp) String() string {
	if o.kind == fsguard.OpRename {
		return "rename " + o.name + " to " + o.to
	}
	return string(o.kind) + " " + o.name
}

// apply replays o on names. Earlier operations may have been lost.
func (o *nameOp) apply(names map[string]*inode) {
	switch o.kind {
	case fsguard.OpRemove, fsguard.OpRemoveDir:
		delete(names, o.name)
	case fsguard.OpRename, opLeave:
		delete(names, o.name)
		if o.kind == fsguard.OpRename {
			names[o.to] = o.node
		}
		for name, node := range names {
			if node == o.node && !slices.Contains(o.keep, name) {
				delete(names, name)
			}
		}
	default:
		names[o.name] = o.node
	}
}

// settle marks o and its deps as synced.
func (o *nameOp) settle() {
	if o.syncState == opSynced {
		return
	}
	o.syncState = opSynced
	for _, r := range o.deps {
		r.settle()
	}
}

// durable reports whether o and all its dependencies are synced.
func (o *nameOp) durable() bool {
	unsynced := func(r *nameOp) bool { return !r.durable() }
	return o.syncState == opSynced && !slices.ContainsFunc(o.deps, unsynced) && !slices.ContainsFunc(o.pathDeps, unsynced)
}

// change applies and logs o. The caller updates the link counts.
func (n *inode) change(o *nameOp) {
	if o.kind == fsguard.OpRename || o.kind == opLeave {
		if o.kind == fsguard.OpRename {
			o.keep = []string{o.to}
		}
		for name, node := range n.names {
			if node == o.node && name != o.name {
				o.keep = append(o.keep, name)
			}
		}
	}
	o.deps = append(o.deps, n.guards(o.name, o.to)...)
	if o.syncState == opSynced {
		o.syncState = opUnsynced
		o.settle()
	}
	o.apply(n.names)
	n.ops = append(n.ops, o)
	n.fold()
}

// guards lists the pending operations that guard one of names, or any name if
// none is given.
func (n *inode) guards(names ...string) (list []*nameOp) {
	for _, o := range n.ops {
		if o.guard != "" && (len(names) == 0 || slices.Contains(names, o.guard)) && !o.durable() {
			list = append(list, o)
		}
	}
	return list
}

// emptied makes o, which removes or replaces gone, depend on the moves out of
// it.
func (o *nameOp) emptied(gone *inode, name string) *nameOp {
	if gone != nil {
		if deps := gone.guards(); len(deps) > 0 {
			o.deps = append(o.deps, deps...)
			o.guard = name
		}
	}
	return o
}

// pathTo lists the pending operations that created the path of dir.
func (d *Disk) pathTo(dir *inode) (list []*nameOp) {
	trail := d.root.trail(dir)
	for i, n := range trail[:max(len(trail)-1, 0)] {
		for _, o := range n.ops {
			if o.node == trail[i+1] && !o.durable() {
				list = append(list, o)
			}
		}
	}
	return list
}

// trail lists the directories from n down to dir, none if dir is not below n.
func (n *inode) trail(dir *inode) []*inode {
	switch {
	case n == nil:
		return nil
	case n == dir:
		return []*inode{n}
	}
	for _, child := range n.names {
		if below := child.trail(dir); below != nil {
			return append([]*inode{n}, below...)
		}
	}
	return nil
}

// outcomes yields each operation and whether it survives choice, ignoring
// dependencies.
func (n *inode) outcomes(choice string) iter.Seq2[*nameOp, bool] {
	return func(yield func(*nameOp, bool) bool) {
		for _, o := range n.ops {
			survives := o.syncState == opSynced
			if !survives && choice != "" {
				survives = choice[0] == '1'
				choice = choice[1:]
			}
			if !yield(o, survives) {
				return
			}
		}
	}
}
