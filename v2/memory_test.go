//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// T01: the same bytes at every stage.
func TestTrial01PayloadBytes(t *testing.T) {
	s, dir := newTestStore(t, nil)
	ctx := t.Context()
	payload := `{ "b":9007199254740993, "a":1.0, "z":-0, "e":1e400, "s":"<a&b>` + "\u2028" + `" }`
	same := func(stage string, got []byte) {
		t.Helper()
		if string(got) != payload {
			t.Errorf("%s: %q, want %q", stage, got, payload)
		}
	}
	for _, beside := range []int{0, 2} { // alone in its object, and in an array with others
		ms := append(smalls(beside), queue.Message{ID: "x", Payload: []byte(payload)})
		if _, err := s.EnqueueBatch(ctx, "mail", ms); err != nil {
			t.Fatal(err)
		}
		peeked, err := s.Peek(ctx, "mail", 3)
		if err != nil {
			t.Fatal(err)
		}
		same("peek", peeked[beside].Payload)
		shown, err := s.Show(ctx, "mail", "x")
		if err != nil {
			t.Fatal(err)
		}
		same("show", shown[0].Payload)
		c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: 3})
		if err != nil {
			t.Fatal(err)
		}
		d := c.Deliveries[beside]
		same("claim", d.Payload)
		if err := s.Release(ctx, d.Receipt, queue.ReleaseOptions{}); err != nil {
			t.Fatal(err)
		}
		other, err := Open(ctx, dir, nil)
		if err != nil {
			t.Fatal(err)
		}
		if d, err = other.Load(ctx, "mail", "x", queue.LoadOptions{}); err != nil {
			t.Fatal(err)
		}
		same("load, from another handle", d.Payload)
		as := fmt.Sprint("x", beside)
		if _, err := other.Fail(ctx, d.Receipt, queue.FailOptions{As: as}); err != nil {
			t.Fatal(err)
		}
		failed, err := other.ShowFailed(ctx, as, queue.FailedFilter{})
		if err != nil {
			t.Fatal(err)
		}
		same("show failed", failed.Payload)
		if err := other.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// Leases use the boot clock if possible, and otherwise the wall clock. They
// expire exactly at the deadline.
func TestTrial30Clocks(t *testing.T) {
	const lease = 10 * time.Minute
	wall := time.UnixMilli(1_700_000_000_000)
	for _, tt := range []struct {
		name        string
		boot, later string // boot IDs at the claim and at the read
		wall, since time.Duration
		over        bool
	}{
		{"nothing moved", "b", "b", 0, 0, false},
		{"wall back one hour, boot before the deadline", "b", "b", -time.Hour, lease - time.Millisecond, false},
		{"wall back one hour, boot at the deadline", "b", "b", -time.Hour, lease, true},
		{"wall forward one hour, boot before the deadline", "b", "b", time.Hour, lease - time.Millisecond, false},
		{"wall forward one hour, boot at the deadline", "b", "b", time.Hour, lease, true},
		{"rebooted, wall back", "b", "c", -time.Hour, 0, true},
		{"no boot clock, before", "", "", lease - time.Millisecond, 0, false},
		{"no boot clock, at the deadline", "", "", lease, 0, true},
		{"no boot clock, wall back one hour", "", "", -time.Hour, lease, false},
		{"boot clock lost, before", "b", "", lease - time.Millisecond, 0, false},
		{"boot clock lost, at the deadline", "b", "", lease, 0, true},
		{"boot clock found, before", "", "b", lease - time.Millisecond, lease, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			clock := &setClock{}
			clock.set(wall, tt.boot, time.Hour)
			s, _ := newTestStore(t, &Options{clock: clock})
			ctx := t.Context()
			later := small("later")
			later.NotBefore = wall.Add(time.Minute)
			if _, err := s.EnqueueBatch(ctx, "mail", []queue.Message{small("a"), later}); err != nil {
				t.Fatal(err)
			}
			c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: 2, Lease: lease})
			if err != nil || len(c.Deliveries) != 1 || !c.Deliveries[0].Deadline.Equal(wall.Add(lease)) {
				t.Fatalf("claim: %+v %v", c, err)
			}
			clock.set(wall.Add(tt.wall), tt.later, time.Hour+tt.since)
			st, err := s.Status(ctx, queue.StatusOptions{})
			q := st.Queues["mail"]
			if err != nil || q.Processing != 1 || (q.Overdue == 1) != tt.over {
				t.Errorf("status: %+v %v", q, err)
			}
			// Schedules always use the wall clock.
			if due := tt.wall >= time.Minute; (q.Ready == 1) != due || (q.Scheduled == 1) == due {
				t.Errorf("scheduled: %+v", q)
			}
			d, err := s.Load(ctx, "mail", "a", queue.LoadOptions{})
			old := s.Release(ctx, c.Deliveries[0].Receipt, queue.ReleaseOptions{})
			if !tt.over {
				if !errors.Is(err, queue.ErrLeased) || old != nil {
					t.Errorf("not over: load %v, the receipt %v", err, old)
				}
				return
			}
			if err != nil || d.Receipt.Attempt != 2 || !errors.Is(old, queue.ErrStale) {
				t.Errorf("over: load %+v %v, the old receipt %v", d.Receipt, err, old)
			}
		})
	}
}
