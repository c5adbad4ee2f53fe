//go:build unix

package simfs

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// AppendState appends an encoding of everything that a process or an image can
// observe of the disk, except inode numbers and ctimes.
func (d *Disk) AppendState(b []byte) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	b = appendText(b, fmt.Sprint(d.conf))
	nodes := d.reachable()
	for _, n := range d.linked { // removed directories may still hold dependencies
		if !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	number := make(map[*inode]int, len(nodes))
	ops := map[*nameOp]int{} // 0 for operations already folded
	for i, n := range nodes {
		number[n] = i
		for _, o := range n.ops {
			ops[o] = len(ops) + 1
		}
	}
	names := func(m map[string]*inode) {
		b = appendNumbers(b, len(m))
		for _, name := range slices.Sorted(maps.Keys(m)) {
			b = appendText(b, name)
			b = appendNumbers(b, number[m[name]])
		}
	}
	for _, n := range nodes {
		b = appendNumbers(b, int(n.mode), int(n.uid), n.links, len(n.writes), len(n.ops))
		b = appendText(b, n.target)
		b = appendContent(b, n.data)
		if len(n.writes) > 0 {
			b = appendContent(b, n.base)
		}
		for _, w := range n.writes {
			b = appendNumbers(b, w.off, int(w.syncState))
			b = appendContent(b, w.data)
		}
		names(n.names)
		if len(n.ops) > 0 {
			names(n.baseNames)
		}
		for _, o := range n.ops {
			b = appendNumbers(b, number[o.node], int(o.syncState), len(o.keep))
			for _, text := range slices.Concat([]string{string(o.kind), o.name, o.to, o.guard}, o.keep) {
				b = appendText(b, text)
			}
			for _, list := range [][]*nameOp{o.deps, o.pathDeps} {
				b = appendNumbers(b, len(list))
				for _, other := range list {
					b = appendNumbers(b, ops[other])
				}
			}
		}
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(appendNumbers(b, len(text)), text...)
}

// appendContent encodes data without its trailing zeros.
func appendContent(b, data []byte) []byte {
	text := data
	for len(text) >= len(zeros) && bytes.Equal(text[len(text)-len(zeros):], zeros[:]) {
		text = text[:len(text)-len(zeros)]
	}
	text = bytes.TrimRight(text, "\x00")
	return append(appendNumbers(b, len(data), len(text)), text...)
}

// zeros lets appendContent compare a block at a time.
var zeros [512]byte

func appendNumbers(b []byte, numbers ...int) []byte {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
	}
	return b
}

// Version returns a counter that advances when the disk changes.
func (d *Disk) Version() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return uint64(d.clock)
}
