//go:build unix

package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
)

// PayloadReader reads payloads. It keeps the last object open, because
// consecutive messages often share one.
type PayloadReader struct {
	Objects fsguard.Dir
	Name    Token
	File    fsguard.File

	// Buffer, if not nil, lets one read fetch several small payloads that follow
	// each other in an object. Each is still verified when it is returned.
	Buffer []byte

	next    int64  // offset of the payload after the last one read; 0 if none was
	ahead   []byte // the part of Buffer that holds bytes of File
	aheadAt int64  // their offset
}

// Read returns a payload. A non-empty damage says why it can never be
// delivered: the object is missing, too short or not a regular file, or the
// checksum differs. An error says only that it cannot be read now.
func (p *PayloadReader) Read(r *Ref) (payload []byte, damage string, err error) {
	if damage, err := p.Open(r.Object); damage != "" || err != nil {
		return nil, damage, err
	}
	payload, err = p.readRange(r.Offset, r.Size)
	switch {
	case errors.Is(err, io.EOF):
		return nil, fmt.Sprintf("its object ends after %d of %d bytes", len(payload), r.Size), nil
	case err != nil:
		return nil, "", err
	}
	if sum := Checksum(payload); sum != r.Sum {
		return nil, fmt.Sprintf("its checksum is %08x, not %08x", sum, r.Sum), nil
	}
	return payload, "", nil
}

// readRange reads a range of the open object, through Buffer if it can.
func (p *PayloadReader) readRange(offset, size int64) ([]byte, error) {
	sequential := p.next != 0 && offset == p.next
	p.next = offset + size + 1 // after the separator
	if sequential && !p.hasRead(offset, size) && 4*size <= int64(len(p.Buffer)) {
		// An error may concern only later payloads. If not, ReadRange meets it again.
		n, _ := p.File.ReadAt(p.Buffer, offset)
		p.ahead = p.Buffer[:n]
		p.aheadAt = offset
	}
	if p.hasRead(offset, size) {
		return bytes.Clone(p.ahead[offset-p.aheadAt:][:size]), nil
	}
	return ReadRange(p.File, offset, size)
}

func (p *PayloadReader) hasRead(offset, size int64) bool {
	return p.aheadAt <= offset && offset+size <= p.aheadAt+int64(len(p.ahead))
}

// Open opens an object, unless it is open.
func (p *PayloadReader) Open(object Token) (damage string, err error) {
	if p.File != nil && p.Name == object {
		return "", nil
	}
	p.Close()
	file, err := openObject(p.Objects, object, PayloadFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "its object is missing", nil
	case errors.Is(err, fsguard.ErrSymlink), errors.Is(err, fsguard.ErrNotPlain):
		return err.Error(), nil
	case errors.Is(err, fsguard.ErrLinked): // a hard-link backup; the payload is intact
		return "", AsUnsafe(err)
	case err != nil:
		return "", err
	}
	p.Name = object
	p.File = file
	return "", nil
}

// Close closes the open object. The reader stays usable.
func (p *PayloadReader) Close() {
	if p.File != nil {
		_ = p.File.Close() // only read from
		p.File = nil
	}
	p.next = 0
	p.ahead = nil
}

// ReadRange reads size bytes at off. It grows its buffer as data arrives, so a
// corrupt size cannot exhaust memory.
func ReadRange(f fsguard.File, off, size int64) ([]byte, error) {
	buf := make([]byte, 0, min(size, 64<<10))
	for int64(len(buf)) < size {
		if len(buf) == cap(buf) {
			more := make([]byte, len(buf), min(size, 4*int64(cap(buf))))
			copy(more, buf)
			buf = more
		}
		n, err := ReadFull(f, buf[len(buf):cap(buf)], off+int64(len(buf)))
		buf = buf[:len(buf)+n]
		if err != nil {
			return buf, err
		}
	}
	return buf, nil
}

// ReadFull fills b from offset off, or returns an error.
func ReadFull(f fsguard.File, b []byte, off int64) (int, error) {
	n := 0
	for n < len(b) {
		m, err := f.ReadAt(b[n:], off+int64(n))
		n += m
		if n == len(b) {
			break
		}
		if err != nil {
			return n, err
		}
		if m == 0 {
			return n, io.ErrNoProgress
		}
	}
	return n, nil
}

// openObject opens the file of an object for reading.
func openObject(objects fsguard.Dir, name Token, file string) (fsguard.File, error) {
	d, err := objects.OpenDir(name.String())
	if err != nil {
		return nil, err
	}
	f, err := d.Open(file)
	_ = d.Close() // read-only
	return f, err
}

// Unsynced holds the descriptors of a new object until they are synced.
type Unsynced struct {
	Dir  fsguard.Dir
	File fsguard.File
}

// WriteObject creates an object. It is durable only after the caller has synced
// its file, its directory and objects/.
func WriteObject(objects fsguard.Dir, o Object) (u Unsynced, err error) {
	if err := objects.Mkdir(o.Name.String()); err != nil {
		return u, err
	}
	u.Dir, err = objects.OpenDir(o.Name.String())
	if err != nil {
		return u, err
	}
	u.File, err = u.Dir.Create(o.File)
	if err != nil {
		return u, err
	}
	_, err = u.File.WriteAt(o.Data, 0)
	return u, err
}

func (u Unsynced) Close() {
	if u.File != nil {
		_ = u.File.Close() // already synced, or abandoned
	}
	if u.Dir != nil {
		_ = u.Dir.Close() // likewise
	}
}

// RemoveObject removes an object that no state refers to. If that fails, the
// object remains as garbage for Collect.
func RemoveObject(objects fsguard.Dir, name Token, file string) {
	if d, err := objects.OpenDir(name.String()); err == nil {
		_ = d.Remove(file)
		_ = d.Close()
	}
	_ = objects.RemoveDir(name.String())
}
