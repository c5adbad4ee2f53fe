//go:build unix

// Package disktest lets tests inspect and alter the files of an idle store.
package disktest

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
)

// Must stops the test if one of errs is not nil.
func Must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// Err discards the first of two results.
func Err[T any](_ T, err error) error { return err }

// Rewrite replaces the content of a file with the result of change.
func Rewrite(t testing.TB, path string, change func([]byte) []byte) {
	t.Helper()
	data, err := os.ReadFile(path)
	Must(t, err)
	Must(t, os.WriteFile(path, change(data), 0o600))
}

// FlipBit returns a copy of data with one bit in the middle inverted.
func FlipBit(data []byte) []byte {
	data = bytes.Clone(data)
	data[len(data)/2] ^= 1
	return data
}

// Files maps each path below dir to its mode and content.
func Files(t testing.TB, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	Must(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		var data []byte
		if e.Type().IsRegular() {
			data, err = os.ReadFile(path)
		}
		files[path] = e.Type().String() + string(data)
		return err
	}))
	return files
}

// EditState lets change modify the state in the namespace dir, and
// stores the result with a valid checksum.
func EditState(t testing.TB, dir string, change func(*disk.State)) {
	t.Helper()
	objects, err := fsguard.OS().OpenRoot(filepath.Join(dir, disk.ObjectsDir))
	Must(t, err)
	defer objects.Close()
	Rewrite(t, filepath.Join(dir, disk.StateFile), func(text []byte) []byte {
		st, err := disk.DecodeState(text, disk.NewIndexReader(func() fsguard.Dir { return objects }))
		Must(t, err)
		change(st)
		text, err = disk.EncodeState(nil, st)
		Must(t, err)
		return text
	})
}

// EditRecord is like EditState for the existing record under key.
func EditRecord[T any](t testing.TB, dir, key string, change func(*T)) {
	t.Helper()
	EditState(t, dir, func(st *disk.State) {
		value, err := st.Tree.Get(key)
		Must(t, err)
		record := value.(T)
		change(&record)
		st.Tree.Set(key, record, true)
	})
}

// Flush moves the write buffer to segments with index.TinyConfig. It returns
// the relative paths of a manifest and a segment, and fails if there are none.
func Flush(t testing.TB, dir string) (manifest, segment string) {
	t.Helper()
	EditState(t, dir, func(st *disk.State) {
		objects, err := st.Tree.Maintain(index.TinyConfig, func() (string, error) {
			name, err := disk.NewToken(rand.Reader)
			return name.String(), err
		})
		Must(t, err)
		for _, o := range disk.AppendIndexObjects(nil, objects) {
			name := disk.IndexPath(o.Name.String())
			path := filepath.Join(dir, name)
			Must(t, os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, o.Data, 0o600))
			if isManifest(st, o.Name) {
				manifest = name
			} else {
				segment = name
			}
		}
	})
	if manifest == "" {
		t.Fatal("the store has too few records for a manifest")
	}
	return manifest, segment
}

// WithValidSum returns an edited state.json with its checksum corrected. It
// returns any other text unchanged.
func WithValidSum(text string) string {
	end := strings.LastIndex(text, "\n"+`],"sum":`) + 1
	_, rest, ok := strings.Cut(text[end:], `,"end":`)
	if end == 0 || !ok {
		return text
	}
	sum := crc32.Checksum([]byte(text[:end]), crc32.MakeTable(crc32.Castagnoli))
	return fmt.Sprintf(`%s],"sum":%d,"end":%s`, text[:end], sum, rest)
}

// ExampleFiles returns the files of the example in docs/format-v2.md by path.
// root is the repository root.
func ExampleFiles(t testing.TB, root string) map[string][]byte {
	text, err := os.ReadFile(filepath.Join(root, "docs", "format-v2.md"))
	Must(t, err)
	files := map[string][]byte{}
	for _, m := range regexp.MustCompile("(?s)```json (\\S+)\n(.*?)```").FindAllSubmatch(text, -1) {
		if m[2][0] == '[' { // arrays are stored without a final newline
			m[2] = bytes.TrimSpace(m[2])
		}
		files[string(m[1])] = m[2]
	}
	return files
}

func isManifest(st *disk.State, object disk.Token) bool {
	for _, l := range st.Tree.Levels() {
		if l.Manifest != nil && l.Manifest.Object == object.String() {
			return true
		}
	}
	return false
}
