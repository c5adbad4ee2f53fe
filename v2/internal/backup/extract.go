//go:build unix

package backup

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"strings"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/verify"
)

const bufferSize = 64 << 10

// extractor copies the objects of a backup into a new namespace.
type extractor struct {
	from  Source
	to    *output
	in    *bufio.Reader // the file being read
	out   *bufio.Writer // the payload object being written
	files []fileSum     // read so far
}

// extract copies and checks every object. It returns the backup's state, which
// reads its index from the copies, and the inventory of that state.
func extract(ctx context.Context, from Source, to *output) (*disk.State, *verify.Inventory, error) {
	x := &extractor{from: from, to: to, in: bufio.NewReaderSize(nil, bufferSize), out: bufio.NewWriterSize(nil, bufferSize)}
	st, err := x.copyIndex(ctx)
	if err != nil {
		return nil, nil, err
	}
	snap := &disk.Snapshot{State: st, Objects: to.objects}
	inv, err := readInventory(ctx, snap)
	if err != nil {
		return nil, nil, err
	}
	if err := checkSpace(to.dir, inv); err != nil {
		return nil, nil, err
	}
	for _, list := range inv.Payloads {
		e := entry{list[0].Object, disk.PayloadFile}
		err := x.read(ctx, e, func() error {
			return to.create(e, func(f fsguard.File) error { return x.copyPayloads(f, list) })
		})
		if err != nil {
			return nil, nil, err
		}
	}
	return st, inv, from.read(entry{file: disk.ManifestFile}, newManifest(snap, &inv.Report, x.files).check)
}

// digest hashes and counts the bytes written to it.
type digest struct {
	hash.Hash
	size int64
}

func (d *digest) Write(b []byte) (int, error) {
	d.size += int64(len(b))
	return d.Hash.Write(b)
}

// read points x.in at a file, calls consume and records the file's checksum.
func (x *extractor) read(ctx context.Context, e entry, consume func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	d := &digest{Hash: sha256.New()}
	err := x.from.read(e, func(in io.Reader) error {
		x.in.Reset(io.TeeReader(in, d))
		return consume()
	})
	x.files = append(x.files, fileSum{e.path(), d.size, hex.EncodeToString(d.Sum(nil))})
	return err
}

// copyIndex reads the state and copies its manifests and segments.
func (x *extractor) copyIndex(ctx context.Context) (st *disk.State, err error) {
	err = x.read(ctx, entry{file: disk.StateFile}, func() error {
		text, err := readAll(x.in, disk.StateFile, disk.MaxStateBytes)
		if err != nil {
			return err
		}
		st, err = disk.DecodeState(text, x.to.indexReader())
		return err
	})
	if err != nil {
		return nil, err
	}
	return st, eachIndexObject(st, func(name disk.Token, size int64) error {
		e := entry{name, disk.IndexFile}
		return x.read(ctx, e, func() error {
			// The size is untrusted. No real index object is near this limit.
			data, err := readAll(x.in, e.path(), min(size, disk.MaxStateBytes))
			if err != nil {
				return err
			}
			return x.to.put(e, data)
		})
	})
}

func (o *output) indexReader() *index.Reader {
	return disk.NewIndexReader(func() fsguard.Dir { return o.objects })
}

// checkSpace returns ENOSPC if the payload objects cannot fit. Without it, a
// forged offset would fill the disk with padding.
func checkSpace(dir fsguard.Dir, inv *verify.Inventory) error {
	space, err := dir.Space()
	if err != nil {
		return err
	}
	for _, list := range inv.Payloads {
		last := list[len(list)-1]
		size := uint64(last.Offset) + uint64(last.Size)
		if size > space.Free {
			return fmt.Errorf("%s needs %d bytes, but only %d would be free: %w", last.Path(), size, space.Free, unix.ENOSPC)
		}
		space.Free -= size
	}
	return nil
}

var padding = strings.Repeat(" ", 4096)

// copyPayloads rebuilds an object with each payload at its original offset.
// Spaces replace the omitted payloads, so the object is still a JSON array.
func (x *extractor) copyPayloads(file fsguard.File, list []verify.Payload) error {
	path := list[0].Path()
	isArray := len(list) > 1
	x.out.Reset(io.NewOffsetWriter(file, 0)) // it keeps write errors for Flush
	var end int64
	for i, p := range list {
		if isArray {
			if err := x.expect(path, disk.ArraySeparator(i)); err != nil {
				return err
			}
		}
		if p.Offset > end {
			_ = x.out.WriteByte(disk.ArraySeparator(i)) // Flush reports write errors
		}
		for gap := p.Offset - end - 1; gap > 0; gap -= int64(len(padding)) {
			_, _ = x.out.WriteString(padding[:min(gap, int64(len(padding)))])
		}
		if n, err := io.CopyN(x.out, x.in, p.Size); err == io.EOF {
			return badEntry(path, "ends after %d of the %d bytes of %s/%s", n, p.Size, p.Queue, p.ID)
		} else if err != nil {
			return err
		}
		end = p.Offset + p.Size
	}
	if isArray {
		if err := x.expect(path, ']'); err != nil {
			return err
		}
	}
	if _, err := x.in.ReadByte(); err != io.EOF {
		return cmp.Or(err, badEntry(path, "is longer than its payloads"))
	}
	if list[0].Offset > 0 {
		_ = x.out.WriteByte(']')
	}
	return x.out.Flush()
}

func (x *extractor) expect(path string, want byte) error {
	got, err := x.in.ReadByte()
	if err == io.EOF || err == nil && got != want {
		return badEntry(path, "is not the expected array: %q is missing", want)
	}
	return err
}
