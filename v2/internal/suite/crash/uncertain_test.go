//go:build unix

package crash

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

func init() {
	roles["try"] = tryEnqueue
	roles["die uncertain"] = dieUncertain
}

func isCommit(path string) bool { return filepath.Base(path) == disk.StateFile }

// The last fsync of each commit fails, with the rename durable or not. The
// process then resolves the commit, exits or is killed. Resolve and all later
// processes must agree on the outcome.
func TestUncertain(t *testing.T) {
	for _, ends := range []struct {
		name         string
		leave, quiet bool
	}{{"resolves", false, false}, {"exits", true, false}, {"exits and the next only reads", true, true}} {
		t.Run(ends.name, func(t *testing.T) {
			for _, c := range scenario.All {
				if ends.quiet && !testrun.Exhaustive() || testrun.RaceDetector() && c.Name != "enqueue" && c.Name != "update" {
					continue // left to exhaustive runs
				}
				if !testrun.Exhaustive() && c.Name != "ack" {
					continue
				}
				c.Leave, c.Quiet = ends.leave, ends.quiet
				t.Run(c.Name, func(t *testing.T) {
					t.Parallel()
					o := explore.Options{MaxImages: 16, AfterCheck: 4, Every: 1, Nondeterministic: true, Errnos: []syscall.Errno{syscall.EIO}}
					if c.Flushes() {
						o.Every = 5
					}
					stats := explore.ExploreUncertain(t, c.Exploration(t), sampleImages(o), isCommit)
					if least := 1 + 2*len(c.Steps); stats.Points < least && !replaying() && !testrun.RaceDetector() {
						t.Errorf("%d points in %d steps, want %d at least: a commit was missed", stats.Points, len(c.Steps), least)
					}
				})
			}
		})
	}
}

// A failed fsync before the rename keeps the old state, and a retry succeeds.
func TestSyncErrorBeforeRename(t *testing.T) {
	s, w := storetest.Counted(t)
	for i, match := range []func(op fsguard.Op, path string) bool{
		func(op fsguard.Op, path string) bool {
			return op == fsguard.OpSync && strings.HasSuffix(path, disk.PayloadFile)
		},
		storetest.IsStateSync,
		func(op fsguard.Op, path string) bool {
			return op == fsguard.OpSyncDir && strings.HasSuffix(path, disk.ObjectsDir)
		},
	} {
		w.Arm(faultfs.FailMatching(match, unix.EIO, 1))
		id := fmt.Sprint("m", i)
		if _, err := s.Enqueue(t.Context(), "mail", small(id)); !errors.Is(err, unix.EIO) || errors.Is(err, queue.ErrUncertain) {
			t.Fatalf("%d: %v", i, err)
		}
		if st, err := filestore.Of(s).Inspect(t.Context(), filestore.InspectOptions{Orphans: true}); err != nil || st.Queues["mail"].Pending != uint64(i) || st.Orphans != 0 {
			t.Errorf("%d: %+v %v", i, st, err)
		}
		if _, err := s.Enqueue(t.Context(), "mail", small(id)); err != nil {
			t.Errorf("%d, again: %v", i, err)
		}
	}
}

// EIO after the rename returns an UncertainError with the call's results. Other
// handles stop until this one resolves it by committing a new revision.
func TestSyncErrorAfterRename(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		op   history.Step
		want func(u *queue.UncertainError) bool
	}{
		{history.Step{Op: "enqueue", IDs: []string{"m4"}}, func(u *queue.UncertainError) bool {
			e := u.Result.(queue.Enqueued)
			return e.ID == "m4" && e.Generation != "" && e.Revision == u.Revision
		}},
		{history.Step{Op: "enqueue", IDs: []string{"m4", "m5"}}, func(u *queue.UncertainError) bool {
			es := u.Result.([]queue.Enqueued)
			return len(es) == 2 && es[1].ID == "m5"
		}},
		{history.Step{Op: "claim", N: 2}, func(u *queue.UncertainError) bool {
			ds := u.Result.(queue.Claimed).Deliveries
			return len(ds) == 2 && ds[0].Receipt.ID == "m2" && string(ds[1].Payload) == string(storetest.PayloadOf("m3"))
		}},
		{history.Step{Op: "load", IDs: []string{"m1"}}, func(u *queue.UncertainError) bool {
			return u.Result.(queue.Delivery).Receipt.Attempt == 2
		}},
		{history.Step{Op: "ack"}, func(u *queue.UncertainError) bool {
			return u.Result == nil && u.Refused == nil
		}},
		{history.Step{Op: "fail"}, func(u *queue.UncertainError) bool { return u.Result.(string) != "" }},
		{history.Step{Op: "release"}, func(*queue.UncertainError) bool { return true }},
	} {
		t.Run(tt.op.Op, func(t *testing.T) {
			ctx := t.Context()
			s, w := storetest.Counted(t)
			m := &history.Model{RealClock: true}
			do := func(st history.Step) history.Result {
				st.Queue = "mail"
				a, err := history.Perform(ctx, s, st)
				if want, ok := m.Apply(st, &a); err != nil || !ok {
					t.Fatalf("%+v: %+v %v, want %+v", st, a, err, want)
				}
				return a
			}
			do(history.Step{Op: "enqueue", IDs: []string{"m1", "m2", "m3"}})
			tt.op.Queue, tt.op.Receipt = "mail", do(history.Step{Op: "claim", N: 1}).Receipts()[0]

			w.Arm(faultfs.FailMatching(storetest.LastSync(), unix.EIO, 1))
			_, err := history.Perform(ctx, s, tt.op)
			var u *queue.UncertainError
			if !errors.As(err, &u) || !errors.Is(err, queue.ErrUncertain) || !errors.Is(err, unix.EIO) || !tt.want(u) {
				t.Fatalf("%v: %+v", err, u)
			}
			lock := storetest.OpenLock(t, s.Dir())
			owner, _ := disk.DecodeOwner([]byte(lock.Record(t)))
			if !owner.Uncertain || owner.PID != os.Getpid() {
				t.Errorf("the record left: %+v", owner)
			}
			other, err := holdfast.Open(ctx, s.Dir(), nil)
			mustDo(t, err)
			defer other.Close()
			storetest.MustStop(t, other, lock, owner)
			if lines, err := testrun.StartRole(t, "try", s.Dir()).Rest(); err != nil || len(lines) != 1 || lines[0] != "stale true" {
				t.Errorf("another process: %q %v", lines, err)
			}

			st, err := s.Status(ctx, queue.StatusOptions{})
			if err != nil || !st.Confirmed || st.Revision != u.Revision+1 || lock.Record(t) != disk.BlankRecord {
				t.Fatalf("this process's next call: %+v %v, record %q", st, err, lock.Record(t))
			}
			m, happened := storetest.MatchModel(t, m, s, []string{"mail"}, &tt.op)
			if !happened {
				t.Error("Resolve returned false although the rename succeeded")
			}
			for _, s := range []*holdfast.Store{s, other} {
				if yes, err := s.Resolve(ctx, u); !yes || err != nil {
					t.Errorf("resolve: %t %v", yes, err)
				}
			}
			do(tt.op) // a retry behaves as after a success
			storetest.MatchModel(t, m, other, []string{"mail"}, nil)
		})
	}
}

// tryEnqueue enqueues into store args[0] and prints the result.
func tryEnqueue(args []string) error {
	s, err := holdfast.Open(context.Background(), args[0], nil)
	if err != nil {
		return err
	}
	_, err = s.Enqueue(context.Background(), "other", small("x"))
	var stale *holdfast.StaleLockError
	if errors.As(err, &stale) {
		fmt.Println("stale", stale.Owner.Uncertain)
		return nil
	}
	fmt.Println("enqueued")
	return err
}

// Resolve works after the process with the uncertain commit has died and the
// store has been recovered.
func TestSyncErrorThenKill(t *testing.T) {
	t.Parallel()
	for _, consent := range []holdfast.DeadOwnerPolicy{holdfast.Stop, holdfast.AutoRecover} {
		s, dir := storetest.New(t, &holdfast.Options{OnDeadOwner: consent})
		ctx := t.Context()
		p := testrun.StartRole(t, "die uncertain", dir)
		lines, err := p.Rest()
		u := &queue.UncertainError{}
		if testrun.KilledBy(err) != unix.SIGKILL || len(lines) != 1 || json.Unmarshal([]byte(lines[0]), u) != nil {
			t.Fatalf("%v %q", err, lines)
		}
		if consent == holdfast.Stop {
			lock := storetest.OpenLock(t, dir)
			owner, _ := disk.DecodeOwner([]byte(lock.Record(t)))
			if !owner.Uncertain || owner.PID != p.Cmd.Process.Pid {
				t.Errorf("the record left: %+v", owner)
			}
			storetest.MustStop(t, s, lock, owner)
			if _, err := s.Resolve(ctx, u); !errors.Is(err, holdfast.ErrStaleLock) {
				t.Errorf("resolve before recover: %v", err)
			}
			if r, err := s.Recover(ctx); err != nil || r.Revision != u.Revision+1 {
				t.Fatalf("recover: %+v %v", r, err)
			}
		}
		if yes, err := s.Resolve(ctx, u); !yes || err != nil {
			t.Errorf("%s: resolve: %t %v", consent, yes, err)
		}
		if _, err := s.Show(ctx, queue.Ref{Queue: "mail", ID: "a"}); err != nil {
			t.Errorf("%s: the message is missing: %v", consent, err)
		}
		never := *u
		never.Commit = s.ID() + ":" + storetest.NamedToken("never").String()
		if yes, err := s.Resolve(ctx, &never); yes || err != nil {
			t.Errorf("%s: resolve an unknown commit: %t %v", consent, yes, err)
		}
	}
}

// dieUncertain prints the error of an uncertain commit and kills itself.
func dieUncertain(args []string) error {
	w := faultfs.Wrap(fsguard.OS(), faultfs.FailMatching(storetest.LastSync(), unix.EIO, 1))
	s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{FS: w}))
	if err != nil {
		return err
	}
	_, err = s.Enqueue(context.Background(), "mail", small("a"))
	var u *queue.UncertainError
	if !errors.As(err, &u) {
		return fmt.Errorf("enqueue: %v", err)
	}
	u.Err = nil
	fmt.Println(storetest.JSONOf(u))
	faultfs.KillSelf()
	return nil
}
