//go:build unix

package holdfast_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// An update that writes no payload works on a full disk.
func TestUpdateSettlesOnAFullDisk(t *testing.T) {
	f := storetest.NewFullStore(t, holdfast.Options{MinFreeBytes: -1})
	f.Disk.SetFree(0)
	out, err := f.Update(t.Context(),
		queue.ExtendChange{Receipt: f.Held[0], Lease: time.Hour},
		queue.AckChange{Receipt: f.Held[1]},
		queue.ReleaseChange{Receipt: f.Held[2]},
		queue.RetryChange{Receipt: f.Held[3], Options: queue.RetryOptions{Error: "no"}},
		queue.FailChange{Receipt: f.Held[4], Options: queue.FailOptions{Error: "no"}},
		queue.ReapChange{Receipt: f.Held[5], MaxExpiries: 1},
		queue.PurgeChange{Ref: queue.Ref{Queue: "mail", ID: "bad"}},
		queue.ClaimChange{Queue: "mail"},
		queue.CursorChange{Queue: "mail", Cursor: "1"},
	)
	mustDo(t, err)
	if out[4].Failed != f.Held[4].ID || out[5].Returned.FailedName != f.Held[5].ID {
		t.Errorf("outcomes %+v", out)
	}
	st, err := f.Status(t.Context(), queue.StatusOptions{})
	mustDo(t, err)
	if q := st.Queues["mail"]; q.Processing != 2 || q.Pending != 5 || q.Failed != 2 || q.Counters.Completed != 1 || q.Counters.Purged != 1 {
		t.Errorf("status %+v", q)
	}
}

// fullChanges lists the changes that write payloads.
var fullChanges = map[string]func(a queue.Receipt) queue.Change{
	"enqueue": func(queue.Receipt) queue.Change { return queue.EnqueueChange{Queue: "mail", Message: small("more")} },
	"checkpoint": func(a queue.Receipt) queue.Change {
		return queue.CheckpointChange{Receipt: a, Checkpoint: []byte("2")}
	},
}

// One change that needs space fails the whole update.
func TestUpdateWithPayloadOnAFullDisk(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(fullChanges)) {
		t.Run(name, func(t *testing.T) {
			f := storetest.NewFullStore(t, holdfast.Options{MinFreeBytes: -1})
			f.Disk.SetFree(0)
			before := f.Disk.ReadRaw(storetest.InSim(disk.StateFile))
			ack, other := queue.AckChange{Receipt: f.Held[0]}, fullChanges[name](f.Held[1])
			for _, changes := range [][]queue.Change{{other}, {ack, other}, {other, ack}} {
				_, err := f.Update(t.Context(), changes...)
				if !errors.Is(err, queue.ErrFull) || !errors.Is(err, syscall.ENOSPC) {
					t.Errorf("%d changes: %v, want ErrFull", len(changes), err)
				}
			}
			if after := f.Disk.ReadRaw(storetest.InSim(disk.StateFile)); string(after) != string(before) || !f.HasReserve() {
				t.Errorf("a refused update left a trace; reserve %v", f.HasReserve())
			}
			mustDo(t, second(f.Update(t.Context(), ack)))
			f.Disk.SetFree(1 << 20)
			mustEnqueue(t, f.Store, "mail", small("again"))
			mustDo(t, second(f.Update(t.Context(), other)))
		})
	}
}

// An UncertainError from Update carries the outcome of every change.
func TestUpdateUncertain(t *testing.T) {
	_, s, w := wrappedSimStore(t)
	mustEnqueue(t, s, "mail", storetest.Smalls(6)...)
	d := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 5})
	for i, id := range []string{"p", "q"} {
		mustDo(t, second(s.Fail(t.Context(), d[i].Receipt, queue.FailOptions{As: id})))
	}
	w.Arm(faultfs.FailMatching(storetest.LastSync(), syscall.EIO, 1))
	_, err := s.Update(t.Context(),
		queue.LoadChange{Queue: "mail", ID: "m005"},
		queue.CheckpointChange{Receipt: d[2].Receipt, Checkpoint: []byte("2")},
		queue.ReapChange{Receipt: d[3].Receipt},
		queue.ReprocessChange{Ref: d[0].Receipt.Ref()},
		queue.PurgeChange{Ref: d[1].Receipt.Ref()},
		queue.RetryChange{Receipt: d[4].Receipt, Options: queue.RetryOptions{MaxFailures: 1}},
	)
	w.Arm(faultfs.Plan{})
	var u *queue.UncertainError
	if !errors.As(err, &u) || len(u.Result.([]queue.Applied)) != 6 {
		t.Fatalf("got %v with %+v, want an uncertain commit", err, u)
	}
	if yes, err := s.Resolve(t.Context(), u); !yes || err != nil {
		t.Fatalf("resolve: %v, %v", yes, err)
	}
	applied := u.Result.([]queue.Applied)
	loaded := applied[0].Claimed.Deliveries
	if len(loaded) != 1 || loaded[0].Receipt.ID != "m005" || applied[2].Returned.Cause != queue.ReapedByOperator || applied[5].Returned.FailedName != "m004" {
		t.Errorf("outcomes %+v", applied)
	}
	mustDo(t, s.Ack(t.Context(), loaded[0].Receipt), s.Release(t.Context(), d[2].Receipt, queue.ReleaseOptions{}))
	got := ""
	for _, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: 9}) {
		got += fmt.Sprintf("%s=%s%s ", d.Receipt.ID, d.Payload, d.Checkpoint)
	}
	if want := `m000={"id":"m000"} m002={"id":"m002"}2 m003={"id":"m003"} `; got != want {
		t.Errorf("remaining messages: %s, want %s", got, want)
	}
}

// A damaged payload is an outcome of an update. A read error refuses the update.
func TestUpdateLoadsBadPayload(t *testing.T) {
	s, w := storetest.Counted(t)
	ctx := t.Context()
	mustEnqueue(t, s, "mail", small("a"), small("b"))
	ack := queue.AckChange{Receipt: mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt}
	load := queue.LoadChange{Queue: "mail", ID: "b"}
	failPayload := func(errno syscall.Errno) {
		w.Arm(faultfs.FailMatching(func(_ fsguard.Op, path string) bool { return strings.HasSuffix(path, disk.PayloadFile) }, errno, 1))
	}
	failPayload(syscall.EIO)
	storetest.WantError(t, "unreadable", second(s.Update(ctx, ack, load)), syscall.EIO, disk.PayloadFile)
	failPayload(syscall.ENOENT)
	storetest.WantError(t, "second ack", second(s.Update(ctx, load, ack, ack)), queue.ErrGone, "mail")
	failPayload(syscall.ENOENT)
	out, err := s.Update(ctx, load, ack) // neither refused update changed anything
	if err != nil || len(out[0].Claimed.Damaged) != 1 {
		t.Fatalf("got %+v, %v; want one damaged message", out, err)
	}
	mustDo(t, second(s.Show(ctx, queue.Ref{Queue: "mail", ID: "b"})))
}
