//go:build unix

package storetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
)

// New creates a store in a temporary directory and verifies it at
// cleanup.
func New(t *testing.T, o *holdfast.Options) (*holdfast.Store, string) {
	t.Helper()
	dir := t.TempDir() + "/store"
	set := OwnHolders(&o)
	s, err := holdfast.Create(t.Context(), dir, o)
	Must(t, err)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		set.CloseAll()
		MustVerify(t, dir)
	})
	return s, dir
}

// OwnHolders gives *o a private holder registry. Closing it simulates a process
// exit.
func OwnHolders(o **holdfast.Options) *liveness.Registry {
	var own holdfast.Options
	if *o != nil {
		own = **o
	}
	if Seams(&own).Holders == nil {
		Seams(&own).Holders = &liveness.Registry{}
	}
	*o = &own
	return Seams(&own).Holders
}

// MustVerify fails the test if the store has a fault or needs recovery.
func MustVerify(t testing.TB, dir string) {
	t.Helper()
	r, err := holdfast.VerifyDir(context.Background(), dir, nil, filestore.VerifyOptions{})
	Must(t, err)
	if !r.OK || !r.Confirmed {
		t.Fatalf("verify: %+v", r)
	}
}

func Must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func WantError(t testing.TB, what string, err, want error, names string) {
	t.Helper()
	if !errors.Is(err, want) || !strings.Contains(err.Error(), names) {
		t.Errorf("%s: %v; want %q, naming %q", what, err, want, names)
	}
}

func MustRead(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	Must(t, err)
	return data
}

func MustEnqueue(t testing.TB, s *holdfast.Store, name string, ms ...queue.Message) {
	t.Helper()
	Must(t, Second(s.EnqueueBatch(t.Context(), name, ms)))
}

func MustClaim(t testing.TB, s *holdfast.Store, name string, o queue.ClaimOptions) []queue.Delivery {
	t.Helper()
	c, err := s.Claim(t.Context(), name, o)
	if err != nil || len(c.Damaged) > 0 {
		t.Fatalf("claim: %+v, %v", c, err)
	}
	return c.Deliveries
}

func Small(id string) queue.Message {
	return queue.Message{ID: id, Payload: []byte(`{"id":"` + id + `"}`)}
}

func Smalls(n int) []queue.Message {
	ms := make([]queue.Message, n)
	for i := range ms {
		ms[i] = Small(fmt.Sprintf("m%03d", i))
	}
	return ms
}

// Counted returns a store on the real filesystem and a record of its operations.
func Counted(t *testing.T) (*holdfast.Store, *faultfs.Wrapper) {
	return CountedWithClock(t, nil)
}

// CountedWithClock returns a store on the real filesystem that reads the time from
// clock, and a record of its operations. A nil clock is the system's.
func CountedWithClock(t *testing.T, clock seam.Clock) (*holdfast.Store, *faultfs.Wrapper) {
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	s, _ := New(t, Options(seam.Options{FS: w, Clock: clock}))
	t.Cleanup(func() {
		for _, v := range w.Violations() {
			t.Error(v)
		}
	})
	return s, w
}

// OpenAsProcess opens a store with its own holder, which exit ends.
func OpenAsProcess(t testing.TB, dir string) (s *holdfast.Store, exit func()) {
	t.Helper()
	holders := &liveness.Registry{}
	s, err := holdfast.Open(t.Context(), dir, Options(seam.Options{Holders: holders}))
	Must(t, err)
	return s, func() { s.Close(); holders.CloseAll() }
}

// NewDisk returns a simulated disk that has the parent of simDir.
func NewDisk() *simfs.Disk {
	d := simfs.NewDisk()
	d.MkdirAll("/data")
	return d
}

// SetDeadOwner writes the owner record of a process that died in a commit.
func SetDeadOwner(d *simfs.Disk) {
	d.WriteRaw(InSim(disk.LockFile), disk.EncodeOwner(disk.NewOwner(disk.Token{7}, Epoch)))
}

// Seams returns the test-only options of o, for reading or changing.
func Seams(o *holdfast.Options) *seam.Options { return seam.OptionsOf(o) }

// Options returns the default options with the test-only options s.
func Options(s seam.Options) *holdfast.Options { return WithSeams(holdfast.Options{}, s) }

// WithSeams returns a copy of o with the test-only options s.
func WithSeams(o holdfast.Options, s seam.Options) *holdfast.Options {
	*Seams(&o) = s
	return &o
}

// Inside returns the private parts of s.
func Inside(s *holdfast.Store) seam.Store { return seam.StoreOf(s) }
