//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
)

// withGarbage leaves messages in every state, one per object, and some orphans.
func withGarbage(t testing.TB, d *simfs.Disk, s *Store) {
	ctx := t.Context()
	for _, m := range smalls(12) {
		_, err := s.Enqueue(ctx, "mail", m)
		mustDo(t, err)
	}
	do := func(id string, then func(r queue.Receipt) error) {
		d, err := s.Load(ctx, "mail", id, queue.LoadOptions{Lease: queue.NoDeadline})
		mustDo(t, err)
		mustDo(t, then(d.Receipt))
	}
	keep := func(queue.Receipt) error { return nil }
	fail := func(r queue.Receipt) error { _, err := s.Fail(ctx, r, queue.FailOptions{}); return err }
	do("m000", func(r queue.Receipt) error { return s.Ack(ctx, r) }) // an orphan
	do("m002", func(r queue.Receipt) error { return s.Ack(ctx, r) })
	do("m003", keep)
	do("m005", func(r queue.Receipt) error { return s.Release(ctx, r, queue.ReleaseOptions{}) })
	do("m008", fail)
	_, err := s.Enqueue(ctx, "mail", queue.Message{ID: "m009", Payload: []byte(`"newer"`), IfExists: queue.Replace})
	mustDo(t, err)
	withLeftovers(d)
}

// withLittleGarbage is a smaller withGarbage for crash explorations.
func withLittleGarbage(t testing.TB, d *simfs.Disk, s *Store) {
	for _, m := range smalls(7) {
		_, err := s.Enqueue(t.Context(), "mail", m)
		mustDo(t, err)
	}
	mustDo(t, ackOf(s, "m000"), ackOf(s, "m003"))
	withLeftovers(d)
}

// withLeftovers adds the files of a killed writer, unless d is nil.
func withLeftovers(d *simfs.Disk) {
	if d != nil {
		space := simDir + "/" + disk.NamespaceDir + "/"
		d.WriteRaw(space+disk.StateTemp(disk.Token{9}), []byte("half"))
		d.MkdirAll(space + disk.ObjectsDir + "/" + disk.Token{0, 0, 8}.String()) // an unfinished object that sorts first
	}
}

// garbage is the number of orphans that withGarbage leaves on a simulated disk.
const garbage = 4

// objectNames lists objects/.
func objectNames(t testing.TB, fs fsguard.FS, dir string) []string {
	t.Helper()
	d, err := fs.OpenRoot(dir + "/" + disk.NamespaceDir + "/" + disk.ObjectsDir)
	mustDo(t, err)
	defer d.Close()
	names, err := d.ReadDir()
	mustDo(t, err)
	return names
}

// simFixture returns a store on a simulated disk, and a record of its
// operations.
func simFixture(t testing.TB, setup func(testing.TB, *simfs.Disk, *Store), cfg ...index.Config) (*simfs.Disk, *Store, *faultfs.Wrapper) {
	t.Helper()
	d := newDisk()
	w := faultfs.Wrap(d.Process(), faultfs.Plan{})
	o := crashOptions(w)
	o.index = cmp.Or(cfg...)
	s, err := Create(context.Background(), simDir, o)
	mustDo(t, err)
	t.Cleanup(func() { mustDo(t, s.Close()) })
	setup(t, d, s)
	w.Arm(faultfs.Plan{})
	return d, s, w
}

// openSecond opens the store in a new simulated process.
func openSecond(t testing.TB, d *simfs.Disk) *Store {
	t.Helper()
	s, err := Open(context.Background(), simDir, crashOptions(d.Process()))
	mustDo(t, err)
	t.Cleanup(func() { mustDo(t, s.Close()) })
	return s
}

// mustBeClean verifies the store and checks the amount of garbage.
func mustBeClean(t testing.TB, s *Store, orphans, temps int64) {
	t.Helper()
	r, err := s.Verify(t.Context(), VerifyOptions{})
	if err != nil || !r.OK || r.Orphans != orphans || r.Temps != temps {
		t.Errorf("verify: %+v, %v; want a consistent store with %d orphans and %d temps", r, err, orphans, temps)
	}
}

func (r CollectReport) kept(reason string) int64 {
	for _, k := range r.Kept {
		if k.Reason == reason {
			return k.Count
		}
	}
	return 0
}

// removals returns the deletions of w, grouped by hold of the lock.
func removals(w *faultfs.Wrapper) (holds [][]faultfs.Event) {
	for _, e := range w.Events() {
		switch e.Op {
		case fsguard.OpLock:
			if strings.HasSuffix(e.Path, disk.LockFile) && e.Err == nil {
				holds = append(holds, nil)
			}
		case fsguard.OpRemove, fsguard.OpRemoveDir:
			holds[len(holds)-1] = append(holds[len(holds)-1], e)
		}
	}
	return slices.DeleteFunc(holds, func(h []faultfs.Event) bool { return h == nil })
}

// collects runs Collect to completion, one entry per step.
func collects(c *interClient) {
	for {
		c.step("collect")
		r, err := c.store.Collect(context.Background(), CollectOptions{StepEntries: 1})
		switch {
		case c.Dead():
			return
		case err == nil && r.Done && len(r.Kept) == 0:
			return
		case err == nil:
			c.fail(fmt.Errorf("collect: %+v", r))
			return
		case errors.Is(err, ErrStaleLock) && !c.play.scenario.consent:
			c.recover()
		default:
			c.fail(fmt.Errorf("collect: %w", err))
			return
		}
	}
}
