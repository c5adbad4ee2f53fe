//go:build unix

package golden

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// keepWorking runs what the fixture of the release in dir has left unfinished.
func keepWorking(t *testing.T, dir string, s queue.Store, c *testClock) {
	ctx := t.Context()
	for name, key := range map[string]string{"mail": "live", "kept": "done"} {
		if _, err := s.Enqueue(ctx, name, queue.Message{Unique: key, Payload: one}); !errors.Is(err, queue.ErrDuplicate) {
			t.Errorf("unique key %s: got %v", key, err)
		}
	}
	if _, err := s.Update(ctx, queue.ReprocessChange{Ref: queue.Ref{Queue: "rare", ID: "doubtful"}}); !errors.Is(err, queue.ErrDoubtful) {
		t.Errorf("reprocessing a doubtful message: got %v", err)
	}
	wantWork(t, s, "paused")
	wantWork(t, s, "resting")
	wantWork(t, s, "sleeps")

	c.advance(5 * time.Hour)
	c.BootID = "7a2d3b45-1e2f-4d66-8b88-3e2c9f1fad22" // a reboot
	must(s.Reap(ctx, queue.ReapOptions{}))
	must(s.FirePeriodic(ctx))
	check(s.Resume(ctx, "paused", queue.ResumeOptions{}))
	check(s.Reprocess(ctx, queue.Ref{Queue: "bounces", ID: "bounced"}))
	check(s.Reprocess(ctx, queue.Ref{Queue: "children", ID: "broken"}))

	wantWork(t, s, "paused", "a")
	wantWork(t, s, "resting", "a")
	wantWork(t, s, "clearing")
	wantWork(t, s, "rare", "awaited")
	wantWork(t, s, "mail", "urgent", "running", "running", "behind", "head", "later")
	wantWork(t, s, "bounces", `bounced"half"`)
	wantWork(t, s, "parents")
	wantWork(t, s, "children", "optional", "broken")
	wantWork(t, s, "parents", `half"early""done"`, `failed"done"`)
	if got := work(t, s, "attempts"); !slices.Contains(got, `resumes{"page":2}`) || slices.Contains(got, "cancelling") {
		t.Errorf("attempts delivered %q", got)
	}
	if got := work(t, s, "limited"); !slices.Contains(got, "resting") || slices.Contains(got, "paused") {
		t.Errorf("limited delivered %q", got)
	}
	if got := work(t, s, "hourly"); len(got) == 0 {
		t.Error("the schedule did not tick")
	}
	if filepath.Base(dir) != "0.1.0" {
		wantWork(t, s, "sleeps", "asleep")
		if _, err := s.Enqueue(ctx, "forever", queue.Message{Unique: "file", Payload: one}); !errors.Is(err, queue.ErrDuplicate) {
			t.Errorf("the unique key of a failed message: got %v", err)
		}
		check(s.Reprocess(ctx, queue.Ref{Queue: "forever", ID: "holder"}))
		wantWork(t, s, "forever", "holder")
	}
	c.set(must(s.ListPeriodic(ctx, "nightly"))[0].Next)
	must(s.FirePeriodic(ctx))
	wantWork(t, s, "nightly", "report")
	must(s.Enqueue(ctx, "new", queue.Message{ID: "a", Payload: one}))
	wantWork(t, s, "new", "a")
	verify(t, s)
}

// work acks all that a queue delivers. It returns each ID, followed by the
// checkpoint and the results of the children.
func work(t *testing.T, s queue.Store, name string) (delivered []string) {
	ctx := t.Context()
	for {
		claimed := must(s.Claim(ctx, name, queue.ClaimOptions{}))
		if len(claimed.Deliveries) == 0 {
			return delivered
		}
		d := claimed.Deliveries[0]
		text := d.Receipt.ID + string(d.Checkpoint)
		for _, child := range must(s.Children(ctx, d.Receipt.Ref())) {
			text += string(child.Result)
		}
		delivered = append(delivered, text)
		must(s.Update(ctx, queue.AckChange{Receipt: d.Receipt, Result: []byte(`"done"`)}))
	}
}

func wantWork(t *testing.T, s queue.Store, name string, want ...string) {
	t.Helper()
	if got := work(t, s, name); !slices.Equal(got, want) {
		t.Errorf("%s delivered %q, want %q", name, got, want)
	}
}
