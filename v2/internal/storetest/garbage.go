//go:build unix

package storetest

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
)

// WithGarbage leaves messages in every state, one per object, and some orphans.
func WithGarbage(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	ctx := t.Context()
	for _, m := range Smalls(12) {
		_, err := s.Enqueue(ctx, "mail", m)
		Must(t, err)
	}
	do := func(id string, then func(r queue.Receipt) error) {
		d, err := s.Load(ctx, "mail", id, queue.LoadOptions{Lease: queue.NoDeadline})
		Must(t, err)
		Must(t, then(d.Receipt))
	}
	keep := func(queue.Receipt) error { return nil }
	fail := func(r queue.Receipt) error { _, err := s.Fail(ctx, r, queue.FailOptions{}); return err }
	do("m000", func(r queue.Receipt) error { return s.Ack(ctx, r) }) // an orphan
	do("m002", func(r queue.Receipt) error { return s.Ack(ctx, r) })
	do("m003", keep)
	do("m005", func(r queue.Receipt) error { return s.Release(ctx, r, queue.ReleaseOptions{}) })
	do("m008", fail)
	_, err := s.Enqueue(ctx, "mail", queue.Message{ID: "m009", Payload: []byte(`"newer"`), IfExists: queue.Replace})
	Must(t, err)
	WithLeftovers(d)
}

// WithLeftovers adds the files of a killed writer, unless d is nil.
func WithLeftovers(d *simfs.Disk) {
	if d != nil {
		space := SimDir + "/" + disk.NamespaceDir + "/"
		d.WriteRaw(space+disk.StateTemp(disk.Token{9}), []byte("half"))
		d.MkdirAll(space + disk.ObjectsDir + "/" + disk.Token{0, 0, 8}.String()) // an unfinished object that sorts first
	}
}

// ObjectNames lists objects/.
func ObjectNames(t testing.TB, fs fsguard.FS, dir string) []string {
	t.Helper()
	d, err := fs.OpenRoot(dir + "/" + disk.NamespaceDir + "/" + disk.ObjectsDir)
	Must(t, err)
	defer d.Close()
	names, err := d.ReadDir()
	Must(t, err)
	return names
}

// SimFixture returns a store on a simulated disk, and a record of its
// operations.
func SimFixture(t testing.TB, setup func(testing.TB, *simfs.Disk, *holdfast.Store), cfg ...index.Config) (*simfs.Disk, *holdfast.Store, *faultfs.Wrapper) {
	t.Helper()
	d := NewDisk()
	w := faultfs.Wrap(d.Process(), faultfs.Plan{})
	o := SimOptions(w)
	Seams(o).Index = cmp.Or(cfg...)
	s, err := holdfast.Create(context.Background(), SimDir, o)
	Must(t, err)
	t.Cleanup(func() { Must(t, s.Close()) })
	setup(t, d, s)
	w.Arm(faultfs.Plan{})
	return d, s, w
}

// OpenSecond opens the store in a new simulated process.
func OpenSecond(t testing.TB, d *simfs.Disk) *holdfast.Store {
	t.Helper()
	s, err := holdfast.Open(context.Background(), SimDir, SimOptions(d.Process()))
	Must(t, err)
	t.Cleanup(func() { Must(t, s.Close()) })
	return s
}

// MustBeClean verifies the store and checks the amount of garbage.
func MustBeClean(t testing.TB, s *holdfast.Store, orphans, temps int64) {
	t.Helper()
	r, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{})
	if err != nil || !r.OK || r.Orphans != orphans || r.Temps != temps {
		t.Errorf("verify: %+v, %v; want a consistent store with %d orphans and %d temps", r, err, orphans, temps)
	}
}

func KeptFor(r filestore.CollectReport, reason string) int64 {
	for _, k := range r.Kept {
		if k.Reason == reason {
			return k.Count
		}
	}
	return 0
}

// Removals returns the deletions of w, grouped by hold of the lock.
func Removals(w *faultfs.Wrapper) (holds [][]faultfs.Event) {
	for _, e := range w.Events() {
		switch e.Op {
		case fsguard.OpLock:
			if strings.HasSuffix(e.Path, disk.LockFile) && e.Err == nil {
				holds = append(holds, nil)
			}
		case fsguard.OpRemove, fsguard.OpRemoveDir:
			holds[len(holds)-1] = append(holds[len(holds)-1], e)
		}
	}
	return slices.DeleteFunc(holds, func(h []faultfs.Event) bool { return h == nil })
}

func AckOf(s *holdfast.Store, id string) error {
	d, err := s.Load(context.Background(), "mail", id, queue.LoadOptions{})
	if err != nil {
		return err
	}
	return s.Ack(context.Background(), d.Receipt)
}
