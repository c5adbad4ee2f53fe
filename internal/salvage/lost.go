package salvage

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"unicode/utf8"
)

// WriteLost writes the lost-and-found file, which is durable on return, and counts
// its contents. The file appears complete or not at all. An existing one must be
// empty, or be what an interrupted run has written. sync is (*os.File).Sync,
// except in tests.
func WriteLost(ctx context.Context, path string, from Source, r *Result, sync func(*os.File) error) (map[Kind]int64, error) {
	temp := path + partialSuffix
	_ = os.Remove(temp) // from an interrupted run; the next call reports a failure
	file, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, fmt.Errorf("creating the lost-and-found file: %w", err)
	}
	defer os.Remove(temp) // it is gone after the rename
	defer file.Close()    // Sync reports what it could

	hash := sha256.New()
	counts, err := writeLines(ctx, io.MultiWriter(file, hash), from, r)
	if err != nil {
		return nil, err
	}
	if err := sync(file); err != nil {
		return nil, err
	}
	if err := checkReplaceable(path, hash.Sum(nil)); err != nil {
		return nil, err
	}
	if err := os.Rename(temp, path); err != nil {
		return nil, err
	}
	parent, _ := filepath.Split(path) // unlike Dir, it keeps ".."
	dir, err := os.Open(parent + ".")
	if err != nil {
		return nil, err
	}
	defer dir.Close() // read-only
	return counts, sync(dir)
}

func writeLines(ctx context.Context, w io.Writer, from Source, r *Result) (map[Kind]int64, error) {
	out := bufio.NewWriter(w)
	counts := map[Kind]int64{}
	write := func(l Lost) error {
		counts[l.Kind] += int64(max(l.Count, 1))
		_, err := out.Write(l.line())
		return err
	}
	for _, l := range r.Lost {
		if err := write(l); err != nil {
			return nil, err
		}
	}
	if err := from.Leftovers(ctx, r.Used, write); err != nil {
		return nil, err
	}
	return counts, out.Flush()
}

// checkReplaceable returns nil if replacing path with content of that SHA-256 sum
// loses nothing.
func checkReplaceable(path string, sum []byte) error {
	exists := fmt.Errorf("the lost-and-found file %s has other content: %w", path, fs.ErrExist)
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return exists
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close() // read-only
	hash := sha256.New()
	size, err := io.Copy(hash, file)
	if err == nil && size > 0 && !bytes.Equal(hash.Sum(nil), sum) {
		return exists
	}
	return err
}

// line returns l as a line of the lost-and-found file, which
// docs/reference/salvage.md describes.
func (l Lost) line() []byte {
	fields := struct {
		Kind   Kind   `json:"kind"`
		Source string `json:"source"`
		Offset int64  `json:"offset,omitzero"`
		Reason string `json:"reason,omitzero"`
		Queue  string `json:"queue,omitzero"`
		ID     string `json:"id,omitzero"`
		Count  int    `json:"count,omitzero"`
		Base64 []byte `json:"base64,omitzero"`
	}{Kind: l.Kind, Source: l.Source, Offset: l.Offset, Reason: l.Reason, Queue: l.Queue, ID: l.ID, Count: l.Count}
	if l.Kind == Object || !utf8.Valid(l.Data) || !json.Valid(l.Data) {
		fields.Base64 = append([]byte{}, l.Data...)
		line, _ := json.Marshal(fields) // plain data
		return append(line, '\n')
	}
	// The encoder would respell the value. In valid JSON, line breaks are white
	// space.
	value := bytes.ReplaceAll(l.Data, []byte("\n"), []byte(" "))
	value = bytes.ReplaceAll(value, []byte("\r"), []byte(" "))
	line, _ := json.Marshal(fields)
	line = append(bytes.TrimSuffix(line, []byte("}")), `,"json":`...)
	return append(append(line, value...), "}\n"...)
}
