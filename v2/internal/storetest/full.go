//go:build unix

package storetest

import (
	"context"
	"errors"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
)

// OnSmallDisk returns a simulated store with n messages and MinFreeBytes
// disabled.
func OnSmallDisk(t *testing.T, n int) (*simfs.Disk, *holdfast.Store) {
	t.Helper()
	d := NewDisk()
	o := SimOptions(d.Process())
	o.MinFreeBytes = -1
	s, err := holdfast.Create(t.Context(), SimDir, o)
	Must(t, err)
	t.Cleanup(func() { s.Close() })
	MustEnqueue(t, s, "mail", Smalls(n)...)
	return d, s
}

// FullStore is a store on a simulated disk with six processing, four pending and
// one failed message.
type FullStore struct {
	*holdfast.Store
	Disk *simfs.Disk
	W    *faultfs.Wrapper
	Held []queue.Receipt
}

func NewFullStore(t *testing.T, o holdfast.Options) *FullStore {
	t.Helper()
	f := &FullStore{Disk: simfs.NewDisk()}
	f.Disk.MkdirAll("/data")
	p := f.Disk.Process()
	f.W = faultfs.Wrap(p, faultfs.Plan{})
	Seams(&o).FS, Seams(&o).Holders = f.W, &liveness.Registry{}
	s, err := holdfast.Create(t.Context(), SimDir, &o)
	Must(t, err)
	f.Store = s
	t.Cleanup(func() {
		Must(t, s.Close())
		Seams(&o).Holders.CloseAll()
		for _, v := range f.W.Violations() {
			t.Error(v)
		}
		if n := p.Open(); n != 0 {
			t.Errorf("%d descriptors are left open", n)
		}
		f.check(t)
	})
	MustEnqueue(t, s, "mail", Smalls(10)...)
	MustEnqueue(t, s, "mail", Small("bad"))
	bad, err := s.Load(t.Context(), "mail", "bad", queue.LoadOptions{})
	Must(t, err)
	_, err = s.Fail(t.Context(), bad.Receipt, queue.FailOptions{Error: "no"})
	Must(t, err)
	for _, d := range MustClaim(t, s, "mail", queue.ClaimOptions{Max: 6, Lease: queue.NoDeadline}) {
		f.Held = append(f.Held, d.Receipt)
	}
	return f
}

// check verifies the store as it is and after a power loss, which may bring back
// an unsynced owner record.
func (f *FullStore) check(t *testing.T) {
	t.Helper()
	verify := func(d *simfs.Disk) filestore.Report {
		r, err := holdfast.VerifyDir(context.Background(), SimDir, Options(seam.Options{FS: d.Process()}), filestore.VerifyOptions{})
		if err != nil || !r.OK {
			t.Errorf("verify: %+v, %v\n%s", r, err, d.Describe())
		}
		return r
	}
	now := verify(f.Disk)
	if !now.Confirmed || now.Temps > 0 {
		t.Errorf("verify: %+v", now)
	}
	for img := range f.Disk.Images(20, 1) {
		if r := verify(img); r.Revision != now.Revision {
			t.Errorf("revision %d, after a power loss %d\n%s", now.Revision, r.Revision, img.Describe())
		}
	}
}

func (f *FullStore) HasReserve() bool { return f.Disk.Exists(InSim(disk.ReserveFile)) }

// MustBeFull checks that enqueues fail and change nothing.
func (f *FullStore) MustBeFull(t *testing.T, because ...error) {
	t.Helper()
	before := f.Disk.ReadRaw(InSim(disk.StateFile))
	_, err := f.Enqueue(t.Context(), "mail", Small("more"))
	for _, want := range append(because, queue.ErrFull) {
		if !errors.Is(err, want) {
			t.Errorf("enqueue: %v, want %v", err, want)
		}
	}
	_, err = f.EnqueueBatch(t.Context(), "mail", Smalls(200))
	if !errors.Is(err, queue.ErrFull) && !errors.Is(err, queue.ErrDuplicate) {
		t.Errorf("enqueue of a batch: %v", err)
	}
	if after := f.Disk.ReadRaw(InSim(disk.StateFile)); string(after) != string(before) {
		t.Errorf("a refused enqueue changed the state:\n%s\n%s", before, after)
	}
}

func Second(_ any, err error) error { return err }
