//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
)

// newTestStore creates a store in a temporary directory and verifies it at
// cleanup.
func newTestStore(t *testing.T, o *Options) (*Store, string) {
	t.Helper()
	dir := t.TempDir() + "/store"
	set := ownHolders(&o)
	s, err := Create(t.Context(), dir, o)
	mustDo(t, err)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		set.CloseAll()
		mustVerify(t, dir)
	})
	return s, dir
}

// ownHolders gives *o a private holder registry. Closing it simulates a process
// exit.
func ownHolders(o **Options) *liveness.Registry {
	var own Options
	if *o != nil {
		own = **o
	}
	if own.holders == nil {
		own.holders = &liveness.Registry{}
	}
	*o = &own
	return own.holders
}

// mustVerify fails the test if the store has a fault or needs recovery.
func mustVerify(t testing.TB, dir string) {
	t.Helper()
	r, err := VerifyDir(context.Background(), dir, nil, VerifyOptions{})
	mustDo(t, err)
	if !r.OK || !r.Confirmed {
		t.Fatalf("verify: %+v", r)
	}
}

func mustDo(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantError(t testing.TB, what string, err, want error, names string) {
	t.Helper()
	if !errors.Is(err, want) || !strings.Contains(err.Error(), names) {
		t.Errorf("%s: %v; want %q, naming %q", what, err, want, names)
	}
}

func mustRead(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	mustDo(t, err)
	return data
}

func mustEnqueue(t testing.TB, s *Store, name string, ms ...queue.Message) {
	t.Helper()
	mustDo(t, second(s.EnqueueBatch(t.Context(), name, ms)))
}

func mustClaim(t testing.TB, s *Store, name string, o queue.ClaimOptions) []queue.Delivery {
	t.Helper()
	c, err := s.Claim(t.Context(), name, o)
	if err != nil || len(c.Damaged) > 0 {
		t.Fatalf("claim: %+v, %v", c, err)
	}
	return c.Deliveries
}

func small(id string) queue.Message {
	return queue.Message{ID: id, Payload: []byte(`{"id":"` + id + `"}`)}
}

func smalls(n int) []queue.Message {
	ms := make([]queue.Message, n)
	for i := range ms {
		ms[i] = small(fmt.Sprintf("m%03d", i))
	}
	return ms
}

// counted returns a store on the real filesystem and a record of its operations.
func counted(t *testing.T) (*Store, *faultfs.Wrapper) {
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	s, _ := newTestStore(t, &Options{fs: w})
	t.Cleanup(func() {
		for _, v := range w.Violations() {
			t.Error(v)
		}
	})
	return s, w
}

// wrappedSimStore creates a store on a simulated disk and opens it through a
// wrapper.
func wrappedSimStore(t *testing.T) (*simfs.Disk, *Store, *faultfs.Wrapper) {
	t.Helper()
	d := newDisk()
	s, err := Create(t.Context(), simDir, crashOptions(d.Process()))
	mustDo(t, err)
	s.Close()
	w := faultfs.Wrap(d.Process(), faultfs.Plan{})
	s, err = Open(t.Context(), simDir, crashOptions(w))
	mustDo(t, err)
	t.Cleanup(func() {
		s.Close()
		for _, v := range w.Violations() {
			t.Error(v)
		}
	})
	return d, s, w
}

// openAsProcess opens a store with its own holder, which exit ends.
func openAsProcess(t testing.TB, dir string) (s *Store, exit func()) {
	t.Helper()
	holders := &liveness.Registry{}
	s, err := Open(t.Context(), dir, &Options{holders: holders})
	mustDo(t, err)
	return s, func() { s.Close(); holders.CloseAll() }
}

// newDisk returns a simulated disk that has the parent of simDir.
func newDisk() *simfs.Disk {
	d := simfs.NewDisk()
	d.MkdirAll("/data")
	return d
}

// setDeadOwner writes the owner record of a process that died in a commit.
func setDeadOwner(d *simfs.Disk) {
	d.WriteRaw(inSim(disk.LockFile), disk.EncodeOwner(disk.NewOwner(disk.Token{7}, testEpoch)))
}
