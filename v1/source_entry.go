//go:build unix

package holdfast

import (
	"crypto/sha256"
	"errors"

	"example.com/holdfast/internal/fsguard"
)

// Same reports whether e and other have the same device, inode, size and
// modification time.
func (e Entry) Same(other Entry) bool {
	return e.Dev == other.Dev && e.Ino == other.Ino && e.Size == other.Size && e.Modified.Equal(other.Modified)
}

// Device returns the device number of the directory for state, or 0 if there is
// none. Device numbers, including Entry.Dev, may change across reboots.
func (x *Source) Device(state EntryState) uint64 {
	if d := x.directory(state); d != nil {
		return d.id.Dev
	}
	return 0
}

func (x *Source) directory(state EntryState) *directory {
	if state == EntryFailed {
		return x.s.fail
	}
	return x.s.queue
}

// File returns the value of Entry.File for id and state.
func (x *Source) File(id string, state EntryState) string {
	name := namesOf(id).entry(state)
	if state == EntryFailed {
		return x.failedPath(name)
	}
	return name
}

// at calls f with the directory and file name of e.
func (x *Source) at(e Entry, f func(dir fsguard.Dir, name string) error) error {
	if err := checkID(e.ID); err != nil {
		return err
	}
	d := x.directory(e.State)
	if d == nil {
		return errNoFailedDir
	}
	return d.within(func(dir fsguard.Dir) error { return f(dir, namesOf(e.ID).entry(e.State)) })
}

// Read returns the payload of e. It returns ErrChanged if the file changed
// since the survey, ErrNotFound if it is gone, and ErrTooLarge, ErrNotFile or
// ErrPathMismatch (extra links) if it is invalid.
func (x *Source) Read(e Entry) (payload []byte, err error) {
	err = x.at(e, func(dir fsguard.Dir, name string) error {
		var file fsguard.File
		file, payload, err = x.readSame(dir, name, e)
		if err != nil {
			return err
		}
		return file.Close()
	})
	return payload, err
}

// readSame is like readEntry but also checks that the file matches e.
func (x *Source) readSame(dir fsguard.Dir, name string, e Entry) (fsguard.File, []byte, error) {
	file, payload, err := readEntry(dir, name, x.s.opts.MaxEntryBytes)
	if err != nil {
		return nil, nil, err
	}
	info, err := file.Info()
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	var now Entry
	now.setInfo(info)
	if !now.Same(e) {
		changed := &Error{File: e.File, What: ErrChanged, Why: "the file was replaced after it was listed"}
		return nil, nil, errors.Join(changed, file.Close())
	}
	return file, payload, nil
}

// Remove removes the file of e and reports whether it did; a missing file is
// not an error. If the file no longer matches e and the SHA-256 sum, Remove
// keeps it and returns ErrChanged. The removal is durable after Sync.
func (x *Source) Remove(e Entry, sum [sha256.Size]byte) (removed bool, err error) {
	err = x.at(e, func(dir fsguard.Dir, name string) error {
		file, payload, err := x.readSame(dir, name, e)
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		defer file.Close()
		if sha256.Sum256(payload) != sum {
			return &Error{File: e.File, What: ErrChanged, Why: "its content changed"}
		}
		// The file is still open, so its inode cannot have been reused.
		err = removeIf(dir, name, file)
		removed = err == nil
		return err
	})
	return removed, err
}
