//go:build darwin || freebsd || dragonfly

package fsguard

import "golang.org/x/sys/unix"

func fstatfs(fd int) (Space, error) {
	var st unix.Statfs_t
	if err := retry(func() error { return unix.Fstatfs(fd, &st) }); err != nil {
		return Space{}, err
	}
	space := typeSpace(st.Fstypename[:], uint64(st.Flags))
	space.Free = blockBytes(available(int64(st.Bavail)), uint64(st.Bsize))
	space.Used = blockBytes(uint64(st.Blocks-min(st.Bfree, st.Blocks)), uint64(st.Bsize))
	space.Inodes = uint64(st.Files)
	space.FreeInodes = available(int64(st.Ffree))
	return space, nil
}
