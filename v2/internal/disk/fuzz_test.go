//go:build unix

package disk_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
	"example.com/holdfast/v2/internal/index"
)

// unlessNamed returns err unless it is a *CorruptError that names a file.
func unlessNamed(err error) error {
	if e, ok := errors.AsType[*disk.CorruptError](err); ok && e.File != "" {
		return nil
	}
	return err
}

// checkStateDecoder is the fuzz oracle. A decoder must return a typed error, or
// a state that has a valid checksum, survives a round trip and is safe to read.
func checkStateDecoder(decode func([]byte, *index.Reader) (*disk.State, error), text []byte) error {
	empty, err := simfs.NewDisk().Process().OpenRoot("/")
	if err != nil {
		return err
	}
	defer empty.Close()
	r := disk.NewIndexReader(func() fsguard.Dir { return empty })
	st, err := decode(text, r)
	if err != nil {
		return unlessNamed(err)
	}
	if disktest.WithValidSum(string(text)) != string(text) {
		return errors.New("accepted a wrong checksum")
	}
	first, err := disk.EncodeState(nil, st)
	if err == nil {
		st, err = decode(first, r)
	}
	if err != nil {
		return fmt.Errorf("round trip: %w", err)
	}
	if again, err := disk.EncodeState(nil, st); err != nil || !bytes.Equal(again, first) {
		return fmt.Errorf("a round trip changed %s into %s, %v", first, again, err)
	}
	return unlessNamed(st.View((*core.Tx).Check))
}

func FuzzStoreFiles(f *testing.F) {
	files := disktest.ExampleFiles(f, "../../..")
	busy, err := os.ReadFile(filepath.Join("../../../testdata/golden/0.1.0/file", disk.NamespaceDir, disk.StateFile))
	disktest.Must(f, err)
	f.Add(busy)
	f.Add(files[disk.StateFile])
	f.Add(files[disk.FormatFile])
	f.Fuzz(func(t *testing.T, text []byte) {
		disktest.Must(t, checkStateDecoder(disk.DecodeState, text), checkStateDecoder(disk.DecodeState, []byte(disktest.WithValidSum(string(text)))))
		store, err := disk.DecodeFormat(text)
		if unlessNamed(err) != nil || err == nil && !bytes.Equal(disk.EncodeFormat(store), text) {
			t.Errorf("decodeFormat: %v, %v", store, err)
		}
	})
}

func TestEveryByteOfTheStateIsChecked(t *testing.T) {
	good := disktest.ExampleFiles(t, "../../..")[disk.StateFile]
	for i := range good {
		damaged := [][]byte{good[:i]}
		for bit := range 8 {
			flipped := bytes.Clone(good)
			flipped[i] ^= 1 << bit
			damaged = append(damaged, flipped)
		}
		for _, bad := range damaged {
			_, err := disk.DecodeState(bad, nil)
			if !errors.Is(err, queue.ErrCorrupt) || errors.Is(err, queue.ErrVersion) || unlessNamed(err) != nil {
				t.Fatalf("damage at byte %d: got %v, want ErrCorrupt with the file's name", i, err)
			}
		}
	}
}

func TestFuzzOracleDetectsFaults(t *testing.T) {
	ignoreSum := func(text []byte, r *index.Reader) (*disk.State, error) {
		return disk.DecodeState([]byte(disktest.WithValidSum(string(text))), r)
	}
	damaged := bytes.Replace(disktest.ExampleFiles(t, "../../..")[disk.StateFile], []byte(`"recoveries":0`), []byte(`"recoveries":1`), 1)
	disktest.Must(t, checkStateDecoder(disk.DecodeState, damaged))
	if checkStateDecoder(ignoreSum, damaged) == nil {
		t.Error("the injected fault was not detected")
	}
}
