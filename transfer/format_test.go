package transfer

import (
	"bytes"
	"errors"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

// example returns the backup that the specification shows.
func example(t testing.TB) []byte {
	page, err := os.ReadFile("../docs/format-backup.md")
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile("(?s)```text example\n(.*?)```").FindSubmatch(page)[1]
}

var errPayload = errors.New("a payload is damaged")

// rewrite reads a backup and writes it again.
func rewrite(backup []byte) ([]byte, error) {
	r, err := newBackupReader(bytes.NewReader(backup))
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w, err := newBackupWriter(&out, r.Header)
	if err != nil {
		return nil, err
	}
	for {
		e, err := r.Read()
		if err == io.EOF {
			err = w.Close(r.End)
			return out.Bytes(), err
		}
		if err != nil {
			return nil, err
		}
		for m := range core.Refs(e.Key, e.Value) {
			for p := range m.Payloads {
				if p.Data == nil {
					return nil, errPayload
				}
			}
		}
		if err := w.Write(e); err != nil {
			return nil, err
		}
	}
}

func refused(err error) bool { return errors.Is(err, ErrBackup) || err == errPayload }

func TestDocumentedExample(t *testing.T) {
	want := example(t)
	if got, err := rewrite(want); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %v and\n%s", err, got)
	}
}

func TestEveryChangeIsDetected(t *testing.T) {
	testrun.NeedFull(t, "makes many copies")
	backup := example(t)
	check := func(changed []byte, format string, args ...any) {
		if _, err := rewrite(changed); !refused(err) {
			t.Fatalf(format+": got %v", append(args, err)...)
		}
	}
	for i := range backup {
		check(backup[:i], "cut at %d", i)
		for bit := range 8 {
			backup[i] ^= 1 << bit
			check(backup, "bit %d of byte %d", bit, i)
			backup[i] ^= 1 << bit
		}
	}
	check(append(slices.Clone(backup), '\n'), "a byte appended")
	check(bytes.Repeat(backup, 2), "two backups")

	// A unit is a line with its payloads.
	var units [][]byte
	for l := range bytes.Lines(backup) {
		if len(units) == 0 || regexp.MustCompile(`^[0-9a-f]{16} `).Match(l) {
			units = append(units, nil)
		}
		units[len(units)-1] = append(units[len(units)-1], l...)
	}
	for i := range units {
		check(bytes.Join(slices.Concat(units[:i], units[i+1:]), nil), "unit %d removed", i)
		check(bytes.Join(slices.Concat(units[:i+1], units[i:]), nil), "unit %d repeated", i)
		for j := range i {
			swapped := slices.Clone(units)
			swapped[i], swapped[j] = units[j], units[i]
			check(bytes.Join(swapped, nil), "units %d and %d swapped", i, j)
		}
	}
}

func TestOtherVersion(t *testing.T) {
	_, err := newBackupReader(strings.NewReader("holdfast-backup 3\n"))
	if !errors.Is(err, queue.ErrVersion) || !errors.Is(err, ErrBackup) {
		t.Errorf("got %v", err)
	}
	_, err = newBackupReader(strings.NewReader("holdfast-backup 1\x08text\n")) // a flipped bit in the line break
	if errors.Is(err, queue.ErrVersion) || !errors.Is(err, ErrBackup) {
		t.Errorf("got %v, want only ErrBackup", err)
	}
}

// resum corrects the sum of every line that starts with one.
func resum(backup []byte) (out []byte) {
	sum := firstLine
	for l := range bytes.Lines(backup) {
		if len(l) > sumLength+1 && l[sumLength] == ' ' && l[sumLength+1] == '{' {
			sum = nextSum(sum, bytes.TrimSuffix(l[sumLength+1:], []byte("\n")))
			l = append([]byte(sum), l[sumLength:]...)
		}
		out = append(out, l...)
	}
	return out
}

func TestForgedRecordsAreRefused(t *testing.T) {
	for old, forged := range map[string]string{
		`"key":"fence"`:       `"key":"created"`,
		`"key":"queue mail"`:  `"key":"ready mail a0"`,
		`"slot mail bob"`:     `"slot mail ../bob"`,
		`"gen":`:              `"unknown":1,"gen":`,
		`"state":"ready"`:     `"state":"processing"`,
		`"size":12`:           `"size":9007199254740991`,
		`"skipped":["`:        `"skipped":["other","`,
		`{"end":`:             `{"key":"fence","value":1,"end":`,
		`{"key":"fence","val`: `{"key":"fence","value":1}{"val`,
	} {
		backup := example(t)
		if !bytes.Contains(backup, []byte(old)) {
			t.Fatalf("the example has no %s", old)
		}
		if _, err := rewrite(resum(bytes.Replace(backup, []byte(old), []byte(forged), 1))); !errors.Is(err, ErrBackup) {
			t.Errorf("%s: got %v", forged, err)
		}
	}
}

// The reader refuses its input, or returns records that survive being written
// again. Correcting the sums lets the fuzzer reach the records' decoder.
func FuzzReader(f *testing.F) {
	f.Add(example(f))
	f.Fuzz(func(t *testing.T, input []byte) {
		for _, backup := range [][]byte{input, resum(input)} {
			first, err := rewrite(backup)
			if refused(err) {
				continue
			}
			if err != nil {
				t.Fatal(err)
			}
			if second, err := rewrite(first); err != nil || !bytes.Equal(second, first) {
				t.Fatalf("%s\nbecame %v and\n%s", first, err, second)
			}
		}
	})
}
