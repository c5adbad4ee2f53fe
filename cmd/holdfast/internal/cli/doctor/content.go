//go:build unix

package doctor

import (
	"bytes"
	"errors"
	"fmt"

	"example.com/holdfast/internal/fsguard"
)

// contentTests checks writing, syncing and allocating files.
var contentTests = []test{
	{checkResult: checkResult{
		Name: "file_sync", Required: true,
		Description: "write a file, fsync it and read it back",
		Purpose:     "durable payloads and state",
	}, needsScratch: true, run: (*checker).fileSync},
	{checkResult: checkResult{
		Name: "size_after_write", Required: true,
		Description: "stat a file right after writing it",
		Purpose:     "detecting truncated files",
	}, needsScratch: true, run: (*checker).sizeAfterWrite},
	{checkResult: checkResult{
		Name: "directory_sync", Required: true,
		Description: "fsync a directory",
		Purpose:     "durable commits",
	}, needsScratch: true, run: (*checker).directorySync},
	{checkResult: checkResult{
		Name: "allocate", Required: true,
		Description: "preallocate space for a file",
		Purpose:     "finishing messages on a full disk",
	}, needsScratch: true, run: (*checker).allocate},
}

// filler is test data larger than one page.
var filler = bytes.Repeat([]byte("holdfast "), 1000)

// filled creates a file that contains filler.
func (e *checker) filled(name string, do func(fsguard.File) finding) finding {
	f, err := e.scratch.Create(name)
	if err != nil {
		return failed(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(filler, 0); err != nil {
		return failed(err)
	}
	return do(f)
}

func (e *checker) fileSync() finding {
	return e.filled("synced", func(f fsguard.File) finding {
		if err := f.Sync(); err != nil {
			return failed(err)
		}
		got, err := fsguard.ReadAll(f, int64(len(filler))+1)
		if err != nil {
			return failed(err)
		}
		if !bytes.Equal(got, filler) {
			return incorrect(fmt.Sprintf("wrote %d bytes but read back %d different bytes", len(filler), len(got)))
		}
		return passed()
	})
}

func (e *checker) sizeAfterWrite() finding {
	return e.filled("sized", func(f fsguard.File) finding {
		open, err := f.Info()
		if err != nil {
			return failed(err)
		}
		named, err := e.scratch.Lstat("sized")
		if err != nil {
			return failed(err)
		}
		for _, size := range []int64{open.Size, named.Size} {
			if size != int64(len(filler)) {
				return incorrect(fmt.Sprintf("wrote %d bytes but stat reports %d; a store still works, because it reads files to the end", len(filler), size)).withSeverity(severityWarning)
			}
		}
		return passed()
	})
}

func (e *checker) directorySync() finding {
	if _, err := e.create("entry"); err != nil {
		return failed(err)
	}
	if err := e.scratch.Sync(); err != nil {
		return failed(err)
	}
	return passed()
}

func (e *checker) allocate() finding {
	const size = 8 << 10
	f, err := e.scratch.Create("allocated")
	if err != nil {
		return failed(err)
	}
	defer f.Close()
	if err := f.Allocate(size); err != nil {
		return failed(err)
	}
	got, err := fsguard.ReadAll(f, size)
	switch {
	case errors.Is(err, fsguard.ErrTooLong):
		return incorrect(fmt.Sprintf("the file is larger than the %d bytes requested", size))
	case err != nil:
		return failed(err)
	case len(got) != size:
		return incorrect(fmt.Sprintf("the file has %d bytes, want %d", len(got), size))
	}
	return passed()
}
