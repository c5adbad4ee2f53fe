//go:build unix

package holdfast

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// PayloadReader streams the payload of a claimed message. It stays valid even
// if the message is acked, replaced or collected. It is not safe for concurrent
// use.
type PayloadReader struct {
	from io.ReaderAt
	file io.Closer // nil for a payload in memory
	ref  disk.Ref
	name string
	done int64
	sum  uint32
	err  error // returned by every later Read
}

// OpenPayload opens the payload of a claimed message for streaming. It checks
// the receipt as Ack does, and returns queue.ErrDamaged if the object is
// missing. Close the reader to release its descriptor, which also keeps the
// disk space of a collected payload allocated.
func (s *Store) OpenPayload(ctx context.Context, r queue.Receipt) (*PayloadReader, error) {
	if err := rules.CheckReceipt(r); err != nil {
		return nil, err
	}
	var out *PayloadReader
	drop := func() {
		if out != nil {
			_ = out.Close() // read-only
			out = nil
		}
	}
	err := s.read(ctx, func(v *view) error {
		drop() // from an earlier attempt
		return v.tx.View(func(tx *core.Tx) error {
			m, err := tx.Claimed(r)
			if err == nil {
				out, err = v.openPayload(r.Queue+"/"+r.ID, m.Payload)
			}
			return err
		})
	})
	if err != nil {
		drop()
		return nil, err
	}
	return out, nil
}

// openPayload opens p. Objects are immutable, so reading needs no lock.
func (v *view) openPayload(name string, p *core.Payload) (*PayloadReader, error) {
	r := disk.RefOf(p)
	out := &PayloadReader{ref: *r, name: name}
	if p.Data != nil { // added by this commit, so not in an object yet
		out.from, out.ref.Sum = bytes.NewReader(p.Data), disk.Checksum(p.Data)
		return out, nil
	}
	file, err := disk.OpenObject(v.handles.Objects, r.Object, disk.PayloadFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, out.damaged("its object is missing")
	case errors.Is(err, fsguard.ErrSymlink), errors.Is(err, fsguard.ErrNotPlain):
		return nil, out.damaged(err.Error())
	case err != nil: // includes a hard link, which leaves the payload intact
		return nil, disk.AsUnsafe(err)
	}
	out.from, out.file = file, file
	return out, nil
}

// Size returns the payload's length in bytes.
func (p *PayloadReader) Size() int64 { return p.ref.Size }

// Read implements io.Reader. It returns io.EOF only after the whole payload has
// matched its checksum. If it returns queue.ErrDamaged, discard what was read.
func (p *PayloadReader) Read(b []byte) (int, error) {
	if p.err != nil || len(b) == 0 {
		return 0, p.err
	}
	if p.done == p.ref.Size {
		if p.err = io.EOF; p.sum != p.ref.Sum {
			p.err = p.damaged(fmt.Sprintf("its checksum is %08x, not %08x", p.sum, p.ref.Sum))
		}
		return 0, p.err
	}
	n, err := p.from.ReadAt(b[:min(int64(len(b)), p.ref.Size-p.done)], p.ref.Offset+p.done)
	p.sum = crc32.Update(p.sum, disk.Castagnoli, b[:n])
	switch p.done += int64(n); {
	case n > 0: // the next Read meets any error again
	case errors.Is(err, io.EOF):
		p.err = p.damaged(fmt.Sprintf("its object ends after %d of %d bytes", p.done, p.ref.Size))
	case err != nil:
		p.err = err
	}
	return n, p.err
}

func (p *PayloadReader) damaged(why string) error {
	return fmt.Errorf("%s: %s: %w", p.name, why, queue.ErrDamaged)
}

// Close releases the descriptor. Later reads return fs.ErrClosed.
func (p *PayloadReader) Close() error {
	p.err = fs.ErrClosed
	if p.file == nil {
		return nil
	}
	file := p.file
	p.file = nil
	return file.Close()
}
