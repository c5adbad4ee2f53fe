//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// garbage is the number of orphans that storetest.WithGarbage leaves on a simulated
// disk.
const garbage = 4

// Collect deletes exactly the unreferenced objects and temporary files.
func TestCollect(t *testing.T) {
	_, s, w := storetest.SimFixture(t, storetest.WithGarbage)
	before := storetest.MustDump(t, s)
	names := storetest.ObjectNames(t, w, simDir)
	storetest.MustBeClean(t, s, garbage, 1)

	want := filestore.CollectReport{
		Done: true, Revision: storetest.Inside(s).Session.Cached.State.Revision, Objects: garbage, Bytes: 3 * int64(len(small("m000").Payload)), Temps: 1, TempBytes: int64(len("half")),
		LiveObjects: int64(len(names)) - garbage, Examined: int64(len(names)) + 1, Total: int64(len(names)) + 1, Holds: 2, Kept: []filestore.CollectKept{},
	}
	got, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
	want.LiveBytes, want.ReserveBytes, want.FreedBytes = got.LiveBytes, 32<<10, want.Bytes+want.TempBytes
	if fmt.Sprint(got) != fmt.Sprint(want) || err != nil {
		t.Errorf("collect: %+v, %v\nwant %+v", got, err, want)
	}
	storetest.MustBeClean(t, s, 0, 0)
	if after := storetest.MustDump(t, s); after != before {
		t.Errorf("found\n%swant\n%s", after, before)
	}
	want.Objects, want.Bytes, want.Temps, want.TempBytes, want.FreedBytes = 0, 0, 0, 0, 0
	want.Examined, want.Total = want.LiveObjects, want.LiveObjects
	got, err = filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
	if fmt.Sprint(got) != fmt.Sprint(want) || err != nil {
		t.Errorf("collect again: %+v, %v\nwant %+v", got, err, want)
	}
}

// A dry run works on a read-only handle and predicts the real report.
func TestCollectDryRun(t *testing.T) {
	d, s, w := storetest.SimFixture(t, storetest.WithGarbage)
	reader, err := holdfast.OpenReadOnly(t.Context(), simDir, storetest.SimOptions(d.Process()))
	mustDo(t, err)
	defer reader.Close()
	before := storetest.ObjectNames(t, w, simDir)
	w.Arm(faultfs.Plan{})
	dry, err := filestore.Of(reader).Collect(t.Context(), filestore.CollectOptions{DryRun: true})
	mustDo(t, err)
	if after := storetest.ObjectNames(t, w, simDir); !slices.Equal(after, before) || w.Count(fsguard.OpRemove, fsguard.OpRemoveDir, fsguard.OpWrite, fsguard.OpSyncDir) > 0 {
		t.Errorf("a dry run left %q of %q\n%s", after, before, w.Trace())
	}
	if _, err := filestore.Of(reader).Collect(t.Context(), filestore.CollectOptions{}); !errors.Is(err, queue.ErrReadOnly) {
		t.Errorf("collect of a store opened read-only: %v", err)
	}
	done, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
	dry.FreedBytes, dry.ReclaimableBytes = dry.ReclaimableBytes, dry.FreedBytes
	if dry.DryRun = false; err != nil || fmt.Sprint(dry) != fmt.Sprint(done) {
		t.Errorf("dry run %+v\nreal run %+v, %v", dry, done, err)
	}
}

func TestCollectRefuses(t *testing.T) {
	_, s, w := storetest.SimFixture(t, storetest.WithGarbage)
	for _, n := range []int{-1, holdfast.MaxStepEntries + 1} {
		if _, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{StepEntries: n}); !errors.Is(err, queue.ErrInvalid) {
			t.Errorf("steps of %d: %v", n, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{}); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	mustDo(t, s.Close())
	if _, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{}); !errors.Is(err, queue.ErrClosed) {
		t.Errorf("closed: %v", err)
	}
	if n := len(storetest.Removals(w)); n > 0 {
		t.Errorf("%d removals", n)
	}
}

// Collect refuses a store that needs recovery, but resolves an uncertain commit
// of its own handle.
func TestCollectRequiresRecovery(t *testing.T) {
	d, s, w := storetest.SimFixture(t, storetest.WithGarbage)
	lock := d.ReadRaw(storetest.InSim(disk.LockFile))
	storetest.SetDeadOwner(d)
	for _, dry := range []bool{false, true} {
		if _, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{DryRun: dry}); !errors.Is(err, holdfast.ErrStaleLock) {
			t.Errorf("under a dead owner's record, dry %v: %v", dry, err)
		}
	}
	d.WriteRaw(storetest.InSim(disk.LockFile), lock)
	other := storetest.OpenSecond(t, d)

	w.Arm(faultfs.FailMatching(storetest.LastSync(), unix.EIO, 1))
	if err := storetest.AckOf(s, "m010"); !errors.Is(err, queue.ErrUncertain) {
		t.Fatalf("the commit: %v", err)
	}
	w.Arm(faultfs.Plan{})
	if _, err := filestore.Of(other).Collect(t.Context(), filestore.CollectOptions{}); !errors.Is(err, holdfast.ErrStaleLock) {
		t.Errorf("with an uncertain commit: %v", err)
	}
	before := storetest.Inside(other).Session.Cached.State.Revision - 1 // other has read the uncertain commit
	r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
	if err != nil || r.Revision <= before+1 || r.Objects != garbage {
		t.Errorf("after an uncertain commit at revision %d: %+v, %v", before+1, r, err)
	}
	storetest.MustBeClean(t, s, 0, 0)
}

// Deleting needs no space, even if nothing can be written at all.
func TestCollectOnAFullDisk(t *testing.T) {
	d, s, w := storetest.SimFixture(t, storetest.WithGarbage)
	storetest.Inside(s).Options.Index.BufferBytes = 100 // make compacting worthwhile
	d.SetFree(0)
	w.Arm(faultfs.FailMatching(func(op fsguard.Op, _ string) bool { return op == fsguard.OpCreate }, unix.ENOSPC, 0))
	r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
	if err != nil || r.Objects != garbage || !r.OutOfSpace {
		t.Errorf("collect: %+v, %v", r, err)
	}
}

// Collect keeps and reports foreign entries, and still deletes the garbage.
func TestCollectKeeps(t *testing.T) {
	tok := disk.Token{7}.String()
	for _, c := range []struct {
		name   string
		create func(d *simfs.Disk, objects string)
		reason string
		entry  string
		fails  error
	}{
		{"name", func(d *simfs.Disk, in string) { d.WriteRaw(in+"/notes.txt", nil) }, filestore.KeptName, "notes.txt", nil},
		{"upper-case name", func(d *simfs.Disk, in string) { d.MkdirAll(in + "/" + strings.ToUpper(tok)) }, filestore.KeptName, strings.ToUpper(tok), nil},
		{"a file", func(d *simfs.Disk, in string) { d.WriteRaw(in+"/"+tok, nil) }, filestore.KeptKind, tok, nil},
		{"a symlink", func(d *simfs.Disk, in string) {
			d.MkdirAll("/data/other")
			d.WriteRaw("/data/other/"+disk.PayloadFile, []byte("precious"))
			d.Symlink("/data/other", in+"/"+tok)
		}, filestore.KeptKind, tok, nil},
		{"a payload that is a symlink", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.Symlink("/data/other", in+"/"+tok+"/"+disk.PayloadFile)
		}, filestore.KeptKind, tok + "/" + disk.PayloadFile, nil},
		{"a payload that is a directory", func(d *simfs.Disk, in string) { d.MkdirAll(in + "/" + tok + "/" + disk.PayloadFile) }, filestore.KeptKind, tok + "/" + disk.PayloadFile, nil},
		{"a payload with a second link", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.WriteRaw(in+"/"+tok+"/"+disk.PayloadFile, []byte("1"))
			d.HardLink(in+"/"+tok+"/"+disk.PayloadFile, "/data/backup")
		}, filestore.KeptKind, tok + "/" + disk.PayloadFile, nil},
		{"an object with an extra file", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.WriteRaw(in+"/"+tok+"/"+disk.PayloadFile, []byte("1"))
			d.WriteRaw(in+"/"+tok+"/payload.json~", []byte("1"))
		}, filestore.KeptKind, tok + "/payload.json~", nil},
		{"unreadable", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.Chmod(in+"/"+tok, 0)
		}, filestore.KeptUnreadable, tok, unix.EACCES},
		{"unremovable", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.WriteRaw(in+"/"+tok+"/"+disk.PayloadFile, []byte("1"))
			d.Chmod(in+"/"+tok, 0o500)
		}, filestore.KeptRefused, tok, unix.EACCES},
		{"a temp that is a symlink", func(d *simfs.Disk, in string) { d.Symlink(in, in+"/../"+disk.StateTemp(disk.Token{5})) }, filestore.KeptTemp, "../" + disk.StateTemp(disk.Token{5}), nil},
		{"a temp that is a directory", func(d *simfs.Disk, in string) { d.MkdirAll(storetest.InSim(disk.StateTemp(disk.Token{5}))) }, filestore.KeptTemp, "../" + disk.StateTemp(disk.Token{5}), nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, s, _ := storetest.SimFixture(t, storetest.WithGarbage)
			c.create(d, storetest.InSim(disk.ObjectsDir))
			r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{StepEntries: 3})
			if !errors.Is(err, c.fails) || !r.Done || r.Objects != garbage || r.Temps != 1 {
				t.Errorf("collect: %+v, %v; want the others gone, and %v", r, err, c.fails)
			}
			if len(r.Kept) != 1 || storetest.KeptFor(r, c.reason) != 1 || !strings.Contains(disk.ObjectsDir+"/"+c.entry+" "+strings.TrimPrefix(c.entry, "../"), r.Kept[0].First) || (r.Kept[0].Error != "") != (c.fails != nil) {
				t.Errorf("kept %+v, want one %q", r.Kept, c.reason)
			}
			d.Chmod(storetest.InSim(disk.ObjectsDir), 0o700)
			if !d.Exists(storetest.InSim(disk.ObjectsDir + "/" + c.entry)) {
				t.Error("the entry was deleted")
			}
			if c.name == "a symlink" && string(d.ReadRaw("/data/other/"+disk.PayloadFile)) != "precious" {
				t.Error("the link's target changed")
			}
		})
	}
}

// Collect stops at an error that would affect every entry.
func TestCollectStopsAtPersistentError(t *testing.T) {
	for _, c := range []struct {
		errno       unix.Errno
		occurrences int
	}{{unix.EROFS, 1}, {unix.EMFILE, 1}, {unix.EIO, garbage}} {
		_, s, w := storetest.SimFixture(t, storetest.WithGarbage)
		w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool { return op == fsguard.OpRemoveDir }, c.errno, 0))
		r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
		if n := storetest.KeptFor(r, filestore.KeptRefused); !errors.Is(err, c.errno) || n != int64(c.occurrences) || r.Done != (c.occurrences > 1) {
			t.Errorf("%v: %+v, %v; want the error %d times", c.errno, r, err, c.occurrences)
		}
		w.Arm(faultfs.Plan{})
		if r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{}); err != nil || r.Objects != garbage {
			t.Errorf("after %v: %+v, %v", c.errno, r, err)
		}
		storetest.MustBeClean(t, s, 0, 0)
	}
}
