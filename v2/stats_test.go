//go:build unix

package holdfast_test

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

func minus(s, before filestore.Stats) filestore.Stats {
	return filestore.Stats{
		Calls: s.Calls - before.Calls, Rounds: s.Rounds - before.Rounds, LargestRound: s.LargestRound,
		Commits: s.Commits - before.Commits, Retries: s.Retries - before.Retries, Uncertain: s.Uncertain - before.Uncertain,
		LockWaits: s.LockWaits - before.LockWaits, Parses: s.Parses - before.Parses, Syncs: s.Syncs - before.Syncs,
		BytesWritten: s.BytesWritten - before.BytesWritten, ObjectsMade: s.ObjectsMade - before.ObjectsMade,
		IndexObjects: s.IndexObjects - before.IndexObjects, IndexReads: s.IndexReads - before.IndexReads, LastRevision: s.LastRevision,
	}
}

// TestStats checks the counters of each call against the recorded operations.
func TestStats(t *testing.T) {
	s, w := storetest.Counted(t)
	ctx := t.Context()
	var d queue.Delivery
	revision := filestore.Of(s).Stats().LastRevision
	for _, step := range []struct {
		name     string
		do       func() error
		commits  uint64
		made     uint64
		payloads uint64 // minimum payload bytes written
	}{
		{"enqueue", func() error { _, err := s.Enqueue(ctx, "mail", small("a")); return err }, 1, 1, 10},
		{"a batch of one object", func() error { _, err := s.EnqueueBatch(ctx, "mail", storetest.Smalls(20)); return err }, 1, 1, 20 * 13},
		{"status", func() error { _, err := s.Status(ctx, queue.StatusOptions{}); return err }, 0, 0, 0},
		{"claim", func() error {
			c, err := s.Claim(ctx, "mail", queue.ClaimOptions{WithoutHolder: true})
			d = c.Deliveries[0]
			return err
		}, 1, 0, 0},
		{"a claim that finds nothing", func() error { _, err := s.Claim(ctx, "empty", queue.ClaimOptions{WithoutHolder: true}); return err }, 0, 0, 0},
		{"ack", func() error { return s.Ack(ctx, d.Receipt) }, 1, 0, 0},
		{"a refused ack", func() error {
			if err := s.Ack(ctx, d.Receipt); err == nil {
				return fmt.Errorf("the second ack succeeded")
			}
			return nil
		}, 0, 0, 0},
	} {
		t.Run(step.name, func(t *testing.T) {
			before := filestore.Of(s).Stats()
			w.Arm(faultfs.Plan{})
			mustDo(t, step.do())
			got := minus(filestore.Of(s).Stats(), before)
			revision += step.commits
			if (got.Syncs > 0) != (step.commits > 0) {
				t.Errorf("%d syncs for %d commits", got.Syncs, step.commits)
			}
			want := filestore.Stats{
				Calls: 1, Rounds: 1, LargestRound: 1, Commits: step.commits, Syncs: uint64(w.Syncs()), ObjectsMade: step.made,
				LastRevision: got.LastRevision, BytesWritten: got.BytesWritten,
			}
			if got != want {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
			if least := step.payloads + 100*step.commits; got.BytesWritten < least || got.BytesWritten > 10*least+8192*step.commits {
				t.Errorf("%d bytes written, want slightly more than %d", got.BytesWritten, least)
			}
			if step.commits == 0 && got.BytesWritten != 0 {
				t.Errorf("%d bytes written by a call that changes nothing", got.BytesWritten)
			}
		})
	}
	st, err := s.Status(ctx, queue.StatusOptions{})
	if err != nil || filestore.Of(s).Stats().LastRevision != st.Revision {
		t.Errorf("last revision %d, the store's is %d, %v", filestore.Of(s).Stats().LastRevision, st.Revision, err)
	}
}

// A failed commit is not counted. An uncertain one adds a recovery commit.
func TestStatsOfFailedCommits(t *testing.T) {
	s, w := storetest.Counted(t)
	mustEnqueue(t, s, "mail", small("a"))
	other, err := holdfast.Open(t.Context(), s.Dir(), nil)
	mustDo(t, err)
	defer other.Close()
	mustEnqueue(t, other, "mail", small("b"))
	for _, c := range []struct {
		name  string
		match func(fsguard.Op, string) bool
		want  filestore.Stats
	}{
		{"before the commit point", storetest.IsCommitPoint, filestore.Stats{Calls: 2, Rounds: 2, Commits: 1, Parses: 1}},
		{"after the commit point", storetest.LastSync(), filestore.Stats{Calls: 2, Rounds: 2, Commits: 2, Uncertain: 1, Parses: 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			before := filestore.Of(s).Stats()
			w.Arm(faultfs.FailMatching(c.match, syscall.EIO, 1))
			if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte("1")}); !errors.Is(err, syscall.EIO) {
				t.Fatalf("got %v, want EIO", err)
			}
			w.Arm(faultfs.Plan{})
			mustEnqueue(t, s, "mail", queue.Message{Payload: []byte("2")})
			got := minus(filestore.Of(s).Stats(), before)
			got = filestore.Stats{Calls: got.Calls, Rounds: got.Rounds, Commits: got.Commits, Uncertain: got.Uncertain, Parses: got.Parses}
			if got != c.want {
				t.Errorf("got  %+v\nwant %+v", got, c.want)
			}
		})
	}
}

// ENOSPC counts as one retry of the batch.
func TestStatsOfRetries(t *testing.T) {
	s, w := storetest.Counted(t)
	mustEnqueue(t, s, "mail", small("a"))
	before := filestore.Of(s).Stats()
	w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool { return op == fsguard.OpMkdir }, syscall.ENOSPC, 1))
	if _, err := s.Enqueue(t.Context(), "mail", small("b")); !errors.Is(err, queue.ErrFull) {
		t.Fatalf("got %v, want ErrFull", err)
	}
	if got := minus(filestore.Of(s).Stats(), before); got.Retries != 1 || got.Commits != 0 {
		t.Errorf("%d retries and %d commits, want 1 and 0", got.Retries, got.Commits)
	}
}
