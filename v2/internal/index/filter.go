package index

import (
	"strings"

	"github.com/cespare/xxhash/v2"
)

// filter is a Bloom filter over the groups of a block's keys. It saves reading
// a block for a key that is absent, such as the ID of a new message.
type filter []byte

// These give about one false positive in a hundred.
const (
	filterBitsPerKey = 10
	filterProbes     = 6
)

// groupOf returns key up to and including its first tab, or all of it. A scan
// within one group can use the filters too.
func groupOf(key string) string {
	if i := strings.IndexByte(key, '\t'); i >= 0 {
		return key[:i+1]
	}
	return key
}

// inOneGroup reports whether all keys in [from, to) have the group of from.
func inOneGroup(from, to string) bool {
	group := groupOf(from)
	rest, ok := strings.CutPrefix(to, group)
	return from < to && ok && (rest == "\x00" || strings.HasSuffix(group, "\t"))
}

// bits returns the positions of the bits for key.
func (f filter) bits(key string) (positions [filterProbes]uint32) {
	hash := xxhash.Sum64String(groupOf(key))
	for i := range positions {
		positions[i] = (uint32(hash) + uint32(i)*uint32(hash>>32)) % uint32(8*len(f))
	}
	return positions
}

func newFilter(entries []entry) filter {
	f := make(filter, len(entries)*filterBitsPerKey/8+1)
	for _, e := range entries {
		for _, bit := range f.bits(e.key) {
			f[bit/8] |= 1 << (bit % 8)
		}
	}
	return f
}

// excludes reports whether the block certainly has no key of key's group.
func (f filter) excludes(key string) bool {
	if len(f) == 0 {
		return false
	}
	for _, bit := range f.bits(key) {
		if f[bit/8]&(1<<(bit%8)) == 0 {
			return true
		}
	}
	return false
}
