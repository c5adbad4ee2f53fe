package transfer

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strconv"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// A backupReader reads a backup. It returns ErrBackup for wrong or missing
// bytes, and any other error of the underlying reader as it is.
type backupReader struct {
	Header backupHeader
	End    backupEnd // set when Read has returned io.EOF

	r      *bufio.Reader
	sum    string
	offset int64 // of the next byte
	start  int64 // of the last line
}

// newBackupReader reads the header. For an unknown version of the format, the
// error also matches queue.ErrVersion.
func newBackupReader(from io.Reader) (*backupReader, error) {
	r := &backupReader{r: bufio.NewReaderSize(from, 64<<10)}
	begin, err := r.r.Peek(len(magic))
	if err != nil && err != io.EOF {
		return nil, err
	}
	if string(begin) != magic {
		return nil, r.bad("it does not start with %q", magic)
	}
	first, err := r.readLine()
	if err != nil {
		return nil, err
	}
	if _, err := strconv.ParseUint(string(first[len(magic):]), 10, 32); err != nil {
		return nil, r.bad("its first line does not end with a version number")
	}
	if string(first) != firstLine && string(first) != firstLineOfVersion1 {
		return nil, fmt.Errorf("%w: it has version %.20q; restore it with the release that wrote it, or a later one: %w",
			ErrBackup, first[len(magic):], queue.ErrVersion)
	}
	r.sum = string(first)
	if err := r.readJSON(&r.Header); err != nil {
		return nil, err
	}
	if r.Header.Store == "" {
		return nil, r.bad("the header names no store")
	}
	return r, nil
}

// Offset returns the number of bytes that have been read.
func (r *backupReader) Offset() int64 { return r.offset }

// Read returns the next record, or io.EOF after the last one of a complete
// backup. A damaged payload has no Data.
func (r *backupReader) Read() (backupEntry, error) {
	var l backupLine
	if err := r.readJSON(&l); err != nil {
		return backupEntry{}, err
	}
	if l.End != nil {
		return backupEntry{}, r.finish(l)
	}
	if err := core.CheckExportedKey(l.Key); err != nil {
		return backupEntry{}, r.bad("record %.200q: %v", l.Key, err)
	}
	value, err := core.Decode(l.Key, func(v any) error { return unmarshal(l.Value, v) })
	if err != nil {
		return backupEntry{}, r.bad("record %.200q: %v", l.Key, err)
	}
	unknown := slices.Clone(l.Skipped)
	for m := range core.Refs(l.Key, value) {
		unknown = slices.DeleteFunc(unknown, func(generation string) bool { return generation == m.Generation })
		for p := range m.Payloads {
			if err := r.readPayload(p); err != nil {
				return backupEntry{}, err
			}
		}
	}
	if len(unknown) > 0 {
		return backupEntry{}, r.bad("record %.200q skips a generation that it does not have", l.Key)
	}
	return backupEntry{core.Record{Key: l.Key, Value: value}, l.Skipped}, nil
}

func (r *backupReader) finish(last backupLine) error {
	if last.Key != "" || last.Value != nil || last.Skipped != nil {
		return r.bad("the last line has a record")
	}
	r.End = *last.End
	r.start = r.offset
	if _, err := r.r.ReadByte(); err != nil {
		return err // io.EOF if all is well
	}
	return r.bad("data follows its end")
}

// readPayload sets p.Data if the payload is intact.
func (r *backupReader) readPayload(p *core.Payload) error {
	var b bytes.Buffer // grows as data arrives, so a forged size cannot exhaust memory
	b.Grow(int(min(p.Size+1, 1<<20)))
	for remaining := p.Size + 1; remaining > 0; {
		chunk, err := r.r.Peek(int(min(remaining, int64(r.r.Size()))))
		if err != nil {
			return r.ended(err)
		}
		b.Write(chunk)
		r.r.Discard(len(chunk)) // they are buffered
		remaining -= int64(len(chunk))
	}
	r.offset += p.Size + 1
	data, terminated := bytes.CutSuffix(b.Bytes(), []byte("\n"))
	if terminated && crc32.ChecksumIEEE(data) == p.Sum {
		p.Data = data
	}
	*p = core.Payload{Size: p.Size, Data: p.Data}
	return nil
}

// readJSON checks the sum of the next line and decodes it.
func (r *backupReader) readJSON(v any) error {
	l, err := r.readLine()
	if err != nil {
		return err
	}
	sum, text, _ := bytes.Cut(l, []byte(" "))
	r.sum = nextSum(r.sum, text)
	if string(sum) != r.sum {
		return r.bad("the line is damaged or out of place")
	}
	if err := unmarshal(text, v); err != nil {
		return r.bad("%v", err)
	}
	return nil
}

// readLine returns the next line without its newline.
func (r *backupReader) readLine() (l []byte, err error) {
	r.start = r.offset
	for {
		part, err := r.r.ReadSlice('\n')
		l = append(l, part...)
		switch {
		case len(l) > maxLine:
			return nil, r.bad("the line is too long")
		case err == nil:
			r.offset += int64(len(l))
			return l[:len(l)-1], nil
		case err != bufio.ErrBufferFull:
			return nil, r.ended(err)
		}
	}
}

func (r *backupReader) ended(err error) error {
	if err == io.EOF {
		return r.bad("it is cut off")
	}
	return err
}

func (r *backupReader) bad(format string, args ...any) error {
	return fmt.Errorf("%w: at byte %d: %s", ErrBackup, r.start, fmt.Sprintf(format, args...))
}

// unmarshal refuses unknown fields, which a restore would lose.
func unmarshal(text []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	if d.InputOffset() != int64(len(text)) {
		return errors.New("text follows the JSON value")
	}
	return nil
}
