//go:build unix

package disk

import (
	"bytes"
	"fmt"
	"io"
	"syscall"
	"testing"

	"example.com/holdfast/internal/fsguard"
)

// countedFile counts its reads, and fails those that reach the offset bad.
type countedFile struct {
	fsguard.File
	data  []byte
	bad   int64
	reads int
}

func (f *countedFile) ReadAt(b []byte, offset int64) (int, error) {
	f.reads++
	if offset <= f.bad && f.bad < offset+int64(len(b)) {
		return 0, syscall.EIO
	}
	if offset > int64(len(f.data)) {
		return 0, io.EOF
	}
	return bytes.NewReader(f.data).ReadAt(b, offset)
}

// Reading ahead saves reads, and a fault still affects only its own payload.
func TestPayloadReaderReadsAhead(t *testing.T) {
	const count, size = 20, 9
	for name, c := range map[string]struct {
		fault     func(f *countedFile, last *Ref)
		damaged   bool
		err       error
		mostReads int
	}{
		"intact":     {fault: func(*countedFile, *Ref) {}, mostReads: 3},
		"altered":    {fault: func(f *countedFile, last *Ref) { f.data[last.Offset]++ }, damaged: true, mostReads: 3},
		"truncated":  {fault: func(f *countedFile, last *Ref) { f.data = f.data[:last.Offset+1] }, damaged: true, mostReads: 5},
		"unreadable": {fault: func(f *countedFile, last *Ref) { f.bad = last.Offset }, err: syscall.EIO, mostReads: 2 * count},
	} {
		t.Run(name, func(t *testing.T) {
			f := &countedFile{bad: -1}
			var refs []*Ref
			var want, got [][]byte
			for i := range count {
				payload := fmt.Appendf(nil, "1%0*d", size-1, i)
				f.data = append(f.data, arraySeparator(i))
				refs = append(refs, &Ref{Offset: int64(len(f.data)), Size: size, Sum: Checksum(payload)})
				f.data = append(f.data, payload...)
				want = append(want, payload)
			}
			c.fault(f, refs[count-1])
			reader := PayloadReader{File: f, Buffer: make([]byte, 105)}
			for i, r := range refs {
				payload, damage, err := reader.Read(r)
				last := i == count-1
				if last && (err != c.err || (damage != "") != c.damaged) || !last && (err != nil || damage != "") {
					t.Errorf("payload %d: damage %q, error %v", i, damage, err)
				}
				got = append(got, payload)
			}
			for i, payload := range got {
				if payload != nil && !bytes.Equal(payload, want[i]) {
					t.Errorf("payload %d is %q after later reads, want %q", i, payload, want[i])
				}
			}
			if f.reads > c.mostReads {
				t.Errorf("%d reads, want at most %d", f.reads, c.mostReads)
			}
		})
	}
}
