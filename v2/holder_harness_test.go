//go:build unix

package holdfast_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// holderProcess simulates a process: its handles share one holder registry.
type holderProcess struct {
	*holdfast.Store
	set *liveness.Registry
	sim *simfs.Process // nil: on the real filesystem
}

// holderFixture is a store shared by simulated processes.
type holderFixture struct {
	dir  string
	disk *simfs.Disk // nil: the real filesystem
}

// simHolderFixture creates the fixture on a simulated disk.
func simHolderFixture(t testing.TB) holderFixture {
	t.Helper()
	d := storetest.NewDisk()
	p := d.Process()
	s, err := holdfast.Create(t.Context(), simDir, storetest.SimOptions(p))
	mustDo(t, err, s.Close())
	p.Kill()
	return holderFixture{simDir, d}
}

func osHolderFixture(t *testing.T) holderFixture {
	t.Helper()
	s, dir := storetest.New(t, nil)
	mustDo(t, s.Close())
	return holderFixture{dir: dir}
}

// onSimAndOS runs a test on the simulated disk and on the real filesystem.
func onSimAndOS(t *testing.T, test func(t *testing.T, b holderFixture)) {
	t.Run("sim", func(t *testing.T) { test(t, simHolderFixture(t)) })
	t.Run("os", func(t *testing.T) { test(t, osHolderFixture(t)) })
}

// process starts another process and opens the store in it.
func (b holderFixture) process(t testing.TB) *holderProcess {
	t.Helper()
	h := &holderProcess{set: &liveness.Registry{}}
	if b.disk != nil {
		h.sim = b.disk.Process()
	}
	h.Store = b.handle(t, h, nil)
	return h
}

// handle opens another handle in h, through w unless w is nil.
func (b holderFixture) handle(t testing.TB, h *holderProcess, w fsguard.FS) *holdfast.Store {
	t.Helper()
	o := storetest.Options(seam.Options{Holders: h.set, FS: w})
	if b.disk != nil {
		o = storetest.SimOptions(h.sim)
		storetest.Seams(o).Holders = h.set
		if w != nil {
			storetest.Seams(o).FS = w
		}
	}
	s, err := holdfast.Open(context.Background(), b.dir, o)
	mustDo(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// inner returns the unwrapped filesystem of h.
func (b holderFixture) inner(h *holderProcess) fsguard.FS {
	if b.disk != nil {
		return h.sim
	}
	return fsguard.OS()
}

// kill ends a process: its descriptors are closed.
func (h *holderProcess) kill() {
	if h.sim != nil {
		h.sim.Kill()
	}
	h.Close()
	h.set.CloseAll()
}

func mustHold(t testing.TB, s *holdfast.Store) disk.Token {
	t.Helper()
	name, err := storetest.HoldNow(s)
	mustDo(t, err)
	if name.IsZero() {
		t.Fatal("a holder without a name")
	}
	return name
}

func holderDead(s *holdfast.Store, h disk.Token) (dead bool, err error) {
	err = storetest.ProveUnderLock(s, func(v *liveness.Prover) (err error) {
		dead, err = v.Dead(h)
		return err
	})
	return dead, err
}

func wantHolderDead(t testing.TB, s *holdfast.Store, h disk.Token, want bool) {
	t.Helper()
	if got, err := holderDead(s, h); err != nil || got != want {
		t.Fatalf("dead: %v, %v; want %v", got, err, want)
	}
}

// sweepHolders sweeps as if only the named holders had leases.
func sweepHolders(t testing.TB, s *holdfast.Store, named ...disk.Token) {
	t.Helper()
	mustDo(t, storetest.ProveUnderLock(s, func(v *liveness.Prover) error {
		v.Sweep(func(h disk.Token) bool { return slices.Contains(named, h) })
		return nil
	}))
}

func (b holderFixture) files(t testing.TB) []string {
	t.Helper()
	fsys := fsguard.OS()
	if b.disk != nil {
		p := b.disk.Process()
		defer p.Kill()
		fsys = p
	}
	d, err := fsys.OpenRoot(b.at())
	mustDo(t, err)
	defer d.Close()
	names, err := d.ReadDir()
	mustDo(t, err)
	return names
}

func (b holderFixture) at(names ...string) string {
	return filepath.Join(append([]string{b.dir, disk.NamespaceDir, disk.HoldersDir}, names...)...)
}

func (b holderFixture) wantFiles(t testing.TB, want ...disk.Token) {
	t.Helper()
	var names []string
	for _, h := range want {
		names = append(names, h.String())
	}
	slices.Sort(names)
	if got := b.files(t); !slices.Equal(got, names) {
		t.Fatalf("holders/ has %q, want %q", got, names)
	}
}

// awaitFree blocks until the holder file is unlocked.
func (b holderFixture) awaitFree(t *testing.T, h disk.Token) {
	t.Helper()
	f, err := os.Open(b.at(h.String()))
	mustDo(t, err)
	defer f.Close()
	mustDo(t, unix.Flock(int(f.Fd()), unix.LOCK_EX))
}
