//go:build linux

package powercut

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
)

// The log file is a sequence of fixed-size entries, so its size gives the
// current position:
//
//	offset uint64 | length uint64 | data, padded to blockSize
//
// An entry of length zero is a flush.
const (
	blockSize  = 4096
	headerSize = 16
	entrySize  = headerSize + blockSize
)

// A request is a write of at most one block, or a flush.
type request struct {
	offset int64
	data   []byte
}

func (r request) isFlush() bool { return len(r.data) == 0 }

// A recording is a disk image and the requests that followed.
type recording struct {
	base *mount.Device
	log  []request
}

// record mounts a copy of base and logs its requests, including those of the
// mount itself, until work returns. position reports the length of the log.
func record(t *testing.T, base *mount.Device, work func(dir string, position func() int)) recording {
	scratch := base.Copy()
	defer scratch.Remove()
	point, logPath := t.TempDir(), scratch.Image()+".log"
	defer os.Remove(logPath)

	// The server is a separate process: a process that is killed while waiting
	// for its own FUSE server can never exit.
	server := testrun.StartRole(t, "device", scratch.Image(), logPath, point)
	server.Line(t)
	defer func() {
		must(t, syscall.Unmount(point, syscall.MNT_DETACH))
		server.Kill(t)
	}()
	m := scratch.Through(filepath.Join(point, "disk")).Mount()
	defer m.Unmount()
	work(m.Dir, func() int {
		info, err := os.Stat(logPath)
		must(t, err)
		return int(info.Size() / entrySize)
	})

	raw, err := os.ReadFile(logPath)
	must(t, err)
	r := recording{base: base}
	for ; len(raw) >= entrySize; raw = raw[entrySize:] {
		offset, length := binary.LittleEndian.Uint64(raw), binary.LittleEndian.Uint64(raw[8:])
		r.log = append(r.log, request{int64(offset), raw[headerSize:][:length]})
	}
	return r
}

// image returns the disk that c leaves behind. The caller removes it.
func (r recording) image(t *testing.T, c cut, rng *rand.Rand) *mount.Device {
	flushed := c.position
	for flushed > 0 && !r.log[flushed-1].isFlush() {
		flushed--
	}
	d := r.base.Copy()
	f, err := os.OpenFile(d.Image(), os.O_WRONLY, 0)
	must(t, err)
	defer f.Close()
	for i, w := range r.log[:c.position] {
		if i < flushed || c.partial && rng.IntN(2) == 0 {
			_, err := f.WriteAt(w.data, w.offset)
			must(t, err)
		}
	}
	return d
}

// loggedFile is the FUSE file behind the loop device. The loop driver turns a
// cache flush into an fsync of this file.
type loggedFile struct {
	fs.Inode
	image, log *os.File
}

func (f *loggedFile) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, 0, 0
}

func (f *loggedFile) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	size, err := f.image.Seek(0, io.SeekEnd)
	out.Size = uint64(size)
	return fs.ToErrno(err)
}

func (f *loggedFile) Read(_ context.Context, _ fs.FileHandle, p []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	return fuse.ReadResultFd(f.image.Fd(), offset, len(p)), 0
}

func (f *loggedFile) Write(_ context.Context, _ fs.FileHandle, p []byte, offset int64) (uint32, syscall.Errno) {
	if _, err := f.image.WriteAt(p, offset); err != nil {
		return 0, syscall.EIO
	}
	for block := range slices.Chunk(p, blockSize) {
		if errno := f.append(request{offset, block}); errno != 0 {
			return 0, errno
		}
		offset += blockSize
	}
	return uint32(len(p)), 0
}

func (f *loggedFile) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	return f.append(request{})
}

func (f *loggedFile) append(r request) syscall.Errno {
	var entry [entrySize]byte
	binary.LittleEndian.PutUint64(entry[:], uint64(r.offset))
	binary.LittleEndian.PutUint64(entry[8:], uint64(len(r.data)))
	copy(entry[headerSize:], r.data)
	_, err := f.log.Write(entry[:])
	return fs.ToErrno(err)
}

// serveDevice serves a loggedFile until standard input closes. Its arguments
// are the image, the log and the mount point.
func serveDevice(args []string) (err error) {
	var file loggedFile
	if file.image, err = os.OpenFile(args[0], os.O_RDWR, 0); err != nil {
		return err
	}
	if file.log, err = os.Create(args[1]); err != nil {
		return err
	}
	var root fs.Inode
	_, err = fs.Mount(args[2], &root, &fs.Options{
		MountOptions: fuse.MountOptions{DirectMountStrict: true, DisableXAttrs: true, DisableSplice: true},
		OnAdd: func(ctx context.Context) {
			root.AddChild("disk", root.NewPersistentInode(ctx, &file, fs.StableAttr{}), false)
		},
	})
	if err != nil {
		return err
	}
	fmt.Println("ready")
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}
