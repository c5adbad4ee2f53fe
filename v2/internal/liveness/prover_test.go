//go:build unix

package liveness

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"slices"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
)

// A fixture is a namespace on a simulated disk and one process that probes it.
type fixture struct {
	*testing.T
	disk    *simfs.Disk
	fs      *faultfs.Wrapper
	handles *disk.Handles
	cursor  string
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{T: t, disk: simfs.NewDisk()}
	f.disk.MkdirAll("/ns/" + disk.HoldersDir)
	f.fs = faultfs.Wrap(f.disk.Process(), faultfs.Plan{})
	f.handles = f.open(f.fs)
	t.Cleanup(func() {
		if open, bad := f.fs.Open(), f.fs.Violations(); len(open) != 1 || len(bad) > 0 {
			t.Errorf("open: %q, want only the namespace; violations: %q", open, bad)
		}
	})
	return f
}

func (f *fixture) open(fsys fsguard.FS) *disk.Handles {
	dir, err := fsys.OpenRoot("/ns")
	disktest.Must(f, err)
	return &disk.Handles{Namespace: dir}
}

const live, dead = false, true

// holders starts n processes that each create a holder, and kills them if asked.
func (f *fixture) holders(n int, kill bool) (names []disk.Token) {
	for range n {
		p := f.disk.Process()
		h, err := create(f.open(p), rand.Reader)
		disktest.Must(f, err)
		names = append(names, h.Name)
		if kill {
			p.Kill()
		}
	}
	return names
}

func (f *fixture) prover(plan faultfs.Plan) *Prover {
	f.fs.Arm(plan)
	return NewProver(f.handles, func() *Holder { return nil }, &f.cursor)
}

// sweep sweeps as if only the given holders had leases, and closes v.
func sweep(v *Prover, leased ...disk.Token) {
	v.Sweep(func(h disk.Token) bool { return slices.Contains(leased, h) })
	v.Close()
}

func (f *fixture) wantDead(v *Prover, h disk.Token, want bool) {
	f.Helper()
	if got, err := v.Dead(h); got != want || err != nil {
		f.Fatalf("Dead = %v, %v; want %v", got, err, want)
	}
}

func (f *fixture) wantFiles(want ...disk.Token) {
	f.Helper()
	dir, err := openHolders(f.open(f.disk.Process()))
	disktest.Must(f, err)
	got, err := dir.ReadDir()
	missing := func(h disk.Token) bool { return !slices.Contains(got, h.String()) }
	if err != nil || len(got) != len(want) || slices.ContainsFunc(want, missing) {
		f.Fatalf("holders/ has %q, %v; want %v", got, err, want)
	}
}

// eachFault calls run with a fault at each operation until none fires.
func eachFault(run func(faultfs.Plan) (fired bool)) {
	for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.EIO, syscall.EACCES, syscall.ENFILE, syscall.EROFS} {
		for _, mode := range []func(int, error) faultfs.Plan{faultfs.FailAt, faultfs.FailAfter, faultfs.FailAlwaysFrom} {
			for k, fired := 1, true; fired; k++ {
				plan := mode(k, errno)
				plan.Reads = true
				fired = run(plan)
			}
		}
	}
}

func TestProverProbesOnceAndKeepsTheLock(t *testing.T) {
	f := newFixture(t)
	gone, running := f.holders(1, dead)[0], f.holders(1, live)[0]
	v := f.prover(faultfs.Plan{})
	for range 5 {
		f.wantDead(v, gone, true)
		f.wantDead(v, running, false)
		f.wantDead(v, disk.Token{1}, false)
	}
	if f.fs.Count(fsguard.OpOpenDir) != 1 || f.fs.Count(fsguard.OpOpen) != 3 || f.fs.Count(fsguard.OpLock) != 2 {
		t.Errorf("probed more than once:\n%s", f.fs.Trace())
	}
	for _, unlocked := range []bool{false, true} {
		other := f.prover(faultfs.Plan{})
		f.wantDead(other, gone, unlocked)
		other.Close()
		v.Close()
	}
}

func TestProverKeepsFewDescriptors(t *testing.T) {
	f := newFixture(t)
	gone := f.holders(maxProof+20, dead)
	v := f.prover(faultfs.Plan{})
	for _, h := range slices.Concat(gone, gone) {
		f.wantDead(v, h, true)
	}
	if n := len(f.fs.Open()); n != maxProof+2 {
		t.Errorf("%d descriptors, want %d locks and two directories", n, maxProof)
	}
	sweep(v, gone[0], gone[len(gone)-1])
	f.wantFiles(gone[0], gone[len(gone)-1])
}

func TestSweepIsBoundedAndResumes(t *testing.T) {
	for _, c := range []struct{ live, dead, sweeps int }{{0, 3 * maxSweep, 3}, {2 * maxSweep, 5, 3}, {maxSweep - 1, 1, 1}} {
		f := newFixture(t)
		running := f.holders(c.live, live)
		f.holders(c.dead, dead)
		for range c.sweeps {
			sweep(f.prover(faultfs.Plan{}))
			if n := f.fs.Count(fsguard.OpOpen); n > maxSweep {
				t.Errorf("%+v: one sweep probed %d files", c, n)
			}
		}
		f.wantFiles(running...)
	}
}

// An I/O error is returned, proves no death and is not cached. Close errors are
// ignored.
func TestProverFaults(t *testing.T) {
	for _, want := range []bool{live, dead} {
		f := newFixture(t)
		h := f.holders(1, want)[0]
		eachFault(func(plan faultfs.Plan) bool {
			v := f.prover(plan)
			defer v.Close()
			got, err := v.Dead(h)
			fired := f.fs.Fired()
			failed := slices.ContainsFunc(f.fs.Events(), func(e faultfs.Event) bool { return e.Err != nil && e.Op != fsguard.OpClose })
			if failed && (got || !errors.Is(err, plan.Err)) || !failed && (got != want || err != nil) {
				t.Errorf("Dead = %v, %v after\n%s", got, err, f.fs.Trace())
			}
			f.fs.Arm(faultfs.Plan{})
			f.wantDead(v, h, want)
			return fired
		})
	}
}

// A failing sweep keeps live and leased holders. The next one finishes the work.
func TestSweepFaults(t *testing.T) {
	f := newFixture(t)
	leased, running := f.holders(1, dead)[0], f.holders(1, live)[0]
	eachFault(func(plan faultfs.Plan) bool {
		f.holders(1, dead)
		sweep(f.prover(plan), leased)
		fired := f.fs.Fired()
		sweep(f.prover(faultfs.Plan{}), leased)
		f.wantFiles(leased, running)
		return fired
	})
}

func TestCreateNeedsAFreeName(t *testing.T) {
	f := newFixture(t)
	taken := f.holders(1, dead)[0]
	for want, random := range map[error][]byte{fs.ErrExist: taken[:], io.EOF: nil} {
		if h, err := create(f.handles, bytes.NewReader(random)); h != nil || !errors.Is(err, want) {
			t.Errorf("create = %v, %v; want %v", h, err, want)
		}
	}
	f.wantFiles(taken)
}
