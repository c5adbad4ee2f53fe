//go:build unix

package backup_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
)

var must = disktest.Must

func wantError(t *testing.T, err, want error, names string) {
	t.Helper()
	if !errors.Is(err, want) || !strings.Contains(err.Error(), names) {
		t.Errorf("got %v; want %q, naming %q", err, want, names)
	}
}

// fixture is a store whose queue "mail" holds m0 to m39 in one object, and the
// message "single" in another.
type fixture struct {
	*testing.T
	store     *holdfast.Store
	namespace string
	dir       string // for the backup

	batch, single, manifest, segment string // relative paths of objects
}

func newFixture(t *testing.T) *fixture {
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "store")
	s, err := holdfast.Create(ctx, dir, nil)
	must(t, err)
	var batch []queue.Message
	for i := range 40 {
		batch = append(batch, queue.Message{ID: fmt.Sprint("m", i), Payload: fmt.Appendf(nil, `"secret%200d"`, i)})
	}
	must(t, disktest.Err(s.EnqueueBatch(ctx, "mail", batch)),
		disktest.Err(s.Enqueue(ctx, "mail", queue.Message{ID: "single", Payload: []byte(`"single"`)})), s.Close())
	f := &fixture{T: t, namespace: filepath.Join(dir, disk.NamespaceDir), dir: dir + "-backup"}
	f.editPayload(f.namespace, "m0", func(p *core.Payload) { f.batch = "objects/" + p.Object + "/payload.json" })
	f.editPayload(f.namespace, "single", func(p *core.Payload) { f.single = "objects/" + p.Object + "/payload.json" })
	f.manifest, f.segment = disktest.Flush(t, f.namespace)
	f.store, err = holdfast.Open(ctx, dir, nil)
	must(t, err)
	t.Cleanup(func() { f.store.Close() })
	return f
}

func (f *fixture) editPayload(dir, id string, change func(*core.Payload)) {
	disktest.EditRecord(f, dir, "slot mail "+id, func(s *core.Slot) { change(s.Pending.Payload) })
}

func (f *fixture) backup(dir string) error {
	return disktest.Err(filestore.Of(f.store).Backup(f.Context(), dir, filestore.BackupOptions{}))
}

func TestBackupRefusesDestination(t *testing.T) {
	f, dir := newFixture(t), t.TempDir()
	must(t, os.MkdirAll(dir+"/used/notes", 0o700), os.Mkdir(dir+"/public", 0o700), os.Chmod(dir+"/public", 0o777),
		os.Symlink(f.namespace, dir+"/link"), os.Symlink(f.namespace+"/new", dir+"/dangling"))
	before := disktest.Files(t, f.store.Dir())
	for to, want := range map[string]error{
		dir + "/used":                queue.ErrNotEmpty,
		dir + "/public":              queue.ErrUnsafe,
		dir + "/no/parent":           fs.ErrNotExist,
		dir + "/dangling":            fs.ErrNotExist,
		dir + "/link":                queue.ErrInvalid,
		dir + "/link/new":            queue.ErrInvalid,
		dir + "/link/../new":         nil, // cleaned lexically, so it is outside
		f.store.Dir():                queue.ErrInvalid,
		f.namespace + "/objects/new": queue.ErrInvalid,
	} {
		if err := f.backup(to); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", to, err, want)
		}
	}
	if !maps.Equal(before, disktest.Files(t, f.store.Dir())) {
		t.Error("Backup changed the store")
	}
}

func TestBackupRefusesDamagedStore(t *testing.T) {
	f := newFixture(t)
	for file, want := range map[string]error{
		f.single: queue.ErrDamaged, f.batch: queue.ErrDamaged, f.segment: queue.ErrCorrupt, f.manifest: queue.ErrCorrupt,
	} {
		flip := func(data []byte) []byte { data[3] ^= 1; return data }
		disktest.Rewrite(t, filepath.Join(f.namespace, file), flip)
		wantError(t, f.backup(f.dir), want, file)
		wantError(t, f.restore(), holdfast.ErrBackup, disk.ManifestFile)
		disktest.Rewrite(t, filepath.Join(f.namespace, file), flip)
		must(t, os.RemoveAll(f.dir))
	}
	owner := disk.EncodeOwner(disk.Owner{Token: disk.Token{1}.String()})
	must(t, os.WriteFile(filepath.Join(f.namespace, disk.LockFile), owner, 0o600))
	wantError(t, f.backup(f.dir), holdfast.ErrStaleLock, "")
}

func TestBackupOmitsAckedPayloads(t *testing.T) {
	for _, kept := range [][]string{{"m0"}, {"m30"}, {"m2", "m3", "m38"}} {
		f, ctx := newFixture(t), t.Context()
		claimed, err := f.store.Claim(ctx, "mail", queue.ClaimOptions{Max: 40})
		var acks []queue.Change
		for _, d := range claimed.Deliveries {
			if !slices.Contains(kept, d.Receipt.ID) {
				acks = append(acks, queue.AckChange{Receipt: d.Receipt})
			}
		}
		to := filepath.Join(t.TempDir(), "store")
		must(t, err, disktest.Err(f.store.Update(ctx, acks...)), f.backup(f.dir),
			disktest.Err(filestore.Restore(ctx, f.dir, to, nil, filestore.VerifyOptions{})))
		for _, dir := range []string{f.dir, filepath.Join(to, disk.NamespaceDir)} {
			data, err := os.ReadFile(filepath.Join(dir, f.batch))
			if err != nil || !json.Valid(data) || bytes.Count(data, []byte("secret")) != len(kept) {
				t.Errorf("%s has %s, %v; want JSON with only %v", dir, data, err, kept)
			}
		}
	}
}
