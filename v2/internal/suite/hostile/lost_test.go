//go:build unix

package hostile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// TestLostFiles damages each file of a store and checks the effect. Restoring
// the file must restore every message.
func TestLostFiles(t *testing.T) {
	t.Parallel()
	good := newFileTypeStore(t)
	const stops, damages, harmless, stale = "stops", "damages", "harmless", "stale"
	for _, c := range []struct {
		name, path string
		effects    map[string]string
	}{
		{"state", disk.StateFile, map[string]string{"gone": stops, "empty": stops, "half": stops, "zeros": stops}},
		{"format", disk.FormatFile, map[string]string{"gone": stops, "empty": stops, "half": stops, "zeros": stops}},
		// An unreadable owner record counts as a dead owner.
		{"lock", disk.LockFile, map[string]string{"empty": stale, "half": stale, "zeros": stale}},
		{"reserve", disk.ReserveFile, map[string]string{"gone": harmless, "empty": harmless, "half": harmless, "zeros": harmless}},
		{"objects", disk.ObjectsDir, map[string]string{"gone": stops}},
		{"object", disk.ObjectsDir + "/" + good.object, map[string]string{"gone": damages}},
		{"payload", disk.ObjectsDir + "/" + good.object + "/" + disk.PayloadFile, map[string]string{"gone": damages, "empty": damages, "half": damages, "zeros": damages}},
		{"holder", disk.HoldersDir + "/" + good.holder, map[string]string{"gone": harmless, "empty": harmless}},
	} {
		for how, effects := range c.effects {
			t.Run(c.name+"/"+how, func(t *testing.T) {
				dir, at := storetest.CopyOf(t, good.dir)
				was := filepath.Join(filepath.Dir(dir), "was")
				mustDo(t, os.Rename(at(c.path), was))
				if how != "gone" {
					whole := storetest.MustRead(t, was)
					if c.name == "holder" {
						whole = []byte("it holds nothing")
					}
					mustDo(t, os.WriteFile(at(c.path), storetest.FileDamages[how](whole), 0o600))
				}
				s, err := holdfast.Open(t.Context(), dir, nil)
				var claimed queue.Claimed
				if err == nil {
					defer s.Close()
					if effects == stale {
						storetest.WantError(t, "enqueue", second(s.Enqueue(t.Context(), "post", small("x"))), holdfast.ErrStaleLock, "lock")
						mustDo(t, second(s.Recover(t.Context())))
					}
					claimed, err = s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 9})
				}
				switch {
				case effects == stops:
					storetest.WantError(t, "open and claim", err, queue.ErrCorrupt, filepath.Base(c.path))
					mustDo(t, os.RemoveAll(at(c.path)), os.Rename(was, at(c.path)))
					storetest.MustVerify(t, dir)
					return
				case err != nil:
					t.Fatal(err)
				case effects == damages:
					if len(claimed.Damaged) != 1 || claimed.Damaged[0].ID != "a" || len(claimed.Deliveries) != 1 || claimed.Deliveries[0].Receipt.ID != "b" {
						t.Fatalf("claimed %+v, want b, and a damaged", claimed)
					}
					failed, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: "a"})
					if err != nil || !strings.Contains(failed.Error, "damaged") {
						t.Fatalf("failed message: %+v, %v", failed, err)
					}
					mustDo(t, os.RemoveAll(at(c.path)), os.Rename(was, at(c.path)))
					mustDo(t, s.Reprocess(t.Context(), queue.Ref{Queue: "mail", ID: "a"}))
					again := mustClaim(t, s, "mail", queue.ClaimOptions{})
					if len(again) != 1 || !bytes.Equal(again[0].Payload, small("a").Payload) {
						t.Fatalf("restored and reprocessed: %+v", again)
					}
				case len(claimed.Damaged) > 0 || len(claimed.Deliveries) != 2:
					t.Fatalf("claimed %+v, want a and b", claimed)
				}
				mustEnqueue(t, s, "post", small("y"))
				if c.name != "holder" {
					storetest.MustVerify(t, dir)
				}
			})
		}
	}
}

// RecoverDir creates a missing directory unless a record needs its contents.
func TestMissingDirectories(t *testing.T) {
	t.Parallel()
	both := []string{disk.HoldersDir, disk.ObjectsDir}
	paused := func(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
		storetest.Must(t, s.Pause(t.Context(), "post", queue.PauseOptions{}))
	}
	for _, c := range []struct {
		name    string
		setup   func(testing.TB, *simfs.Disk, *holdfast.Store)
		index   index.Config
		removed []string
		want    error
	}{
		{"holders of leases", storetest.WithClaims, index.Config{}, both[:1], holdfast.ErrDirMissing},
		{"unused objects", paused, index.Config{}, both[1:], holdfast.ErrDirMissing},
		{"both", paused, index.Config{}, both, holdfast.ErrDirMissing},
		{"objects with payloads", storetest.WithThree, index.Config{}, both, queue.ErrCorrupt},
		{"objects with segments", paused, storetest.AlwaysFlush, both, queue.ErrCorrupt},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx := t.Context()
			d, s := storetest.SimStore(t, storetest.Options(seam.Options{Index: c.index, Clock: storetest.SimClock}))
			c.setup(t, d, s)
			want := storetest.MustDump(t, s)
			mustDo(t, s.Close())
			for _, name := range c.removed {
				d.Remove(storetest.InSim(name))
			}
			verify := func() error {
				s, err := holdfast.Open(ctx, simDir, storetest.SimOptions(d.Process()))
				if err != nil {
					return err
				}
				defer s.Close()
				if got := storetest.MustDump(t, s); got != want {
					t.Errorf("found\n%swant\n%s", got, want)
				}
				return s.Verify(ctx)
			}
			storetest.WantError(t, "Open and Verify", verify(), c.want, c.removed[len(c.removed)-1])

			before := d.Tree()
			r, err := holdfast.RecoverDir(ctx, simDir, storetest.SimOptions(d.Process()))
			if c.want == queue.ErrCorrupt {
				storetest.WantError(t, "RecoverDir", err, c.want, disk.ObjectsDir)
				if d.Tree() != before {
					t.Error("RecoverDir has changed a corrupt store")
				}
				return
			}
			if err != nil || !slices.Equal(r.Recreated, c.removed) || r.Owner != nil {
				t.Fatalf("RecoverDir: %+v, %v", r, err)
			}
			mustDo(t, verify())
		})
	}
}

// Every scenario works on a filesystem that reports all file sizes as zero.
func TestZeroFileSizes(t *testing.T) {
	t.Parallel()
	for _, c := range scenario.All {
		t.Run(c.Name, func(t *testing.T) {
			dumps := c.Dumps(t)
			d := simfs.NewDisk()
			d.SetZeroSizes(true)
			c.Create(t, d)
			s, err := holdfast.Open(t.Context(), simDir, storetest.SimOptions(d.Process()))
			mustDo(t, err)
			defer s.Close()
			r := scenario.Receipts{}
			r.Load(s)
			for i, step := range c.Steps {
				if got := storetest.MustDump(t, s); got != dumps[i] {
					t.Fatalf("before step %d: found\n%swant\n%s", i, got, dumps[i])
				}
				if err := step(t.Context(), s, r); err != nil {
					t.Fatalf("step %d: %v", i, err)
				}
			}
			if got := storetest.MustDump(t, s); got != dumps[len(c.Steps)] {
				t.Fatalf("found\n%swant\n%s", got, dumps[len(c.Steps)])
			}
			if report, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{}); err != nil || report.OK == c.Damaged {
				t.Errorf("verify: %+v, %v", report, err)
			}
		})
	}
}

// A replaced state or payload is detected even if it reuses the inode number.
func TestReusedInodes(t *testing.T) {
	d, s := storetest.SimStore(t, nil)
	mustEnqueue(t, s, "mail", small("a"), small("b"))
	old := d.ReadRaw(storetest.InSim(disk.StateFile))
	mustEnqueue(t, s, "mail", small("c"))

	number := func(path string) uint64 {
		t.Helper()
		info, err := d.Process().Stat(path)
		mustDo(t, err)
		return info.Identity.Ino
	}
	again := func(path string, data []byte) {
		t.Helper()
		was := number(path)
		for fill := storetest.InSim("..", "..", "fill"); ; { // until no lower number is free
			fill += "-"
			if d.WriteRaw(fill, nil); number(fill) > was {
				break
			}
		}
		d.Remove(path)
		d.WriteRaw(path, data)
		if is := number(path); is != was {
			t.Fatalf("%s was inode %d, is %d: the fixture is ineffective", path, was, is)
		}
	}
	state := d.ReadRaw(storetest.InSim(disk.StateFile))
	again(storetest.InSim(disk.StateFile), old)
	storetest.WantError(t, "status", second(s.Status(t.Context(), queue.StatusOptions{})), queue.ErrReplaced, disk.StateFile)
	again(storetest.InSim(disk.StateFile), state)
	shown, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: "c"})
	mustDo(t, err)
	again(storetest.InSim(disk.ObjectsDir, shown.Location, disk.PayloadFile), bytes.ToUpper(small("c").Payload))
	c, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 9})
	if err != nil || len(c.Deliveries) != 2 || len(c.Damaged) != 1 || c.Damaged[0].ID != "c" {
		t.Errorf("claimed %+v, %v; want a and b, and c damaged", c, err)
	}
}

// Another store replaces the root before each operation of a call. The call must
// commit to the original or fail, and never touch the replacement.
func TestRootSwappedDuringACall(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"enqueue", "claim", "ack"} {
		c, err := scenario.Named(name)
		mustDo(t, err)
		dumps := c.Dumps(t)[:2]
		t.Run(name, func(t *testing.T) {
			refused := 0
			for k := 1; ; k++ {
				d := simfs.NewDisk()
				c.Create(t, d)
				other := simDir + "-other"
				theirs, err := holdfast.Create(t.Context(), other, storetest.SimOptions(d.Process()))
				mustDo(t, err, theirs.Close())
				p, tamperer := d.Process(), d.Process()
				w := faultfs.Wrap(p, faultfs.Plan{})
				s, err := holdfast.Open(t.Context(), simDir, storetest.SimOptions(w))
				mustDo(t, err)
				r := scenario.Receipts{}
				r.Load(s)
				before := treeBelow(d, other)
				at, swapped := 0, false
				w.Arm(storetest.Watch(func(fsguard.Op, string) {
					if at++; at == k {
						swapped = true
						data, err := tamperer.OpenRoot(filepath.Dir(simDir))
						if err == nil {
							err = errors.Join(data.Rename(filepath.Base(simDir), "moved"), data.Rename(filepath.Base(other), filepath.Base(simDir)), data.Close())
						}
						if err != nil {
							t.Error(err)
						}
					}
				}))
				err = c.Steps[0](t.Context(), s, r)
				mustDo(t, s.Close())
				if !swapped {
					mustDo(t, err)
					break
				}
				if after := treeBelow(d, simDir); after != before {
					t.Fatalf("swapped before operation %d, the other store changed:\n%s\nwas\n%s", k, after, before)
				}
				moved, e := holdfast.Open(t.Context(), filepath.Dir(simDir)+"/moved", storetest.SimOptions(d.Process()))
				mustDo(t, e)
				got := storetest.MustDump(t, moved)
				mustDo(t, moved.Close())
				switch {
				case err == nil && got != dumps[1], errors.Is(err, queue.ErrReplaced) && got != dumps[0]:
					t.Fatalf("swapped before operation %d: returned %v, found\n%s", k, err, got)
				case err != nil && !errors.Is(err, queue.ErrReplaced):
					t.Fatalf("swapped before operation %d: %v, want %v", k, err, queue.ErrReplaced)
				case err != nil:
					refused++
				}
			}
			if refused < 5 {
				t.Errorf("refused %d times: too few to be a useful test", refused)
			}
		})
	}
}

// treeBelow lists the files under dir by relative path.
func treeBelow(d *simfs.Disk, dir string) string {
	var b strings.Builder
	for line := range strings.Lines(d.Tree()) {
		if rest, ok := strings.CutPrefix(line, dir+"/"); ok {
			b.WriteString(rest)
		}
	}
	return b.String()
}

// Foreign files in objects/ add no operations to reads or commits.
func TestObjectsFullOfForeignFiles(t *testing.T) {
	t.Parallel()
	count := func(foreign int) (ops []int) {
		o, w := storetest.Watched(t)
		dir := filepath.Join(t.TempDir(), "store")
		set := storetest.OwnHolders(&o)
		defer set.CloseAll()
		s, err := holdfast.Create(t.Context(), dir, o)
		mustDo(t, err)
		defer s.Close()
		for i := range foreign {
			mustDo(t, os.WriteFile(filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, fmt.Sprintf("IMG_%05d.JPG", i)), nil, 0o600))
		}
		mustEnqueue(t, s, "mail", storetest.Smalls(3)...)
		mustClaim(t, s, "mail", queue.ClaimOptions{}) // creates the holder
		for _, do := range []func() error{
			func() error { return second(s.Enqueue(t.Context(), "mail", small("x"))) },
			func() error { return second(s.Claim(t.Context(), "mail", queue.ClaimOptions{})) },
			func() error { return second(s.Status(t.Context(), queue.StatusOptions{})) },
			func() error { return second(s.Peek(t.Context(), "mail", 1)) },
		} {
			w.Arm(faultfs.Plan{})
			mustDo(t, do())
			ops = append(ops, w.Count())
		}
		if w.Count(fsguard.OpReadDir) > 0 {
			t.Error("a read without orphans listed a directory")
		}
		if report, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{}); err != nil || !report.OK {
			t.Errorf("verify with %d foreign files: %+v, %v", foreign, report, err)
		}
		return ops
	}
	thousands := 1
	if testrun.Exhaustive() && !testrun.RaceDetector() {
		thousands = 20
	}
	if few, many := fmt.Sprint(count(0)), fmt.Sprint(count(1000*thousands)); few != many {
		t.Errorf("operations of enqueue, claim, status and peek: %s, with foreign files %s", few, many)
	}
}
