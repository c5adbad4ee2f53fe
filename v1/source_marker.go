//go:build unix

package holdfast

import (
	"errors"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
)

// maxMarkerBytes is large because a marker lists every imported entry.
const maxMarkerBytes = 1 << 30

// Marker returns the content of the import marker and whether it exists.
func (x *Source) Marker() (text []byte, exists bool, err error) { return x.s.queue.marker() }

// FailedMarker is like Marker for the failed directory, if any.
func (x *Source) FailedMarker() (text []byte, exists bool, err error) { return x.s.fail.marker() }

func (d *directory) marker() (text []byte, exists bool, err error) {
	if d == nil {
		return nil, false, nil
	}
	err = d.within(func(dir fsguard.Dir) error {
		var file fsguard.File
		file, text, err = readEntry(dir, markerFile, maxMarkerBytes)
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		exists = true
		return file.Close()
	})
	return text, exists && err == nil, err
}

// SetMarker atomically creates or replaces the import marker. On nil it is
// durable and Open rejects the directory. After ErrUncertain it is visible but
// may not be durable. It is safe to retry after any error or crash.
func (x *Source) SetMarker(text []byte) error { return x.setMarker(x.s.queue, text) }

// SetFailedMarker is like SetMarker for the failed directory, or returns
// ErrOptions. Open ignores this marker, so other queues that share the
// directory keep working.
func (x *Source) SetFailedMarker(text []byte) error { return x.setMarker(x.s.fail, text) }

func (x *Source) setMarker(d *directory, text []byte) error {
	if d == nil {
		return errNoFailedDir
	}
	return d.within(func(dir fsguard.Dir) error {
		temp, err := writeTemp(dir, x.s.opts.TempPrefix, text)
		if err != nil {
			return err
		}
		defer temp.Close()
		if err := dir.Rename(temp.Name(), markerFile); err != nil {
			return errors.Join(err, removeIf(dir, temp.Name(), temp))
		}
		return syncDir(dir, d.path)
	})
}

// RemoveMarker removes the import marker, if any, making the queue usable
// again. On nil the removal is durable.
func (x *Source) RemoveMarker() error { return x.s.queue.removeMarker() }

// RemoveFailedMarker is like RemoveMarker for the failed directory, if any.
func (x *Source) RemoveFailedMarker() error { return x.s.fail.removeMarker() }

func (d *directory) removeMarker() error {
	if d == nil {
		return nil
	}
	return d.within(func(dir fsguard.Dir) error {
		if err := dir.Remove(markerFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return syncDir(dir, d.path)
	})
}
