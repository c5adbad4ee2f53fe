package mount

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Break makes I/O beyond the byte offset after fail with EIO. It destroys no
// data.
func (d *Device) Break(after int64) error { return d.limit(uint64(after)) }

// Repair undoes Break.
func (d *Device) Repair() error { return d.limit(0) }

func (d *Device) limit(size uint64) error {
	info, err := unix.IoctlLoopGetStatus64(int(d.loop.Fd()))
	if err != nil {
		return err
	}
	info.Sizelimit = size
	return unix.IoctlLoopSetStatus64(int(d.loop.Fd()), info)
}

// Shutdown stops the filesystem without flushing. Later calls fail with EIO.
func (m *Mount) Shutdown() error {
	f, err := os.Open(m.Dir)
	if err != nil {
		return err
	}
	defer f.Close()
	const (
		shutdown   = 0x8004587d // FS_IOC_SHUTDOWN
		noLogFlush = 2
	)
	return unix.IoctlSetPointerInt(int(f.Fd()), shutdown, noLogFlush)
}

// Abort forces ext4 read-only despite open files, as detected corruption does.
func (m *Mount) Abort() error {
	return unix.Mount("", m.Dir, "", unix.MS_REMOUNT, "abort")
}

// ReadOnly remounts read-only. It fails while a file is open for writing.
func (m *Mount) ReadOnly() error {
	return unix.Mount("", m.Dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, m.options)
}

// ExhaustBacking simulates a full thin-provisioned disk: syncing newly allocated blocks
// fails with ENOSPC. It preallocates the ext4 metadata and journal so that only
// file data is affected.
//
// Use it with Ext4Aligned if the data matters. A smaller block can share a page of
// the image with an older one, so that only the start of a write finds room, and
// the loop driver reports such a short write as a success (seen on Linux 6.18).
func (d *Device) ExhaustBacking() error {
	end, err := d.journalEnd()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(d.image, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = unix.Fallocate(int(f.Fd()), 0, 0, end)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	var is unix.Statfs_t
	if err := unix.Statfs(d.p.dir, &is); err != nil {
		return err
	}
	return d.p.resize(int64(is.Blocks-is.Bfree) * int64(is.Bsize))
}

// RestoreBacking undoes ExhaustBacking.
func (d *Device) RestoreBacking() error { return d.p.resize(workspaceBytes) }

func (p *Workspace) resize(bytes int64) error {
	return unix.Mount("", p.dir, "", unix.MS_REMOUNT, fmt.Sprintf("size=%d", bytes))
}

// journalEnd returns the end offset of the metadata and journal of an image
// made with makeExt4.
func (d *Device) journalEnd() (int64, error) {
	// The superblock holds a copy of the journal's extent tree: a header and
	// 12-byte little-endian extents (ext4(5); fs/ext4/ext4.h, ext4_extents.h).
	const (
		superblock = 1024
		blockSize  = 0x18 // 1024 << this
		journal    = 0x10c
		magic      = 0xf30a
		most       = 4
	)
	f, err := os.Open(d.image)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var sb [1024]byte
	if _, err := f.ReadAt(sb[:], superblock); err != nil {
		return 0, err
	}
	le := binary.LittleEndian
	blocks := sb[journal:]
	n, depth := le.Uint16(blocks[2:]), le.Uint16(blocks[6:])
	if le.Uint16(blocks) != magic || n == 0 || n > most || depth != 0 {
		return 0, fmt.Errorf("unexpected journal extent header: %x", blocks[:68])
	}
	end := int64(0)
	for i := range int(n) {
		extent := blocks[12+12*i:]
		begin := int64(le.Uint16(extent[6:]))<<32 | int64(le.Uint32(extent[8:]))
		end = max(end, begin+int64(le.Uint16(extent[4:])))
	}
	return end * 1024 << le.Uint32(sb[blockSize:]), nil
}
