//go:build unix

package supervise

import (
	"errors"
	"os"
	"syscall"
)

// openInput returns a file that already holds all of data. Feeding a pipe while
// the command runs would turn the feeder's death into a clean, early EOF.
func openInput(data []byte, dirs []string) (*os.File, error) {
	if f := filledPipe(data); f != nil {
		return f, nil
	}
	var errs error
	fill := func(f *os.File, err error) *os.File {
		if err == nil {
			if _, err = f.WriteAt(data, 0); err == nil {
				return f
			}
			f.Close()
		}
		errs = errors.Join(errs, err)
		return nil
	}
	for _, dir := range dirs {
		if f := fill(unlinkedFile(dir)); f != nil {
			return f, nil
		}
	}
	// Last, because some system call filters kill the process for it.
	if f := fill(memoryFile()); f != nil {
		return f, nil
	}
	return nil, errs
}

// filledPipe returns nil if data does not fit in a pipe.
func filledPipe(data []byte) *os.File {
	r, w, err := os.Pipe()
	if err != nil {
		return nil
	}
	defer w.Close()
	fd := int(w.Fd())
	growPipe(fd, min(len(data), maxPipeBytes))
	if syscall.SetNonblock(fd, true) == nil {
		if n, _ := syscall.Write(fd, data); n == len(data) { // on error, the caller falls back
			return r
		}
	}
	r.Close()
	return nil
}

func unlinkedFile(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, ".holdfast-stdin-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}
