//go:build unix

package fsguard

import (
	"errors"
	"io"

	"golang.org/x/sys/unix"
)

// zeroChunk is how many zeros the fallback writes at once.
const zeroChunk = 64 << 10

// Allocate reserves the first size bytes with fallocate(2), or else by
// appending zeros, which reserves nothing on copy-on-write or compressing
// filesystems. Existing content is preserved. The file may grow even on error.
// Nothing is durable until Sync.
func (f *osFile) Allocate(size int64) error {
	if size < 0 {
		return wrap(OpAllocate, f.name, unix.EINVAL)
	}
	if size == 0 {
		return nil
	}
	err := f.control(func(fd int) error {
		return retry(func() error { return fallocate(fd, size) })
	})
	switch {
	case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EINVAL):
		err = f.zeroFill(size)
	}
	return wrap(OpAllocate, f.name, err)
}

// zeroFill writes zeros from the end of the file up to size.
func (f *osFile) zeroFill(size int64) error {
	end, err := f.end()
	if err != nil {
		return err
	}
	zeros := make([]byte, max(0, min(zeroChunk, size-end)))
	for end < size {
		n, err := f.file.WriteAt(zeros[:min(int64(len(zeros)), size-end)], end)
		if err != nil {
			return err
		}
		end += int64(n)
	}
	return nil
}

// end finds the file's length by reading. Android shared storage has been seen
// to report size 0, and writing zeros from there would destroy content.
func (f *osFile) end() (int64, error) {
	info, err := f.Info()
	if err != nil {
		return 0, err
	}
	return endFrom(f.file, info.Size)
}

// endFrom reads from at and returns the offset of EOF.
func endFrom(r io.ReaderAt, at int64) (int64, error) {
	buf := make([]byte, 4<<10)
	for {
		n, err := r.ReadAt(buf, at)
		at += int64(n)
		if err == io.EOF {
			return at, nil
		}
		if err != nil {
			return 0, err
		}
	}
}
