//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// Each step first opens the import, as a resuming process would. Opening an
// existing import makes no commit.

func importStep(f func(ctx context.Context, i *Import) error) crashStep {
	return func(ctx context.Context, s *Store, _ receipts) error {
		i, err := s.OpenImport(ctx, "mail", ImportToken(namedToken("import")))
		if err != nil {
			return err
		}
		return f(ctx, i)
	}
}

// adding returns a step that adds ms and expects n of them to be new.
func adding(n int, ms ...Imported) crashStep {
	return importStep(func(ctx context.Context, i *Import) error {
		got, err := i.Add(ctx, ms...)
		if err == nil && got != n && got != 0 { // 0 if an uncertain attempt did commit
			return fmt.Errorf("added %d, want %d", got, n)
		}
		return err
	})
}

// These messages cover every state, and an ID that is both claimed and pending.
var (
	importFirst  = []Imported{importedMessage("x", ImportedClaimed), importedMessage("y", ImportedClaimed), importedMessage("x", ImportedPending)}
	importSecond = []Imported{importedMessage("f", ImportedFailed), importedMessage("z", ImportedPending)}
)

// withImport extends withClaims with an open import that holds importFirst.
func withImport(t testing.TB, d *simfs.Disk, s *Store) {
	withClaims(t, d, s)
	mustImport(t, s, "mail", namedToken("import"), importFirst...)
}

var importScenarios = []crashScenario{
	{name: "import", setup: withThree, steps: []crashStep{
		importStep(func(context.Context, *Import) error { return nil }),
		adding(3, importFirst...),
	}},
	{name: "import-close", setup: withImport, steps: []crashStep{
		adding(2, append(importFirst[:2:2], importSecond...)...),
		importStep(func(ctx context.Context, i *Import) error { return i.Close(ctx) }),
	}},
	{name: "import-abandon", setup: withImport, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return (&Import{s: s, token: namedToken("import")}).Abandon(ctx)
		},
	}},
}

// importAll runs a whole import. It reports whether that was already closed.
func importAll(ctx context.Context, s *Store) (closed bool, err error) {
	i, err := s.OpenImport(ctx, "mail", ImportToken(namedToken("import")))
	if err != nil || i.Closed() {
		return err == nil, err
	}
	for _, ms := range [][]Imported{importFirst, importSecond[:1]} {
		if _, err := i.Add(ctx, ms...); err != nil {
			return false, err
		}
	}
	return false, i.Close(ctx)
}

// Repeating an interrupted import neither loses nor duplicates messages, and
// does not bring back those that were cleared after it closed.
func TestCrashImportRunAgain(t *testing.T) {
	c := crashScenario{}
	d := simfs.NewDisk()
	c.make(t, d)
	s, err := Open(t.Context(), simDir, crashOptions(d.Process()))
	mustDo(t, err)
	mustDo(t, second(importAll(t.Context(), s)))
	imported := mustDump(t, s)
	gone := func(ctx context.Context, s *Store) error { return second(s.Clear(ctx, "mail", queue.ClearOptions{})) }
	mustDo(t, gone(t.Context(), s))
	cleared := mustDump(t, s)
	mustDo(t, s.Close())
	if imported == cleared {
		t.Fatal("Clear had no visible effect")
	}

	run := func(fs fsguard.FS, j *explore.Journal) {
		ctx := context.Background()
		s, err := Open(ctx, simDir, crashOptions(fs))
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
		s, err := Open(ctx, simDir, crashOptions(fs))
		if err != nil {
			return fmt.Errorf("open: %w", err)
		}
		defer s.Close()
		if _, err := s.Recover(ctx); err != nil {
			return fmt.Errorf("recover: %w", err)
		}
		if report, err := s.Verify(ctx, VerifyOptions{}); err != nil || !report.OK {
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
		got, err := dumpStore(s)
		if err != nil {
			return err
		}
		_, begun := j.Last("clear")
		_, done := j.Last("clear", explore.Acked)
		if !(got == imported && !done || got == cleared && begun) {
			return fmt.Errorf("found\n%sand the clear was begun %v, done %v", got, begun, done)
		}
		return checkWritable(s, j)
	}
	sc := explore.Scenario{Name: "import-again", Setup: c.make, Run: run, Check: check}
	t.Run("crash", func(t *testing.T) {
		t.Parallel()
		explore.Explore(t, sc, sampleImages(explore.Options{MaxImages: 8, AfterCheck: 1}))
	})
	t.Run("faults", func(t *testing.T) {
		t.Parallel()
		if raceDetector() {
			return
		}
		explore.ExploreErrors(t, sc, samplePoints(explore.Options{MaxImages: 1, AfterCheck: -1, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO, syscall.ENOSPC}}))
	})
}
