//go:build unix

package holdfast

import (
	"context"
	"path/filepath"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
)

// holderProcess simulates a process: its handles share one holder registry.
type holderProcess struct {
	*Store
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
	d := newDisk()
	p := d.Process()
	s, err := Create(t.Context(), simDir, crashOptions(p))
	mustDo(t, err, s.Close())
	p.Kill()
	return holderFixture{simDir, d}
}

func osHolderFixture(t *testing.T) holderFixture {
	t.Helper()
	s, dir := newTestStore(t, nil)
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
func (b holderFixture) handle(t testing.TB, h *holderProcess, w fsguard.FS) *Store {
	t.Helper()
	o := &Options{holders: h.set, fs: w}
	if b.disk != nil {
		o = crashOptions(h.sim)
		o.holders = h.set
		if w != nil {
			o.fs = w
		}
	}
	s, err := Open(context.Background(), b.dir, o)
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

// holdNow makes the holder, as a claim would.
func holdNow(s *Store) (name disk.Token, err error) {
	err = s.submit(context.Background(), &call{writes: true, apply: func(v *view) (err error) {
		name, err = s.holder(v.handles)
		return err
	}})
	return name, err
}

func mustHold(t testing.TB, s *Store) disk.Token {
	t.Helper()
	name, err := holdNow(s)
	mustDo(t, err)
	if name.IsZero() {
		t.Fatal("a holder without a name")
	}
	return name
}

// proveUnderLock runs f with a prover, under the lock.
func proveUnderLock(s *Store, f func(v *liveness.Prover) error) error {
	return s.submit(context.Background(), &call{writes: true, apply: func(v *view) error {
		p := s.newProver(v.handles)
		defer p.Close()
		return f(p)
	}})
}

func holderDead(s *Store, h disk.Token) (dead bool, err error) {
	err = proveUnderLock(s, func(v *liveness.Prover) (err error) {
		dead, err = v.Dead(h)
		return err
	})
	return dead, err
}

func wantHolderDead(t testing.TB, s *Store, h disk.Token, want bool) {
	t.Helper()
	if got, err := holderDead(s, h); err != nil || got != want {
		t.Fatalf("dead: %v, %v; want %v", got, err, want)
	}
}

// sweepHolders sweeps as if only the named holders had leases.
func sweepHolders(t testing.TB, s *Store, named ...disk.Token) {
	t.Helper()
	mustDo(t, proveUnderLock(s, func(v *liveness.Prover) error {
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
