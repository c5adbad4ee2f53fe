//go:build unix

package simfs

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// When operations have dependencies (see nameOp), directories cannot be
// enumerated independently, even unreachable ones. This file tries all
// combinations of directory choices, deduplicates the resulting trees and then
// enumerates file contents.

// void returns the operations that l loses directly or through a dependency. It
// returns nil if the disk has no dependencies.
func (d *Disk) voided(l loss) map[*nameOp]bool {
	if d.linked == nil {
		return nil
	}
	voided := map[*nameOp]bool{}
	known := map[*nameOp]bool{}
	for _, n := range d.linked {
		for o, survives := range n.outcomes(l[n.serial]) {
			voided[o] = !survives
		}
	}
	var lost func(o *nameOp) bool
	lost = func(o *nameOp) bool {
		if !known[o] {
			known[o] = true
			voided[o] = voided[o] || slices.ContainsFunc(o.deps, lost) || slices.ContainsFunc(o.pathDeps, lost)
		}
		return voided[o]
	}
	for _, n := range d.linked {
		for _, o := range n.ops {
			lost(o)
		}
	}
	return voided
}

// expandLinked is expand for a disk with dependencies.
func (x *expander) expandLinked(d *Disk) {
	total := 0
	for _, n := range d.linked {
		total += n.uncertain()
	}
	if total > maxExhaustiveOps {
		x.yield(nil)
		return
	}
	// Ascending order finds each tree first with no void operation marked as
	// surviving.
	seen := map[string]bool{}
	for bits := range 1 << total {
		text := fmt.Sprintf("%0*b", total, bits)
		for _, n := range d.linked {
			if count := n.uncertain(); count > 0 {
				x.l[n.serial] = text[:count]
				text = text[count:]
			}
		}
		key, files := d.shown(x.l)
		if seen[key] {
			continue
		}
		seen[key] = true
		if !x.expand(files, 0) {
			return
		}
	}
}

// shown returns a key for the tree under l and lists its unsynced files.
func (d *Disk) shown(l loss) (key string, files []*inode) {
	voided := d.voided(l)
	var b strings.Builder
	for queue, at := []*inode{d.root}, 0; at < len(queue); at++ {
		n := queue[at]
		names := n.namesUnder(l[n.serial], voided)
		fmt.Fprintf(&b, "%d:%s\n", n.serial, signature(names))
		for _, name := range slices.Sorted(maps.Keys(names)) {
			switch child := names[name]; {
			case child.mode.IsDir():
				queue = append(queue, child) // directories have no hard links
			case child.uncertain() > 0 && !slices.Contains(files, child):
				files = append(files, child)
			}
		}
	}
	return b.String(), files
}

// reduceLinked is reduce for a disk with dependencies. It keeps all
// directories.
func (d *Disk) reduceLinked(l loss) (out loss, key string) {
	out = loss{}
	for _, n := range d.linked {
		if n.uncertain() > 0 {
			out[n.serial] = l[n.serial]
		}
	}
	key, files := d.shown(out)
	for _, n := range files {
		out[n.serial] = l[n.serial]
		key += fmt.Sprintf("%d=%s\n", n.serial, l[n.serial])
	}
	return out, key
}
