//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// manyDamaged returns a store with n damaged messages followed by an intact one.
func manyDamaged(t *testing.T, n int, o *holdfast.Options) *holdfast.Store {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "store")
	set := storetest.OwnHolders(&o)
	s, err := holdfast.Create(t.Context(), dir, o)
	mustDo(t, err)
	t.Cleanup(func() {
		mustDo(t, s.Close())
		set.CloseAll()
	})
	var ms []queue.Message
	for i := range n {
		ms = append(ms, queue.Message{ID: fmt.Sprintf("m%04d", i), Payload: []byte(`1`)})
	}
	mustEnqueue(t, s, "mail", ms...)
	files, err := filepath.Glob(filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, "*", disk.PayloadFile))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	mustDo(t, os.Remove(files[0]))
	mustEnqueue(t, s, "mail", small("whole"))
	return s
}

// Claim fails damaged messages in bounded commits, oldest first, until it
// reaches an intact one.
func TestClaimOverManyDamaged(t *testing.T) {
	t.Parallel()
	const n = 2*core.MaxDamaged + 100
	s := manyDamaged(t, n, nil)
	before := filestore.Of(s).Stats()
	c, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 5})
	mustDo(t, err)
	if len(c.Deliveries) != 1 || c.Deliveries[0].Receipt.ID != "whole" || len(c.Damaged) != n {
		t.Fatalf("%d delivered, %d failed", len(c.Deliveries), len(c.Damaged))
	}
	for i, d := range c.Damaged {
		if want := fmt.Sprintf("m%04d", i); d.ID != want {
			t.Fatalf("failed message %d is %s, want %s", i, d.ID, want)
		}
	}
	if got := filestore.Of(s).Stats().Commits - before.Commits; got != 3 {
		t.Errorf("%d commits, want 3", got)
	}
}

// Once a commit has failed core.MaxDamaged messages, each further claim in it
// examines at most Max messages.
func TestClaimsOverManyDamagedInOneCommit(t *testing.T) {
	t.Parallel()
	s := manyDamaged(t, core.MaxDamaged+50, nil)
	claims := []struct{ max, damaged, whole int }{{20, core.MaxDamaged, 0}, {20, 20, 0}, {1, 1, 0}, {40, 29, 1}}
	var changes []queue.Change
	for _, c := range claims {
		changes = append(changes, queue.ClaimChange{Queue: "mail", Options: queue.ClaimOptions{Max: c.max}})
	}
	out, err := s.Update(t.Context(), changes...)
	mustDo(t, err)
	next := 0
	for i, c := range claims {
		got := out[i].Claimed
		if len(got.Damaged) != c.damaged || len(got.Deliveries) != c.whole {
			t.Fatalf("a claim of %d: %d failed, %d delivered, want %d and %d", c.max, len(got.Damaged), len(got.Deliveries), c.damaged, c.whole)
		}
		for _, d := range got.Damaged {
			if want := fmt.Sprintf("m%04d", next); d.ID != want {
				t.Fatalf("failed %s, want %s", d.ID, want)
			}
			next++
		}
	}
}

func TestClaimReturnsPartialDamageOnError(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		ctx  context.Context
		plan func() faultfs.Plan
		next error
	}{
		{"context cancelled", &endsAfter{t.Context(), 1}, func() faultfs.Plan { return faultfs.Plan{} }, context.Canceled},
		{"disk error", t.Context(), func() faultfs.Plan {
			publications := 0
			return faultfs.FailMatching(func(op fsguard.Op, path string) bool {
				published := op == fsguard.OpRename
				if published {
					publications++
				}
				return published && publications > 1
			}, syscall.EROFS, 1000)
		}, syscall.EROFS},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
			s := manyDamaged(t, core.MaxDamaged+10, storetest.Options(seam.Options{FS: w}))
			w.Arm(c.plan())
			got, err := s.Claim(c.ctx, "mail", queue.ClaimOptions{Max: 5})
			if err != nil || len(got.Damaged) != core.MaxDamaged || len(got.Deliveries) != 0 {
				t.Errorf("%d failed, %d delivered, %v", len(got.Damaged), len(got.Deliveries), err)
			}
			if _, err := s.Claim(c.ctx, "mail", queue.ClaimOptions{}); !errors.Is(err, c.next) {
				t.Errorf("the next claim: %v, want %v", err, c.next)
			}
			w.Arm(faultfs.Plan{})
			if _, err := s.Recover(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// endsAfter is a context that is cancelled after a number of calls to Err.
type endsAfter struct {
	context.Context
	callsLeft int
}

func (c *endsAfter) Err() error {
	if c.callsLeft--; c.callsLeft < 0 {
		return context.Canceled
	}
	return nil
}

func TestClaimNamesUnreadablePayload(t *testing.T) {
	clock, jump := jumpingClock()
	s, w := storetest.CountedWithClock(t, clock)
	ctx := t.Context()
	mustEnqueue(t, s, "mail", small("a"))
	mustEnqueue(t, s, "mail", small("b"))
	isPayload := func(_ fsguard.Op, path string) bool { return filepath.Base(path) == disk.PayloadFile }
	w.Arm(faultfs.FailMatching(isPayload, syscall.EIO, 1000))
	storetest.WantError(t, "claim", second(s.Claim(ctx, "mail", queue.ClaimOptions{})), syscall.EIO, "mail/a")
	jump(time.Minute, time.Minute)
	h, err := s.Health(ctx, queue.HealthOptions{MaxWait: time.Minute})
	if err != nil || h.Severity() != queue.Problem || h.Findings[0].Code != queue.FindingUnreadable || !strings.Contains(h.Findings[0].Detail, "mail/a") {
		t.Errorf("health: %+v, %v; want it to name mail/a", h, err)
	}
	mustDo(t, second(s.Cancel(ctx, queue.Ref{Queue: "mail", ID: "a"})))
	storetest.WantError(t, "next claim", second(s.Claim(ctx, "mail", queue.ClaimOptions{})), syscall.EIO, "mail/b")
	w.Arm(faultfs.Plan{})
	if got := mustClaim(t, s, "mail", queue.ClaimOptions{}); len(got) != 1 {
		t.Errorf("got %d deliveries, want b", len(got))
	}
}
