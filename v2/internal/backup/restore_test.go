//go:build unix

package backup_test

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
)

// tryRestore calls restore with a new path, and checks that a failure leaves
// nothing there or beside it.
func (f *fixture) tryRestore(restore func(dir string) (filestore.Restored, error)) error {
	parent := f.TempDir()
	_, err := restore(filepath.Join(parent, "store"))
	if left, _ := os.ReadDir(parent); err != nil && len(left) > 0 {
		f.Errorf("%v left %v", err, left)
	}
	return err
}

func (f *fixture) restore() error {
	return f.tryRestore(func(dir string) (filestore.Restored, error) {
		return filestore.Restore(f.Context(), f.dir, dir, nil, filestore.VerifyOptions{})
	})
}

func (f *fixture) restoreTar(stream []byte) error {
	return f.tryRestore(func(dir string) (filestore.Restored, error) {
		return filestore.RestoreTar(f.Context(), bytes.NewReader(stream), dir, nil, filestore.VerifyOptions{})
	})
}

type tarEntry struct {
	tar.Header
	data []byte
}

// entries returns the content of a tar backup.
func (f *fixture) entries() (list []tarEntry) {
	var stream bytes.Buffer
	must(f, disktest.Err(filestore.Of(f.store).BackupTar(f.Context(), &stream, filestore.BackupOptions{})))
	for r := tar.NewReader(&stream); ; {
		h, err := r.Next()
		if err == io.EOF {
			return list
		}
		must(f, err)
		data, err := io.ReadAll(r)
		must(f, err)
		list = append(list, tarEntry{*h, data})
	}
}

func (f *fixture) tar(list []tarEntry) []byte {
	var stream bytes.Buffer
	w := tar.NewWriter(&stream)
	for _, e := range list {
		e.Size = int64(len(e.data))
		must(f, w.WriteHeader(&e.Header), disktest.Err(w.Write(e.data)))
	}
	must(f, w.Close())
	return stream.Bytes()
}

func replace(from, to string) func([]byte) []byte {
	return func(data []byte) []byte { return bytes.Replace(data, []byte(from), []byte(to), 1) }
}

// Each change is made twice, the second time with a matching manifest.
func TestRestoreRefusesChangedFile(t *testing.T) {
	f := newFixture(t)
	good := f.entries()
	describe := func(data []byte) string { return fmt.Sprintf(`%d,"sha256":"%x"`, len(data), sha256.Sum256(data)) }
	for name, change := range map[string]func([]byte) []byte{
		"flipped bit": disktest.FlipBit,
		"first byte":  func(data []byte) []byte { return append([]byte(" "), data[1:]...) },
		"shorter":     func(data []byte) []byte { return data[:len(data)-1] },
		"longer":      func(data []byte) []byte { return append(bytes.Clone(data), ' ') },
		"empty":       func([]byte) []byte { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			for _, file := range []string{disk.StateFile, f.manifest, f.segment, f.batch, f.single} {
				list, last := slices.Clone(good), len(good)-1
				i := slices.IndexFunc(list, func(e tarEntry) bool { return e.Name == file })
				list[i].data = change(good[i].data)
				wantError(t, f.restoreTar(f.tar(list)), holdfast.ErrBackup, file)
				list[last].data = replace(describe(good[i].data), describe(list[i].data))(list[last].data)
				wantError(t, f.restoreTar(f.tar(list)), holdfast.ErrBackup, file)
			}
		})
	}
}

func TestRestoreRefusesManifest(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct {
		from, to string
		want     error
		names    string
	}{
		{`"version":2`, `"version":1`, queue.ErrVersion, "version 1"},
		{`"version":2`, `"version":3`, queue.ErrVersion, "version 3"},
		{`"sha256":"`, `"sha256":"0`, holdfast.ErrBackup, disk.StateFile},
		{`"failed":0`, `"failed":1`, holdfast.ErrBackup, disk.ManifestFile},
		{`Z"`, `Z","taken":"9999-12-31T23:59:59-23:59"`, holdfast.ErrBackup, disk.ManifestFile},
		{`]}`, `,{}]}`, holdfast.ErrBackup, disk.ManifestFile},
		{`]}`, ``, holdfast.ErrBackup, disk.ManifestFile},
		{`]}`, strings.Repeat(",{}", 100_000), holdfast.ErrBackup, "longer than"},
	} {
		list := f.entries()
		m := &list[len(list)-1]
		m.data = replace(c.from, c.to)(m.data)
		wantError(t, f.restoreTar(f.tar(list)), c.want, c.names)
	}
}

func TestRestoreRefusesTarEntries(t *testing.T) {
	f := newFixture(t)
	good := f.entries()
	refused := func(list []tarEntry, names string) {
		t.Helper()
		wantError(t, f.restoreTar(f.tar(list)), holdfast.ErrBackup, names)
	}
	for _, name := range []string{"../escaped", "/escaped", "objects/../state.json", f.batch + "/x", disk.LockFile} {
		for _, i := range []int{0, 1, len(good)} {
			refused(slices.Insert(slices.Clone(good), i, tarEntry{Header: tar.Header{Name: name}}), name)
		}
	}
	for _, kind := range []byte{tar.TypeSymlink, tar.TypeLink, tar.TypeDir, tar.TypeChar, tar.TypeFifo} {
		refused([]tarEntry{{Header: tar.Header{Typeflag: kind, Name: disk.StateFile}}}, "regular")
	}
	for i, e := range good {
		refused(slices.Delete(slices.Clone(good), i, i+1), e.Name)
		refused(slices.Insert(slices.Clone(good), i, e), e.Name)
	}
	stream := f.tar(good)
	must(t, f.restoreTar(stream))
	for size := bytes.LastIndexByte(stream, '\n'); size >= 0; size -= 701 {
		wantError(t, f.restoreTar(stream[:size]), holdfast.ErrBackup, "")
	}

	// archive/tar cannot write a sparse file, so patch its records in.
	records := map[string]string{"XXX.sparse.numblocks": "1", "XXX.sparse.map": "0,0", "XXX.sparse.size": "1000000000"}
	stream = f.tar([]tarEntry{{Header: tar.Header{Name: disk.StateFile, PAXRecords: records}}})
	wantError(t, f.restoreTar(bytes.ReplaceAll(stream, []byte("XXX"), []byte("GNU"))), holdfast.ErrBackup, "regular")
}

func TestRestoreRefusesDirectoryEntries(t *testing.T) {
	f := newFixture(t)
	must(t, f.backup(f.dir))
	for _, name := range []string{disk.ManifestFile, disk.StateFile, disk.ObjectsDir, f.manifest, f.segment, f.batch, filepath.Dir(f.batch)} {
		path, moved := filepath.Join(f.dir, name), filepath.Join(f.dir, "moved")
		must(t, os.Rename(path, moved))
		wantError(t, f.restore(), holdfast.ErrBackup, name)
		must(t, os.Symlink(moved, path))
		wantError(t, f.restore(), holdfast.ErrBackup, name)
		must(t, os.Remove(path), unix.Mkfifo(path, 0o600))
		wantError(t, f.restore(), holdfast.ErrBackup, name)
		must(t, os.Remove(path), os.Rename(moved, path))
	}
	must(t, os.WriteFile(filepath.Join(f.dir, "notes"), nil, 0o600), f.restore())
}

// Sandboxes that forbid hard links skip this test by its name.
func TestRestoreRefusesHardLink(t *testing.T) {
	f := newFixture(t)
	must(t, f.backup(f.dir), os.Link(filepath.Join(f.dir, f.batch), f.dir+"-link"))
	wantError(t, f.restore(), holdfast.ErrBackup, f.batch)
}

func TestRestoreRefusesForgedLocation(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct {
		file   string
		offset int64
		want   error
	}{
		{f.single, 1 << 52, unix.ENOSPC},
		{f.batch, 2, queue.ErrCorrupt},
		{f.segment, 0, queue.ErrCorrupt},
	} {
		must(t, os.RemoveAll(f.dir), f.backup(f.dir))
		object := filepath.Base(filepath.Dir(c.file))
		f.editPayload(f.dir, "single", func(p *core.Payload) { p.Object, p.Offset = object, c.offset })
		wantError(t, f.restore(), c.want, object)
	}
}

func TestRestoreRefusesLayoutWithoutIndex(t *testing.T) {
	f := newFixture(t)
	old := fmt.Appendf(nil, `{"commit":"%s","protocol":"fs-safe-json-queue","version":2,"store":"%[1]s","revision":"1","features":[],"queues":[]}`, f.store.ID())
	list := f.entries()
	list[0].data = old
	must(t, f.backup(f.dir), os.WriteFile(filepath.Join(f.dir, disk.StateFile), old, 0o600))
	for _, err := range []error{f.restore(), f.restoreTar(f.tar(list))} {
		wantError(t, err, queue.ErrVersion, "before Holdfast 0.1.0")
		if e, ok := errors.AsType[*filestore.BackupError](err); !ok || e.Entry != disk.StateFile || errors.Is(err, queue.ErrCorrupt) {
			t.Errorf("got %#v, want a BackupError for the state that is not ErrCorrupt", err)
		}
	}
}

func TestRestoreOverwritesNothing(t *testing.T) {
	f, dir := newFixture(t), t.TempDir()
	restore := func() error {
		return disktest.Err(filestore.Restore(t.Context(), f.dir, dir, nil, filestore.VerifyOptions{}))
	}
	must(t, f.backup(f.dir), os.Chmod(dir, 0o777))
	wantError(t, restore(), queue.ErrUnsafe, "0777")
	must(t, os.Chmod(dir, 0o700))
	for name, want := range map[string]error{
		disk.NamespaceDir: queue.ErrExists, disk.RestoringDir: holdfast.ErrInterruptedRestore, "notes": queue.ErrNotEmpty,
	} {
		must(t, os.Mkdir(filepath.Join(dir, name), 0o700))
		wantError(t, restore(), want, dir)
		must(t, os.Remove(filepath.Join(dir, name))) // still there, and still empty
	}
	must(t, restore())
}

func TestOthersWaitForRunningRestore(t *testing.T) {
	f, dir := newFixture(t), filepath.Join(t.TempDir(), "store")
	stream, done := f.tar(f.entries()), make(chan error, 1)
	restore := func(ctx context.Context, r io.Reader) error {
		return disktest.Err(filestore.RestoreTar(ctx, r, dir, nil, filestore.VerifyOptions{}))
	}
	soon := func() context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		t.Cleanup(cancel)
		return ctx
	}
	r, w := io.Pipe()
	go func() {
		defer r.Close()
		done <- restore(t.Context(), r)
	}()
	must(t, disktest.Err(w.Write(stream[:1000])))
	wantError(t, disktest.Err(holdfast.Open(soon(), dir, nil)), context.DeadlineExceeded, "")
	wantError(t, restore(soon(), bytes.NewReader(stream)), context.DeadlineExceeded, "")
	must(t, disktest.Err(w.Write(stream[1000:])), w.Close(), <-done)
}
