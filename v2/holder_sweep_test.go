//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
)

// A missing or irregular holder file proves no death and is not swept.
func TestIrregularHolderFiles(t *testing.T) {
	b := osHolderFixture(t)
	name := func(i byte) disk.Token { return disk.Token{0: i, 15: 1} }
	mustDo(t,
		os.Mkdir(b.at(name(2).String()), 0o700),
		os.Symlink("nowhere", b.at(name(3).String())),
		unix.Mkfifo(b.at(name(4).String()), 0o600),
		os.WriteFile(b.at(name(5).String()), nil, 0o600),
		os.Link(b.at(name(5).String()), b.at(name(6).String())),
		os.Symlink(name(5).String(), b.at(name(7).String())),
		os.WriteFile(b.at("notes"), nil, 0o600),
		os.WriteFile(b.at(strings.ToUpper(name(8).String())), nil, 0o600),
	)
	before := b.files(t)
	p := b.process(t)
	for _, c := range []struct {
		name disk.Token
		what string
	}{
		{disk.Token{}, "nobody"}, {name(1), "missing"}, {name(2), "a directory"}, {name(3), "a dangling link"}, {name(4), "a FIFO"},
		{name(5), "two links"}, {name(6), "the other link"}, {name(7), "a link"},
	} {
		if dead, err := holderDead(p.Store, c.name); dead || err != nil {
			t.Errorf("%s: %v, %v", c.what, dead, err)
		}
	}
	sweepHolders(t, p.Store)
	if after := b.files(t); !slices.Equal(after, before) {
		t.Errorf("a sweep left %q of %q", after, before)
	}

	var report Report
	mustDo(t, verifyHolders(p.session.Handles, &report))
	var got []string
	for _, f := range report.Faults {
		got = append(got, f.File+" "+f.Reason)
	}
	want := []string{disk.HoldersDir + "/" + strings.ToUpper(name(8).String()) + " does not belong to the store"}
	for i := byte(2); i <= 7; i++ {
		want = append(want, fmt.Sprintf("%s/%s is not a plain file with one link", disk.HoldersDir, name(i)))
	}
	want = append(want, disk.HoldersDir+"/notes does not belong to the store")
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("verify says\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	mustDo(t, os.RemoveAll(b.at()), os.Mkdir(b.at(), 0o700))
}

func TestVerifyHolders(t *testing.T) {
	b := simHolderFixture(t)
	dead, p := b.deadHolder(t), b.process(t)
	living := mustHold(t, p.Store)
	w := faultfs.Wrap(p.sim, faultfs.Plan{})
	s := b.handle(t, p, w)
	w.Arm(faultfs.Plan{})
	var report Report
	mustDo(t, verifyHolders(s.session.Handles, &report))
	if len(report.Faults) > 0 || w.Ops() > 0 || w.Count(fsguard.OpLstat) != 2 {
		t.Errorf("%+v after\n%s", report.Faults, w.Trace())
	}
	b.wantFiles(t, dead, living)
}

// A prover checks each holder once, and keeps a dead holder's lock until Close.
func TestProverAsksOnce(t *testing.T) {
	onSimAndOS(t, func(t *testing.T, b holderFixture) {
		gone, living := b.deadHolder(t), b.process(t)
		theirs := mustHold(t, living.Store)
		p, other := b.process(t), b.process(t)
		w := faultfs.Wrap(b.inner(p), faultfs.Plan{})
		s := b.handle(t, p, w)
		holders, err := b.inner(other).OpenRoot(b.at())
		mustDo(t, err)
		defer holders.Close()
		file, err := holders.Open(gone.String())
		mustDo(t, err)
		defer file.Close()
		mustDo(t, proveUnderLock(s, func(v *liveness.Prover) error {
			w.Arm(faultfs.Plan{})
			for range 5 {
				for h, want := range map[disk.Token]bool{gone: true, theirs: false, {1}: false} {
					if dead, err := v.Dead(h); dead != want || err != nil {
						t.Errorf("dead: %v, %v; want %v", dead, err, want)
					}
				}
			}
			if w.Count(fsguard.OpOpenDir) != 1 || w.Count(fsguard.OpOpen) != 3 || w.Count(fsguard.OpLock) != 2 {
				t.Errorf("asked more than once:\n%s", w.Trace())
			}
			if free, err := file.TryLock(fsguard.Shared); free || err != nil {
				t.Errorf("the dead holder's lock was released: %v, %v", free, err)
			}
			open := len(w.Open())
			v.Close()
			v.Close()
			if closed := open - len(w.Open()); closed != 2 {
				t.Errorf("close closed %d, want holders/ and the dead one's file", closed)
			}
			return nil
		}))
		if free, err := file.TryLock(fsguard.Shared); !free || err != nil {
			t.Errorf("the prover has left its lock: %v, %v", free, err)
		}
		living.kill()
	})
}

// A prover keeps at most liveness.MaxProof holder files open.
func TestProverKeepsFewDescriptors(t *testing.T) {
	b := simHolderFixture(t)
	var gone []disk.Token
	for range liveness.MaxProof + 20 {
		gone = append(gone, b.deadHolder(t))
	}
	p := b.process(t)
	mustStatus(t, p.Store)
	idle := p.sim.Open()
	mustDo(t, proveUnderLock(p.Store, func(v *liveness.Prover) error {
		before := p.sim.Open()
		for _, h := range slices.Concat(gone, gone) {
			if dead, err := v.Dead(h); !dead || err != nil {
				t.Fatal(dead, err)
			}
		}
		if more := p.sim.Open() - before; more != liveness.MaxProof+1 {
			t.Errorf("%d descriptors, want one for each of %d locks and one for holders/", more, liveness.MaxProof)
		}
		v.Sweep(func(h disk.Token) bool { return h == gone[0] || h == gone[len(gone)-1] })
		return nil
	}))
	b.wantFiles(t, gone[0], gone[len(gone)-1])
	if now := p.sim.Open(); now != idle {
		t.Errorf("%d descriptors open, were %d", now, idle)
	}
}

// A sweep removes only dead holders without leases.
func TestSweep(t *testing.T) {
	onSimAndOS(t, func(t *testing.T, b holderFixture) {
		named, garbage := b.deadHolder(t), b.deadHolder(t)
		living, p := b.process(t), b.process(t)
		theirs, ours := mustHold(t, living.Store), mustHold(t, p.Store)
		b.wantFiles(t, named, garbage, theirs, ours)
		sweepHolders(t, p.Store, named)
		b.wantFiles(t, named, theirs, ours)
		sweepHolders(t, p.Store, named)
		b.wantFiles(t, named, theirs, ours)
		mustDo(t, proveUnderLock(p.Store, func(v *liveness.Prover) error {
			if dead, err := v.Dead(named); !dead || err != nil {
				t.Errorf("dead: %v, %v", dead, err)
			}
			v.Sweep(func(disk.Token) bool { return true }) // its last lease is still there
			b.wantFiles(t, named, theirs, ours)
			v.Sweep(func(disk.Token) bool { return false })
			return nil
		}))
		b.wantFiles(t, theirs, ours)
		living.kill()
		p.kill()
	})
}

// Each sweep is bounded and continues where the previous one stopped.
func TestSweepIsBounded(t *testing.T) {
	for _, c := range []struct{ living, dead, sweeps int }{
		{0, 3 * liveness.MaxSweep, 3},
		{2 * liveness.MaxSweep, 5, 3},
		{liveness.MaxSweep - 1, 1, 1},
	} {
		t.Run(fmt.Sprintf("%d living, %d dead", c.living, c.dead), func(t *testing.T) {
			b := simHolderFixture(t)
			var living []disk.Token
			for range c.living {
				living = append(living, mustHold(t, b.process(t).Store))
			}
			for range c.dead {
				b.deadHolder(t)
			}
			p := b.process(t)
			w := faultfs.Wrap(p.sim, faultfs.Plan{})
			s := b.handle(t, p, w)
			for range c.sweeps {
				mustDo(t, proveUnderLock(s, func(v *liveness.Prover) error {
					w.Arm(faultfs.Plan{})
					v.Sweep(func(disk.Token) bool { return false })
					if n := w.Count(fsguard.OpOpen); n > liveness.MaxSweep {
						t.Errorf("one sweep asked about %d files", n)
					}
					return nil
				}))
			}
			b.wantFiles(t, living...)
		})
	}
}

func TestSweepIsRemembered(t *testing.T) {
	b := simHolderFixture(t)
	p := b.process(t)
	mustHold(t, p.Store)
	sweepHolders(t, p.Store)
	if p.swept == "" {
		t.Error("the handle does not know that it has swept")
	}
}

// An I/O error is returned and never proves a death. Close errors are ignored.
func TestProverFaults(t *testing.T) {
	onSimAndOS(t, func(t *testing.T, b holderFixture) {
		gone, living := b.deadHolder(t), b.process(t)
		theirs := mustHold(t, living.Store)
		p := b.process(t)
		w := faultfs.Wrap(b.inner(p), faultfs.Plan{})
		s := b.handle(t, p, w)
		for _, h := range []disk.Token{gone, theirs} {
			for _, errno := range holderFaults {
				for _, plan := range []func(int, error) faultfs.Plan{faultfs.FailAt, faultfs.FailAfter, faultfs.FailAlwaysFrom} {
					for k, fired := 1, true; fired; k++ {
						plan := plan(k, errno)
						plan.Reads = true
						what := fmt.Sprintf("%v at %d", errno, k)
						mustDo(t, proveUnderLock(s, func(v *liveness.Prover) error {
							w.Arm(plan)
							dead, err := v.Dead(h)
							fired = w.Fired()
							hit := slices.IndexFunc(w.Events(), func(e faultfs.Event) bool { return e.Err != nil })
							failed := fired && w.Events()[hit].Op != fsguard.OpClose
							w.Arm(faultfs.Plan{})
							if failed && (dead || !errors.Is(err, errno)) || !failed && (dead != (h == gone) || err != nil) {
								t.Errorf("%s: %v, %v", what, dead, err)
							}
							// Errors are not cached.
							if dead, err := v.Dead(h); dead != (h == gone) || err != nil {
								t.Errorf("%s, and then: %v, %v", what, dead, err)
							}
							return nil
						}))
						b.wantFiles(t, gone, theirs)
					}
				}
			}
		}
		if v := w.Violations(); len(v) > 0 && b.disk == nil {
			t.Errorf("%q", v)
		}
		living.kill()
	})
}

// A failing sweep keeps live and leased holders. The next sweep finishes the
// work.
func TestSweepFaults(t *testing.T) {
	onSimAndOS(t, func(t *testing.T, b holderFixture) {
		named, living := b.deadHolder(t), b.process(t)
		theirs := mustHold(t, living.Store)
		p := b.process(t)
		w := faultfs.Wrap(b.inner(p), faultfs.Plan{})
		s := b.handle(t, p, w)
		live := func(h disk.Token) bool { return h == named }
		for _, errno := range holderFaults {
			for _, plan := range []func(int, error) faultfs.Plan{faultfs.FailAt, faultfs.FailAfter, faultfs.FailAlwaysFrom} {
				for k, fired := 1, true; fired; k++ {
					b.deadHolder(t)
					plan := plan(k, errno)
					plan.Reads = true
					mustDo(t, proveUnderLock(s, func(v *liveness.Prover) error {
						w.Arm(plan)
						v.Sweep(live)
						v.Close()
						fired = w.Fired()
						w.Arm(faultfs.Plan{})
						return nil
					}))
					left := b.files(t)
					for _, h := range []disk.Token{named, theirs} {
						if !slices.Contains(left, h.String()) {
							t.Fatalf("%v at %d removed %s", errno, k, h)
						}
					}
					sweepHolders(t, s, named)
					b.wantFiles(t, named, theirs)
				}
			}
		}
		living.kill()
	})
}

// A dead holder's file is the only proof of its death, so it must stay until the
// commit that reaps its leases is durable.
func TestSweepWaitsForTheCommit(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	p := d.Process()
	other, err := Open(t.Context(), crashDir, crashOptions(p))
	mustDo(t, err)
	mustEnqueue(t, other, "mail", small("a"))
	mustClaim(t, other, "mail", queue.ClaimOptions{Lease: queue.NoDeadline})
	p.Kill()
	_ = other.Close()

	w.Arm(faultfs.FailMatching(isStateSync, syscall.EIO, 1))
	if _, err := s.Reap(t.Context(), queue.ReapOptions{}); !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	back, err := s.Reap(t.Context(), queue.ReapOptions{})
	if err != nil || len(back) != 1 || back[0].Cause != queue.ByProof {
		t.Errorf("the next reaping: %+v, %v; want one by proof of death", back, err)
	}
}
