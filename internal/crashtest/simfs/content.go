//go:build unix

package simfs

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// A choice is a string that encodes what survives of an inode after power loss.
// It is empty if everything is durable. For a directory it has one digit per
// unsynced operation, oldest first, with 1 for survival. For a file:
//
//	l      all unsynced writes are lost
//	f      the full new content survives
//	h12    the first 12 unsynced bytes survive (head)
//	t12    all but the first 12 survive (tail)
//	z      only the new length survives, padded with zeros
//	m0110  the second and third pieces survive (see pieces)

// uncertain counts the writes or name operations that may be lost.
func (n *inode) uncertain() (count int) {
	for _, w := range n.writes {
		if w.syncState != opSynced {
			count++
		}
	}
	for _, o := range n.ops {
		if o.syncState != opSynced {
			count++
		}
	}
	return count
}

// namesUnder returns the entries of n under choice, skipping operations in
// void.
func (n *inode) namesUnder(choice string, voided map[*nameOp]bool) map[string]*inode {
	names := make(map[string]*inode, len(n.baseNames)+len(n.ops))
	for name, node := range n.baseNames {
		names[name] = node
	}
	for o, survives := range n.outcomes(choice) {
		if survives && !voided[o] {
			o.apply(names)
		}
	}
	return names
}

// contentUnder returns the content of file n under a choice.
func (n *inode) contentUnder(choice string) []byte {
	from, to := 0, 0 // range of unsynced bytes that survive
	switch {
	case choice == "" || choice == "l" || choice == "z":
	case choice == "f":
		return n.data
	case choice[0] == 'm':
		return n.mixed(choice[1:])
	case choice[0] == 'h':
		to = number(choice)
	case choice[0] == 't':
		from = number(choice)
		to = n.unsynced()
	}
	out := n.base
	at := 0
	for _, w := range n.writes {
		if w.syncState != opSynced {
			first := max(from-at, 0)
			last := min(to-at, len(w.data))
			at += len(w.data)
			if first >= last {
				continue
			}
			w = write{off: w.off + first, data: w.data[first:last]}
		}
		out = w.over(out)
	}
	if choice == "z" {
		out = append(slices.Clone(out), make([]byte, len(n.data)-len(out))...)
	}
	return out
}

func number(choice string) int {
	i, err := strconv.Atoi(choice[1:])
	if err != nil {
		panic(fmt.Sprintf("simfs: bad choice %q", choice))
	}
	return i
}

// unsynced counts the bytes written that are not durable.
func (n *inode) unsynced() (total int) {
	for _, w := range n.writes {
		if w.syncState != opSynced {
			total += len(w.data)
		}
	}
	return total
}

// changed returns the range of unsynced bytes that differ from the old content.
func (n *inode) changed() (first, last int) {
	lost := n.contentUnder("l")
	at := 0
	for _, w := range n.writes {
		if w.syncState == opSynced {
			continue
		}
		for i, b := range w.data {
			if p := w.off + i; p >= len(lost) || lost[p] != b {
				if last == 0 {
					first = at + i
				}
				last = at + i + 1
			}
		}
		at += len(w.data)
	}
	return first, last
}

// tornWrites lists torn-write choices, including cuts after the first changed byte,
// in the middle, before the last one and between writes.
func (n *inode) tornWrites() []string {
	first, last := n.changed()
	cuts := []int{first + 1, (first + last) / 2, last - 1}
	at := 0
	for _, w := range n.writes {
		if w.syncState != opSynced {
			at += len(w.data)
			cuts = append(cuts, at)
		}
	}
	slices.Sort(cuts)
	out := []string{"z"}
	for _, cut := range slices.Compact(cuts) {
		if first < cut && cut < last {
			out = append(out, "h"+strconv.Itoa(cut), "t"+strconv.Itoa(cut))
		}
	}
	return append(out, n.mixtures()...)
}

// maxExhaustiveOps is the most unsynced directory operations for which every
// combination is tried. Beyond it, images are sampled.
const maxExhaustiveOps = 12

// choices lists the choices with distinct outcomes. ok is false if there are
// too many.
func (n *inode) choices() (list []string, ok bool) {
	count := n.uncertain()
	switch {
	case count == 0:
		return []string{""}, true
	case !n.mode.IsDir():
		pieces := len(n.pieces())
		mixtures := []string(nil)
		if pieces > fewPieces {
			return nil, false
		}
		for bits := range 1 << pieces {
			if pieces > 0 {
				mixtures = append(mixtures, fmt.Sprintf("m%0*b", pieces, bits))
			}
		}
		var seen [][]byte
		for _, c := range slices.Concat([]string{"l", "f"}, n.tornWrites(), mixtures) {
			content := n.contentUnder(c)
			if !slices.ContainsFunc(seen, func(s []byte) bool { return bytes.Equal(s, content) }) {
				seen = append(seen, content)
				list = append(list, c)
			}
		}
		return list, true
	case count > maxExhaustiveOps:
		return nil, false
	}
	seen := map[string]bool{}
	for bits := range 1 << count {
		c := fmt.Sprintf("%0*b", count, bits)
		if key := signature(n.namesUnder(c, nil)); !seen[key] {
			seen[key] = true
			list = append(list, c)
		}
	}
	return list, true
}

// signature is equal for equal maps.
func signature(names map[string]*inode) string {
	var lines []string
	for name, node := range names {
		lines = append(lines, name+"/"+strconv.FormatUint(node.serial, 10))
	}
	slices.Sort(lines)
	return strings.Join(lines, "//")
}

// anyChoice returns a random choice; operations survive with probability p.
func (n *inode) anyChoice(r *rand.Rand, p float64) string {
	count := n.uncertain()
	if count == 0 {
		return ""
	}
	if n.mode.IsDir() {
		bits := make([]byte, count)
		for i := range bits {
			bits[i] = '0'
			if r.Float64() < p {
				bits[i] = '1'
			}
		}
		return string(bits)
	}
	if pieces := len(n.pieces()); pieces > 0 && r.IntN(2) == 0 {
		return anyMixture(r, pieces)
	}
	switch x := r.Float64(); {
	case x < 0.25:
		first, last := n.changed()
		if last-first < 2 {
			return "l"
		}
		return string("ht"[r.IntN(2)]) + strconv.Itoa(first+1+r.IntN(last-first-1))
	case x < 0.3:
		return "z"
	case r.Float64() < p:
		return "f"
	}
	return "l"
}
