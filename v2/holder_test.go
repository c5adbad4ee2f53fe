//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// All handles of a process share one holder, which outlives them.
func TestHolderIsPerProcess(t *testing.T) {
	onSimAndOS(t, func(t *testing.T, b holderFixture) {
		one, other := b.process(t), b.process(t)
		b.wantFiles(t)
		second := b.handle(t, one, nil)
		name := mustHold(t, one.Store)
		if got := mustHold(t, second); got != name {
			t.Errorf("the second handle is %s, the first %s", got, name)
		}
		theirs := mustHold(t, other.Store)
		if theirs == name {
			t.Error("two processes share a holder")
		}
		b.wantFiles(t, name, theirs)
		for _, s := range []*holdfast.Store{one.Store, second} {
			wantHolderDead(t, s, name, false)
			mustDo(t, s.Close())
			wantHolderDead(t, other.Store, name, false)
		}
		if got := mustHold(t, b.handle(t, one, nil)); got != name {
			t.Errorf("a later handle is %s, want %s", got, name)
		}
		one.kill()
		wantHolderDead(t, other.Store, name, true)
		wantHolderDead(t, other.Store, theirs, false)
	})
}

// Reusing or checking the process's own holder needs no filesystem operation.
func TestHolderCost(t *testing.T) {
	onSimAndOS(t, func(t *testing.T, b holderFixture) {
		p := b.process(t)
		w := faultfs.Wrap(b.inner(p), faultfs.Plan{})
		s := b.handle(t, p, w)
		count := func(f func(handles *disk.Handles) error) (ops, changes int) {
			mustDo(t, storetest.Inside(s).Write(t.Context(), func(handles *disk.Handles, _ *core.Tx) error {
				w.Arm(faultfs.Plan{})
				err := f(handles)
				ops, changes = w.Count(), w.Ops()
				return err
			}))
			return ops, changes
		}
		var name disk.Token
		holder := func(handles *disk.Handles) (err error) {
			name, err = storetest.Inside(s).Holder(handles)
			return err
		}
		if _, changes := count(holder); changes != 2 || w.Syncs() != 0 {
			t.Errorf("%d changing operations, %d syncs; want the create and the lock", changes, w.Syncs())
		}
		if ops, _ := count(holder); ops != 0 {
			t.Errorf("again: %d operations", ops)
		}
		ops, _ := count(func(handles *disk.Handles) error {
			p := storetest.Inside(s).NewProver(handles)
			defer p.Close()
			for _, h := range []disk.Token{name, {}} {
				if dead, err := p.Dead(h); dead || err != nil {
					t.Errorf("dead: %v, %v", dead, err)
				}
			}
			return nil
		})
		if ops != 0 {
			t.Errorf("checking our own holder and the zero token: %d operations", ops)
		}
		p.kill()
	})
}

// A replaced namespace needs a new holder, because the copied file is unlocked.
// The old directory's inode number must therefore not be reused.
func TestHolderOfARestoredStore(t *testing.T) {
	b := simHolderFixture(t)
	d := b.disk
	p := b.process(t)
	name := mustHold(t, p.Store)
	space, err := p.sim.Stat(b.dir + "/" + disk.NamespaceDir)
	mustDo(t, err, p.Close())

	backup := map[string][]byte{}
	for _, file := range []string{disk.FormatFile, disk.StateFile, disk.LockFile, disk.ReserveFile, disk.HoldersDir + "/" + name.String()} {
		backup[file] = d.ReadRaw(b.dir + "/" + disk.NamespaceDir + "/" + file)
	}
	d.Remove(b.dir + "/" + disk.NamespaceDir)
	for _, dir := range []string{"", disk.ObjectsDir, disk.HoldersDir} {
		d.MkdirAll(b.dir + "/" + disk.NamespaceDir + "/" + dir)
	}
	for file, data := range backup {
		d.WriteRaw(b.dir+"/"+disk.NamespaceDir+"/"+file, data)
	}
	again := b.handle(t, p, nil)
	restored, err := p.sim.Stat(b.dir + "/" + disk.NamespaceDir)
	mustDo(t, err)
	if restored.Identity == space.Identity {
		t.Error("the store directory's inode number was reused")
	}
	if got := mustHold(t, again); got == name {
		t.Error("an unlocked holder file from the backup was reused")
	}
}

// The descriptor from Holder keeps the holder alive until it is closed.
func TestHolderDescriptor(t *testing.T) {
	b := holderFixture{}
	s, dir := storetest.New(t, nil)
	b.dir = dir
	mustDo(t, s.Close())
	one, other := b.process(t), b.process(t)
	before := mustStatus(t, one.Store).Revision
	var dups []*os.File
	for range 2 {
		dup, err := filestore.Of(one).Holder(t.Context())
		mustDo(t, err)
		dups = append(dups, dup)
	}
	name := mustHold(t, one.Store)
	b.wantFiles(t, name)
	flags, err := unix.FcntlInt(dups[0].Fd(), unix.F_GETFD, 0)
	if err != nil || flags&unix.FD_CLOEXEC == 0 {
		t.Errorf("descriptor flags %#x, %v; want close-on-exec", flags, err)
	}
	mustDo(t, dups[0].Close())
	one.kill()
	wantHolderDead(t, other.Store, name, false)
	mustDo(t, dups[1].Close())
	wantHolderDead(t, other.Store, name, true)
	if after := mustStatus(t, other.Store).Revision; after != before {
		t.Errorf("revision %d became %d", before, after)
	}
}

func mustStatus(t testing.TB, s *holdfast.Store) queue.Status {
	t.Helper()
	st, err := s.Status(context.Background(), queue.StatusOptions{})
	mustDo(t, err)
	return st
}

// Concurrent first calls create one holder.
func TestHolderCreatedConcurrently(t *testing.T) {
	b := osHolderFixture(t)
	p := b.process(t)
	second := b.handle(t, p, nil)
	var wg sync.WaitGroup
	for i := range 12 {
		s := []*holdfast.Store{p.Store, second}[i%2]
		wg.Go(func() {
			file, err := filestore.Of(s).Holder(t.Context())
			if err != nil {
				t.Error(err)
				return
			}
			if err := file.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	b.wantFiles(t, mustHold(t, p.Store))
	p.kill()
}

func TestHolderRefusals(t *testing.T) {
	b := simHolderFixture(t)
	d := b.disk
	p := b.process(t)
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	closed := b.process(t).Store
	mustDo(t, closed.Close())
	reader, err := holdfast.OpenReadOnly(t.Context(), b.dir, storetest.SimOptions(d.Process()))
	mustDo(t, err)
	defer reader.Close()
	for _, c := range []struct {
		name string
		ctx  context.Context
		s    *holdfast.Store
		want error
	}{
		{"simulated", t.Context(), p.Store, errors.ErrUnsupported},
		{"cancelled", cancelled, p.Store, context.Canceled},
		{"closed", t.Context(), closed, queue.ErrClosed},
		{"read-only", t.Context(), reader, queue.ErrReadOnly},
	} {
		if f, err := filestore.Of(c.s).Holder(c.ctx); f != nil || !errors.Is(err, c.want) {
			t.Errorf("%s: %v, %v; want %v", c.name, f, err, c.want)
		}
	}
	d.Remove(b.at())
	if f, err := filestore.Of(b.process(t)).Holder(t.Context()); f != nil || !errors.Is(err, holdfast.ErrDirMissing) {
		t.Errorf("without holders/: %v, %v", f, err)
	}
}

func TestHoldersDirectory(t *testing.T) {
	for _, c := range []struct {
		name    string
		corrupt func(d *simfs.Disk, at string)
		want    error
		names   string
		fault   string // expected from Verify
	}{
		{"missing", func(d *simfs.Disk, at string) {}, holdfast.ErrDirMissing, "holders/ is missing", "holders is missing"},
		{"a symlink", func(d *simfs.Disk, at string) { d.Symlink(disk.ObjectsDir, at) }, queue.ErrUnsafe, "holders", ""},
		{"a file", func(d *simfs.Disk, at string) { d.WriteRaw(at, nil) }, queue.ErrUnsafe, "holders", ""},
		{"not readable", func(d *simfs.Disk, at string) { d.MkdirAll(at); d.Chmod(at, 0) }, fs.ErrPermission, "holders", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := simHolderFixture(t)
			d := b.disk
			gone := b.process(t)
			name := mustHold(t, gone.Store)
			gone.kill()
			d.Remove(b.at())
			c.corrupt(d, b.at())
			before := d.Tree()

			p := b.process(t)
			_, err := storetest.HoldNow(p.Store)
			storetest.WantError(t, "hold", err, c.want, c.names)
			if dead, err := holderDead(p.Store, name); dead || (err != nil) != (c.want == fs.ErrPermission) {
				t.Errorf("dead: %v, %v", dead, err)
			}
			sweepHolders(t, p.Store)
			if after := d.Tree(); after != before {
				t.Errorf("changed:\n%s\nwas:\n%s", after, before)
			}
			if c.want == fs.ErrPermission {
				return
			}
			var report filestore.Report
			mustDo(t, verifyHolders(storetest.Inside(p.Store).Session.Handles, &report))
			reasons := ""
			for _, f := range report.Faults {
				reasons += f.File + " " + f.Reason
			}
			if !strings.HasPrefix(reasons, c.fault) || (reasons == "") != (c.fault == "") {
				t.Errorf("Verify reported %q, want %q", reasons, c.fault)
			}
		})
	}
}
