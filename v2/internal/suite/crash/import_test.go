//go:build unix

package crash

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// importAll runs a whole import. It reports whether that was already closed.
func importAll(ctx context.Context, s *holdfast.Store) (closed bool, err error) {
	i, err := filestore.Of(s).OpenImport(ctx, "mail", filestore.ImportToken(storetest.NamedToken("import")))
	if err != nil || i.Closed() {
		return err == nil, err
	}
	for _, ms := range [][]filestore.Imported{storetest.ImportFirst, storetest.ImportSecond[:1]} {
		if _, err := i.Add(ctx, ms...); err != nil {
			return false, err
		}
	}
	return false, i.Close(ctx)
}

// Repeating an interrupted import neither loses nor duplicates messages, and
// does not bring back those that were cleared after it closed.
func TestCrashImportRunAgain(t *testing.T) {
	testrun.NeedFull(t, "repeats the crashes of an import")
	c := scenario.Scenario{}
	d := simfs.NewDisk()
	c.Create(t, d)
	s, err := holdfast.Open(t.Context(), simDir, storetest.SimOptions(d.Process()))
	mustDo(t, err)
	mustDo(t, second(importAll(t.Context(), s)))
	imported := storetest.MustDump(t, s)
	gone := func(ctx context.Context, s *holdfast.Store) error {
		return second(s.Clear(ctx, "mail", queue.ClearOptions{}))
	}
	mustDo(t, gone(t.Context(), s))
	cleared := storetest.MustDump(t, s)
	mustDo(t, s.Close())
	if imported == cleared {
		t.Fatal("Clear had no visible effect")
	}

	run := func(fs fsguard.FS, j *explore.Journal) {
		ctx := context.Background()
		s, err := holdfast.Open(ctx, simDir, storetest.SimOptions(fs))
		if err != nil {
			return
		}
		defer s.Close()
		for try := 0; ; try++ {
			if _, err = importAll(ctx, s); err == nil {
				break
			}
			if try == 2 {
				return
			}
		}
		j.Ack("imported", nil)
		j.Begin("clear", nil)
		if err := gone(ctx, s); err == nil {
			j.Ack("clear", nil)
		}
	}
	check := func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
		ctx := context.Background()
		s, err := holdfast.Open(ctx, simDir, storetest.SimOptions(fs))
		if err != nil {
			return fmt.Errorf("open: %w", err)
		}
		defer s.Close()
		if _, err := s.Recover(ctx); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
		if report, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{}); err != nil || !report.OK {
			return fmt.Errorf("verify: %+v, %v", report, err)
		}
		_, whole := j.Last("imported", explore.Acked)
		closed, err := importAll(ctx, s)
		if err != nil {
			return fmt.Errorf("the import run again: %w", err)
		}
		if whole && !closed {
			return errors.New("a closed import was not remembered")
		}
		j.Ack("imported", nil)
		got, err := storetest.DumpStore(s)
		if err != nil {
			return err
		}
		_, begun := j.Last("clear")
		_, done := j.Last("clear", explore.Acked)
		if !(got == imported && !done || got == cleared && begun) {
			return fmt.Errorf("found\n%sand the clear was begun %v, done %v", got, begun, done)
		}
		return storetest.CheckWritable(s, j)
	}
	sc := explore.Scenario{Name: "import-again", Setup: c.Create, Run: run, Check: check}
	t.Run("crash", func(t *testing.T) {
		t.Parallel()
		explore.Explore(t, sc, sampleImages(explore.Options{MaxImages: 8, AfterCheck: 1}))
	})
	t.Run("faults", func(t *testing.T) {
		t.Parallel()
		if testrun.RaceDetector() {
			return
		}
		explore.ExploreErrors(t, sc, samplePoints(explore.Options{MaxImages: 1, AfterCheck: -1, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO, syscall.ENOSPC}}))
	})
}
