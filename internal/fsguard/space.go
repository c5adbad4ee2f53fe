//go:build unix

package fsguard

import (
	"math"
	"math/bits"
)

func (d *dirHandle) Space() (space Space, err error) {
	err = d.control(func(fd int) error {
		space, err = fstatfs(fd)
		return err
	})
	return space, wrap(OpSpace, d.name, err)
}

// blockBytes saturates on overflow, since FUSE servers can report any value.
func blockBytes(blocks, size uint64) uint64 {
	high, low := bits.Mul64(blocks, size)
	if high != 0 {
		return math.MaxUint64
	}
	return low
}
