//go:build unix

package holdfast

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
)

// Sync paths as a Wrapper reports them. Both root directories are ".".
const (
	syncDot    = "."
	syncRoot   = retirementsDir
	syncRecord = retirementsDir + "/a.json"
	syncTemp   = "temp"
)

// The exact syncs of each call. The npm package's counts come from its source;
// on failing an entry it also syncs the failed directory and all its ancestors.
func TestSyncBudget(t *testing.T) {
	retire := []string{syncDot, syncRoot, syncRecord, syncDot, syncRecord, syncRoot}
	claim := map[Route][]string{HardLink: append([]string{syncDot}, retire...), RenameNoReplace: {syncDot}}
	migrate := &LoadOptions{Migrate: func(context.Context, string, []byte) ([]byte, error) { return []byte(genM), nil }}
	for _, route := range bothRoutes {
		s, w := countedStore(t, route)
		ctx := t.Context()
		var c *Claim
		put := func() (err error) { _, err = s.Enqueue(ctx, crashID, []byte(genA)); return err }
		load := func(o *LoadOptions) func() error {
			return func() (err error) {
				c.drop()
				c, err = s.Load(ctx, crashID, o)
				return err
			}
		}
		for _, step := range []struct {
			name string
			do   func() error
			want []string
			npm  int
		}{
			{"enqueue", put, []string{syncTemp, syncDot}, 2},
			{"enqueue over a pending one", put, []string{syncTemp, syncDot}, 2},
			{"load", load(nil), claim[route], 7},
			{"load an existing claim", load(nil), []string{syncDot}, 1},
			{"enqueue beside a claim", put, []string{syncTemp, syncDot}, 2},
			{"ack", func() error { return s.Ack(ctx, c) }, []string{syncDot, syncDot}, 2},
			{"load and migrate", load(migrate), slices.Concat(claim[route], []string{syncTemp, syncDot}), 9},
			{"migrate an existing claim", load(migrate), []string{syncDot, syncTemp, syncDot}, 3},
			{"ack by ID", func() error { return s.AckID(ctx, crashID) }, []string{syncDot, syncDot}, 2},
			{"ack of a missing ID", func() error { return s.AckID(ctx, crashID) }, []string{syncDot}, 1},
			{"enqueue", put, []string{syncTemp, syncDot}, 2},
			{"load", load(nil), claim[route], 7},
			{"fail", func() error { return s.Fail(ctx, c) }, []string{syncDot, syncDot}, 2},
			{"enqueue", put, []string{syncTemp, syncDot}, 2},
			{"fail a pending entry whose failed name is taken", func() error {
				if err := s.FailID(ctx, crashID); err == nil {
					return fmt.Errorf("overwrote another failed entry")
				}
				return nil
			}, []string{syncDot, syncDot}, 2},
			{"load in a batch", func() error {
				b, err := s.LoadPending(ctx, nil)
				for _, c := range b.Claims {
					c.drop()
				}
				return err
			}, claim[route], 7},
			{"status", func() error { _, err := s.Status(ctx); return err }, nil, 0},
		} {
			w.Arm(faultfs.Plan{})
			if err := step.do(); err != nil {
				t.Fatalf("%v: %s: %v", route, step.name, err)
			}
			got := syncsOf(w)
			t.Logf("%-18v %-34s %d syncs, npm %d", route, step.name, len(got), step.npm)
			if !slices.Equal(got, step.want) {
				t.Errorf("%v: %s: synced %q, want %q\n%s", route, step.name, got, step.want, w.Trace())
			}
			if len(got) > step.npm {
				t.Errorf("%v: %s: %d syncs, more than the npm package's %d", route, step.name, len(got), step.npm)
			}
		}
		c.drop()
	}
}

// Failing a pending entry costs a claim plus a move.
func TestSyncBudgetOfFailingAPendingEntry(t *testing.T) {
	for route, want := range map[Route]int{HardLink: 9, RenameNoReplace: 3} {
		s, w := countedStore(t, route)
		mustPut(t, s, genA)
		w.Arm(faultfs.Plan{})
		mustDo(t, s.FailID(t.Context(), crashID))
		if got := w.Syncs(); got != want {
			t.Errorf("%v: %d syncs, want %d:\n%s", route, got, want, w.Trace())
		}
	}
}

// countedStore returns a traced store on the real filesystem.
func countedStore(t *testing.T, route Route) (*Store, *faultfs.Wrapper) {
	t.Helper()
	base := t.TempDir()
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	s, err := OpenOrCreate(filepath.Join(base, "q"), &Options{FailedDir: filepath.Join(base, "f"), ClaimBy: route, fs: w})
	mustDo(t, err)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		for _, v := range w.Violations() {
			t.Error(v)
		}
	})
	return s, w
}

// syncsOf returns the paths synced since the last Arm.
func syncsOf(w *faultfs.Wrapper) (out []string) {
	for _, group := range w.SyncGroups() {
		for _, name := range group {
			if strings.HasSuffix(name, tempSuffix) {
				name = syncTemp
			}
			out = append(out, name)
		}
	}
	return out
}
