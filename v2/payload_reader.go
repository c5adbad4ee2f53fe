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
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// A PayloadReader reads the payload of a claimed message from its beginning to its end,
// piece by piece. It goes on whatever becomes of the message meanwhile: acked, superseded,
// claimed by another, collected. It is used by one goroutine at a time.
type PayloadReader struct {
	from io.ReaderAt
	file io.Closer // nil: it is in memory
	ref  disk.Ref
	name string
	done int64
	sum  uint32
	err  error // sticks
}

// OpenPayload opens the payload that a receipt is for, for a handler that does not want a
// large one in memory a second time, or hands it on. The receipt must be good: the errors
// are those of Ack. Close the reader: it holds a descriptor, and the room of a payload that
// was collected meanwhile.
func (s *Store) OpenPayload(ctx context.Context, r queue.Receipt) (*PayloadReader, error) {
	var out *PayloadReader
	drop := func() {
		if out != nil {
			_ = out.Close() // only opened
			out = nil
		}
	}
	err := s.look(ctx, func(v *view) error {
		drop() // of a commit that is tried anew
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

// openPayload opens p: what is written over it later is another object.
func (v *view) openPayload(name string, p *core.Payload) (*PayloadReader, error) {
	r := disk.RefOf(p)
	out := &PayloadReader{ref: *r, name: name}
	if p.Data != nil { // added by this commit, so not in an object yet
		out.from, out.ref.Sum = bytes.NewReader(p.Data), disk.Checksum(p.Data)
		return out, nil
	}
	file, err := disk.OpenObject(v.pins.Objects, r.Object, disk.PayloadFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, out.damaged("its object is missing")
	case errors.Is(err, fsguard.ErrSymlink), errors.Is(err, fsguard.ErrNotPlain):
		return nil, out.damaged(err.Error())
	case err != nil: // a second link of it is a backup's doing: the bytes are there
		return nil, disk.AsUnsafe(err)
	}
	out.from, out.file = file, file
	return out, nil
}

// Size is the payload's length in bytes.
func (p *PayloadReader) Size() int64 { return p.ref.Size }

// Read is io.Reader's. The end is told, as io.EOF, only when all bytes were read and match
// their checksum; else it answers queue.ErrDamaged, and what was read is not the payload.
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
	case n > 0: // an error comes again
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

// Close gives the descriptor back. Reading afterwards answers fs.ErrClosed.
func (p *PayloadReader) Close() error {
	p.err = fs.ErrClosed
	if p.file == nil {
		return nil
	}
	file := p.file
	p.file = nil
	return file.Close()
}
