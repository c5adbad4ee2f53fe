//go:build unix

package simfs

import (
	"math/rand/v2"
	"strings"
)

// A disk may overwrite sectors in any order. A mixture choice is "m" followed
// by one digit per piece, oldest first, with 1 for new content.

const (
	sector    = 512 // atomic write unit
	maxPieces = 64  // per write; larger writes use larger pieces
	fewPieces = 5   // limit for trying every combination
)

// pieces splits unsynced writes at sector boundaries. It returns nil without
// durable content, or below three pieces, where head and tail cover every case.
func (n *inode) pieces() (list []write) {
	if len(n.base) == 0 {
		return nil
	}
	for _, w := range n.writes {
		if w.syncState == opSynced {
			continue
		}
		size := sector
		for len(w.data) > size*maxPieces {
			size *= 2
		}
		for off, data := w.off, w.data; len(data) > 0; {
			length := min(size-off%size, len(data))
			list = append(list, write{off: off, data: data[:length]})
			off += length
			data = data[length:]
		}
	}
	if len(list) < 3 {
		return nil
	}
	return list
}

// mixed returns the content if the synced writes and the selected pieces
// survive.
func (n *inode) mixed(digits string) []byte {
	out := n.base
	pieces := n.pieces()
	for _, w := range n.writes {
		if w.syncState == opSynced {
			out = w.over(out)
			continue
		}
		for left := len(w.data); left > 0; pieces, digits = pieces[1:], digits[1:] {
			if digits[0] == '1' {
				out = pieces[0].over(out)
			}
			left -= len(pieces[0].data)
		}
	}
	return out
}

// mixtures lists the choices in every sample: alternating pieces, only the
// middle piece, and all but the middle piece.
func (n *inode) mixtures() []string {
	count := len(n.pieces())
	if count == 0 {
		return nil
	}
	half := strings.Repeat("01", count/2+1)
	middle := strings.Repeat("0", count/2) + "1" + strings.Repeat("0", count-count/2-1)
	return []string{
		"m" + half[:count], "m" + half[1:count+1], "m" + middle,
		"m" + strings.NewReplacer("0", "1", "1", "0").Replace(middle),
	}
}

func anyMixture(r *rand.Rand, count int) string {
	digits := []byte{'m'}
	for range count {
		digits = append(digits, '0'+byte(r.IntN(2)))
	}
	return string(digits)
}
