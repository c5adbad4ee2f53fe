//go:build unix

package fsguard

import (
	"bytes"
	"io"
	"io/fs"
	"testing"

	"golang.org/x/sys/unix"
)

// wrongSizeFile is a File with a wrong size and short reads.
type wrongSizeFile struct {
	File
	data  []byte
	size  int64
	chunk int   // maximum bytes per read; 0 means no limit
	fail  error // returned instead of EOF
	stall bool  // return 0, nil instead of EOF
}

func (l *wrongSizeFile) Name() string        { return "liar" }
func (l *wrongSizeFile) Info() (Info, error) { return Info{Size: l.size}, nil }
func (l *wrongSizeFile) ReadAt(p []byte, off int64) (int, error) {
	rest := l.data[min(off, int64(len(l.data))):]
	if len(rest) == 0 {
		switch {
		case l.fail != nil:
			return 0, l.fail
		case l.stall:
			return 0, nil
		}
		return 0, io.EOF
	}
	if l.chunk > 0 {
		p = p[:min(len(p), l.chunk)]
	}
	n := copy(p, rest)
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func TestReadAll(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789"), 1000)
	const size = 10_000
	tests := []struct {
		name  string
		file  wrongSizeFile
		limit int64
		want  error
	}{
		{"honest", wrongSizeFile{size: size}, size, nil},
		{"non-empty file reports size 0", wrongSizeFile{size: 0}, size, nil},
		{"size too small", wrongSizeFile{size: 5_000}, size, nil},
		{"size too big", wrongSizeFile{size: 1 << 40}, size, nil},
		{"negative size", wrongSizeFile{size: -1}, size, nil},
		{"short reads", wrongSizeFile{size: 0, chunk: 7}, size, nil},
		{"one over the limit", wrongSizeFile{size: size}, size - 1, ErrTooLong},
		{"over the limit and size 0", wrongSizeFile{size: 0}, size - 1, ErrTooLong},
		{"far over the limit", wrongSizeFile{size: 0, chunk: 7}, 10, ErrTooLong},
		{"no limit left", wrongSizeFile{size: size}, 0, ErrTooLong},
		{"an I/O error is not EOF", wrongSizeFile{size: size, chunk: 100, fail: unix.EIO}, size, unix.EIO},
		{"no progress", wrongSizeFile{size: size, chunk: 100, stall: true}, size, io.ErrNoProgress},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.file.data = data
			got, err := ReadAll(&tt.file, tt.limit)
			switch {
			case tt.want == unix.EIO:
				if err != unix.EIO { // the file's own error, as it is
					t.Errorf("got %v, want EIO", err)
				}
			case tt.want != nil:
				wantErr(t, err, OpRead, tt.want)
			case err != nil || !bytes.Equal(got, data):
				t.Errorf("got %d bytes, %v, want %d", len(got), err, len(data))
			}
			if err != nil && got != nil {
				t.Errorf("got %d bytes with an error", len(got))
			}
		})
	}
}

func TestReadAllOfRealFiles(t *testing.T) { each(t, testReadAllOfRealFiles) }

func testReadAllOfRealFiles(t *testing.T, fsys FS) {
	d, _ := tempDir(t, fsys)
	for _, n := range []int{0, 1, 511, 512, 513, 4096, 100_000} {
		want := bytes.Repeat([]byte{'x'}, n)
		ok(t, d.WriteFile("a", want))
		f := must(d.Open("a"))(t)
		if got, err := ReadAll(f, int64(n)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d: got %d bytes, %v", n, len(got), err)
		}
		if n > 0 {
			_, err := ReadAll(f, int64(n-1))
			wantErr(t, err, OpRead, ErrTooLong)
		}
		ok(t, f.Close())
		_, err := ReadAll(f, 10)
		wantErr(t, err, OpInfo, fs.ErrClosed)
	}
}
