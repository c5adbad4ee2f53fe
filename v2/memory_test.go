//go:build unix

package holdfast

import (
	"errors"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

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
			mustDo(t, second(s.EnqueueBatch(ctx, "mail", []queue.Message{small("a"), later})))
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
