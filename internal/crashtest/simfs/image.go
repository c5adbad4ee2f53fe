//go:build unix

package simfs

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"example.com/holdfast/internal/fsguard"
)

// A loss maps inode.birth to a choice (see content.go). An inode without an
// entry loses all unsynced changes.
type loss map[uint64]string

// String is the description of an image: "4:011,7:h12", or "-" when nothing was
// uncertain.
func (l loss) String() string {
	var parts []string
	for _, serial := range slices.Sorted(maps.Keys(l)) {
		parts = append(parts, fmt.Sprintf("%d:%s", serial, l[serial]))
	}
	if len(parts) == 0 {
		return "-"
	}
	return strings.Join(parts, ",")
}

func parseLoss(desc string) (loss, error) {
	l := loss{}
	if desc == "-" {
		return l, nil
	}
	for part := range strings.SplitSeq(desc, ",") {
		left, choice, ok := strings.Cut(part, ":")
		serial, err := strconv.ParseUint(left, 10, 64)
		if err != nil || !ok || choice == "" {
			return nil, fmt.Errorf("simfs: bad image description %q", desc)
		}
		l[serial] = choice
	}
	return l, nil
}

// Desc returns the string from which [Disk.Image] rebuilds this image, or "" if
// d is not an image.
func (d *Disk) Desc() string { return d.desc }

// Describe lists the changes that the image lost and kept.
func (d *Disk) Describe() string {
	if d.explain == nil {
		return ""
	}
	return d.explain()
}

// Image returns the power-loss image of d that desc describes.
func (d *Disk) Image(desc string) (*Disk, error) {
	l, err := parseLoss(desc)
	if err != nil {
		return nil, err
	}
	return d.Clone().after(l), nil
}

// Clone copies the disk, including unsynced changes but not processes.
func (d *Disk) Clone() *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.copy(func(n *inode) (map[string]*inode, []byte) { return n.names, n.data }, true)
}

// after returns the image for l. d must be a private clone.
func (d *Disk) after(l loss) *Disk {
	voided := d.voided(l)
	img := d.copy(func(n *inode) (map[string]*inode, []byte) {
		return n.namesUnder(l[n.serial], voided), n.contentUnder(l[n.serial])
	}, false)
	img.desc = l.String()
	img.explain = func() string { return d.describeLoss(l) }
	return img
}

// copy copies d, taking each inode's entries and content from see. If keepUnsynced
// is set, it preserves pending changes; otherwise the copy is fully durable.
func (d *Disk) copy(see func(*inode) (map[string]*inode, []byte), keepUnsynced bool) *Disk {
	out := blank(d.conf)
	out.lastSerial = d.lastSerial
	out.clock = d.clock
	out.desc = d.desc
	out.explain = d.explain
	copies := map[*inode]*inode{}
	ops := map[*nameOp]*nameOp{}
	var cloneInode func(n *inode) *inode
	copyNames := func(names map[string]*inode) map[string]*inode {
		if names == nil {
			return nil
		}
		m := make(map[string]*inode, len(names))
		for name, n := range names {
			m[name] = cloneInode(n)
		}
		return m
	}
	cloneInode = func(n *inode) *inode {
		if t := copies[n]; t != nil {
			return t
		}
		t := &inode{
			serial: n.serial, num: n.num, mode: n.mode, uid: n.uid, ctime: n.ctime, target: n.target,
		}
		copies[n] = t
		names, data := see(n)
		t.names = copyNames(names)
		t.data = data
		if keepUnsynced {
			t.base = n.base
			t.writes = slices.Clone(n.writes)
			t.baseNames = copyNames(n.baseNames)
			for _, o := range n.ops {
				c := *o
				c.node = cloneInode(o.node)
				ops[o] = &c
				t.ops = append(t.ops, &c)
			}
		} else {
			t.settle()
		}
		return t
	}
	out.root = cloneInode(d.root)
	for _, o := range ops {
		o.deps, o.pathDeps = copied(o.deps, ops), copied(o.pathDeps, ops)
		if len(o.deps)+len(o.pathDeps) > 0 {
			out.linked = []*inode{}
		}
	}
	if out.linked != nil {
		out.linked = slices.DeleteFunc(out.reachable(), func(n *inode) bool { return len(n.ops) == 0 })
	}
	out.adopt(copies)
	return out
}

// copied maps list to its copies, dropping durable operations and those in
// durably removed directories.
func copied(list []*nameOp, ops map[*nameOp]*nameOp) (out []*nameOp) {
	for _, o := range list {
		if c := ops[o]; c != nil && !o.durable() {
			out = append(out, c)
		}
	}
	return out
}

// adopt recomputes link counts and used space. If two inodes share a number, it
// renumbers the older one.
func (d *Disk) adopt(copies map[*inode]*inode) {
	d.root.links = 1
	for _, n := range copies {
		for _, child := range n.names {
			child.links++
		}
	}
	nodes := slices.SortedFunc(maps.Values(copies), func(a, b *inode) int { return int(b.serial) - int(a.serial) })
	var late []*inode
	for _, n := range nodes {
		n.locks = map[*desc]fsguard.LockMode{}
		if n.links == 0 {
			continue // referenced only by unsynced operations
		}
		d.used += uint64(len(n.data))
		if d.numbers[n.num] {
			late = append(late, n)
		}
		d.numbers[n.num] = true
	}
	for _, n := range late {
		n.num = d.freeNumber()
		d.numbers[n.num] = true
	}
}

// reachable lists the inodes visible now or in any image, parents first.
func (d *Disk) reachable() []*inode {
	list := []*inode{d.root}
	seen := map[*inode]bool{d.root: true}
	add := func(n *inode) {
		if !seen[n] {
			seen[n] = true
			list = append(list, n)
		}
	}
	for i := 0; i < len(list); i++ {
		n := list[i]
		for _, names := range []map[string]*inode{n.names, n.baseNames} {
			for _, name := range slices.Sorted(maps.Keys(names)) {
				add(names[name])
			}
		}
		for _, o := range n.ops {
			add(o.node)
		}
	}
	return list
}

// describeLoss formats l for Describe.
func (d *Disk) describeLoss(l loss) string {
	var b strings.Builder
	paths := d.paths()
	voided := d.voided(l)
	for _, n := range d.reachable() {
		choice, ok := l[n.serial]
		if !n.mode.IsDir() {
			if ok {
				fmt.Fprintf(&b, "content of %s: %s\n", paths[n], describeContent(choice, n))
			}
			continue
		}
		for o, survives := range n.outcomes(choice) {
			word := "lost:    "
			switch {
			case o.syncState == opSynced && !voided[o], o.syncState != opSynced && !ok:
				continue
			case o.syncState == opSynced:
				word = "undone:  " // synced, but a dependency was lost
			case survives && !voided[o]:
				word = "survived:"
			}
			fmt.Fprintf(&b, "%s %s in %s\n", word, o, paths[n])
		}
	}
	return b.String()
}

func describeContent(choice string, n *inode) string {
	switch {
	case choice == "l":
		return "as last synced"
	case choice == "f":
		return "new"
	case choice == "z":
		return "new length, zeros where it grew"
	case choice[0] == 'm':
		return fmt.Sprintf("mixed, the new pieces being %s", choice[1:])
	case choice[0] == 'h':
		return fmt.Sprintf("torn, only the first %s of %d new bytes", choice[1:], n.unsynced())
	}
	return fmt.Sprintf("torn, all but the first %s of %d new bytes", choice[1:], n.unsynced())
}

// paths names every reachable inode by one path that it has or had.
func (d *Disk) paths() map[*inode]string {
	out := map[*inode]string{d.root: "/"}
	for _, n := range d.reachable() {
		addChild := func(name string, child *inode) {
			if _, ok := out[child]; !ok {
				out[child] = path.Join(out[n], name)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(n.names)) {
			addChild(name, n.names[name])
		}
		for _, name := range slices.Sorted(maps.Keys(n.baseNames)) {
			addChild(name, n.baseNames[name])
		}
		for _, o := range n.ops {
			addChild(o.name, o.node)
		}
	}
	return out
}
