//go:build unix

package damage

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"example.com/holdfast/v2/internal/disk"
)

// The kinds of file. Damage to a harmless one must change nothing.
var (
	harmless = []string{"format", "lock", "holder", "reserve", "temporary", "unreferenced"}
	harmful  = []string{"state", "manifest", "segment", "segment", "segment", "payload", "payload"}
)

// filesByKind lists the files of a store.
func filesByKind(dir string) map[string][]string {
	namespace := filepath.Join(dir, disk.NamespaceDir)
	glob := func(pattern string) []string { return must(filepath.Glob(filepath.Join(namespace, pattern))) }
	kinds := map[string][]string{
		"format": glob(disk.FormatFile), "lock": glob(disk.LockFile), "holder": glob("holders/*"), "reserve": glob("reserve*"),
		"temporary": glob(".state-*.tmp"), "state": glob(disk.StateFile), "payload": glob("objects/*/payload.json"),
	}
	references := must(os.ReadFile(kinds["state"][0]))
	referenced := func(file string) bool { return bytes.Contains(references, []byte(filepath.Base(filepath.Dir(file)))) }
	var others []string
	for _, file := range glob("objects/*/index.json") {
		if data := must(os.ReadFile(file)); data[0] == '[' && referenced(file) {
			kinds["manifest"] = append(kinds["manifest"], file)
			references = append(references, data...)
		} else {
			others = append(others, file)
		}
	}
	for _, file := range others {
		kind := "unreferenced"
		if referenced(file) {
			kind = "segment"
		}
		kinds[kind] = append(kinds[kind], file)
	}
	return kinds
}

// damages are the ways to damage a file. Each returns the new content, or nil to
// delete it.
var damages = []struct {
	name  string
	apply func(r *rand.Rand, data []byte) []byte
}{
	{"bit flip", func(r *rand.Rand, data []byte) []byte {
		for range pick(r, []int{1, 1, 1, 8}) {
			data[r.IntN(len(data))] ^= 1 << r.IntN(8)
		}
		return data
	}},
	{"zeroed block", func(r *rand.Rand, data []byte) []byte {
		size := pick(r, []int{16, 512, 4096})
		start := r.IntN(len(data)) / size * size
		clear(data[start:min(start+size, len(data))])
		return data
	}},
	{"truncation", func(r *rand.Rand, data []byte) []byte { return data[:r.IntN(len(data))] }},
	{"deletion", func(*rand.Rand, []byte) []byte { return nil }},
}

// damage applies the nth of damages to a file, and returns a function that undoes it.
func damage(r *rand.Rand, file string, n int) (undo func()) {
	old, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) { // by earlier damage
		return func() {}
	}
	check(err)
	data := bytes.Clone(old)
	if len(data) == 0 {
		data = []byte{0}
	}
	if data = damages[n].apply(r, data); data == nil {
		check(os.Remove(file))
	} else {
		check(os.WriteFile(file, data, 0o600))
	}
	return func() { check(os.WriteFile(file, old, 0o600)) }
}

// inspect returns a digest of the names, times and contents in a store, and the
// contents of its payload objects.
func inspect(dir string) (digest [sha256.Size]byte, payloads string) {
	hash := sha256.New()
	var all strings.Builder
	check(filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		check(err)
		info := must(e.Info())
		fmt.Fprintln(hash, path, info.Mode(), info.ModTime().UnixNano())
		if e.IsDir() {
			return nil
		}
		data := must(os.ReadFile(path))
		hash.Write(data)
		if e.Name() == disk.PayloadFile {
			fmt.Fprintf(&all, "%s\n", data)
		}
		return nil
	}))
	return [sha256.Size]byte(hash.Sum(nil)), all.String()
}
