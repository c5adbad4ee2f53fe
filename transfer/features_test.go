//go:build unix

package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

var one = []byte("1")

func claimID(s store, name, id string) queue.Receipt {
	return must(s.Load(ctx, name, id, queue.LoadOptions{})).Receipt
}

// fillFeatures leaves every feature in mid-use. It returns the earlier of two
// completed generations of an ID.
func fillFeatures(s store) (past queue.Ref) {
	add := func(name string, m queue.Message) queue.Ref {
		m.Payload = one
		return must(s.Enqueue(ctx, name, m)).Ref()
	}
	flow := func(parent string, children ...string) {
		f := queue.Flow{Queue: "parents", Message: queue.Message{ID: parent, Key: "k", Payload: one}}
		for _, id := range children {
			f.Children = append(f.Children, queue.Flow{Queue: "jobs", Message: queue.Message{ID: id, Payload: one}})
		}
		must(s.Update(ctx, f))
	}
	check(s.Configure(ctx, "jobs", queue.ConfigureOptions{Retention: new(time.Hour)}))
	past = add("jobs", queue.Message{ID: "twice", Unique: "https://done"})
	must(s.Update(ctx, queue.AckChange{Receipt: claimID(s, "jobs", "twice"), Result: []byte(`[ 9007199254740993,"<é>" ]`)}))
	add("jobs", queue.Message{ID: "twice"})
	must(s.Update(ctx, queue.AckChange{Receipt: claimID(s, "jobs", "twice"), Result: []byte("2")}))

	flow("half", "finished", "running")
	must(s.Update(ctx, queue.AckChange{Receipt: claimID(s, "jobs", "finished"), Result: []byte("3")}))
	must(s.Update(ctx, queue.ExtendChange{Receipt: claimID(s, "jobs", "running"), Progress: one}))
	flow("failed", "broken")
	must(s.Fail(ctx, claimID(s, "jobs", "broken"), queue.FailOptions{Error: "bounced"}))
	flow("doomed", "stopped")
	must(s.Cancel(ctx, claimID(s, "jobs", "stopped").Ref()))
	add("other", queue.Message{ID: "stopped"})
	must(s.Cancel(ctx, claimID(s, "other", "stopped").Ref()))

	check(s.Configure(ctx, "limited", queue.ConfigureOptions{Rate: &queue.Rate{Count: 2, Per: time.Hour}, Concurrency: new(5)}))
	add("limited", queue.Message{})
	check(s.Ack(ctx, must(s.Claim(ctx, "limited", queue.ClaimOptions{})).Deliveries[0].Receipt))
	add("limited", queue.Message{ID: "low", Priority: 1, Unique: "live"})
	high := queue.Message{ID: "high", Priority: rules.MaxPriority, Kind: "mail", Headers: map[string]string{"to": "a\nb"}, Payload: one}
	add("limited", high)
	must(s.SetPeriodic(ctx, queue.Periodic{Queue: "clock", Name: "leap", Cron: "30 2 29 2 *", Zone: "Europe/Oslo", SkipMissed: true, Message: high}))
	must(s.RunPeriodic(ctx, "clock", "leap"))

	for _, id := range []string{"resumes", "failed-late", "restarted"} {
		add("steps", queue.Message{ID: id})
		must(s.Update(ctx, queue.ReapChange{Receipt: claimID(s, "steps", id)}))
		r := claimID(s, "steps", id)
		check(s.SaveCheckpoint(ctx, r, []byte(`[ "`+id+`" ]`)))
		if id != "resumes" {
			must(s.Fail(ctx, r, queue.FailOptions{}))
		}
	}
	must(s.Update(ctx, queue.ReprocessChange{Ref: queue.Ref{Queue: "steps", ID: "restarted"}, Options: queue.ReprocessOptions{FromStart: true}}))

	add("files", queue.Message{ID: "rejected", Unique: "a.jpg", UniqueFor: queue.UniqueForever})
	must(s.Fail(ctx, claimID(s, "files", "rejected"), queue.FailOptions{}))

	flow("cancelled", "orphan") // Update leaves the cascade to a sweep
	must(s.Update(ctx, queue.CancelChange{Ref: queue.Ref{Queue: "parents", ID: "cancelled"}}))
	return past
}

func wantFeatures(t *testing.T, from, to store, past queue.Ref) {
	equal := func(got, want any) {
		t.Helper()
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	outcome := func(name, id string) string {
		o := must(to.Outcome(ctx, queue.Ref{Queue: name, ID: id}))
		return fmt.Sprintf("%s:%s%s", o.State, o.Result, o.Error)
	}
	claim := func(name string) (out []string) {
		for _, d := range must(to.Claim(ctx, name, queue.ClaimOptions{Max: 9})).Deliveries {
			out = append(out, fmt.Sprint(d.Receipt.ID, d.Kind, d.Headers["to"]))
			for _, child := range must(to.Children(ctx, d.Receipt.Ref())) {
				out = append(out, string(child.Result))
			}
			must(to.Update(ctx, queue.AckChange{Receipt: d.Receipt, Result: []byte("4")}))
		}
		return out
	}
	equal(string(must(to.Outcome(ctx, past)).Result), `[ 9007199254740993,"<é>" ]`)
	kept, original := must(to.Show(ctx, past)), must(from.Show(ctx, past))
	equal([]any{kept.Payload, kept.History[0], kept.EndedAt}, []any{one, original.History[0], original.EndedAt})
	equal(len(must(to.List(ctx, "jobs", queue.ListOptions{State: queue.Finished})).Entries), 4)
	equal(outcome("jobs", "twice"), "completed:2")
	equal(outcome("jobs", "broken"), "failed:bounced")
	for name, key := range map[string]string{"jobs": "https://done", "limited": "live", "files": "a.jpg"} {
		wantError(t, errOf(to.Enqueue(ctx, name, queue.Message{Unique: key, Payload: one})), queue.ErrDuplicate)
	}
	equal(must(to.ListPeriodic(ctx, "clock")), must(from.ListPeriodic(ctx, "clock")))
	equal(claim("limited"), "[highmaila\nb]") // the rate allows one more

	resumed := must(to.Load(ctx, "steps", "resumes", queue.LoadOptions{}))
	equal(fmt.Sprintf("%s %d", resumed.Checkpoint, resumed.UncountedExpiries), `[ "resumes" ] 1`)
	equal(string(must(to.Show(ctx, queue.Ref{Queue: "steps", ID: "failed-late"})).Checkpoint), `[ "failed-late" ]`)

	// Cancellations end with a claim or a reap, whichever is first.
	equal(claim("other"), "[]")
	equal(outcome("jobs", "orphan"), "ready:")
	must(to.Reap(ctx, queue.ReapOptions{}))
	equal(outcome("jobs", "orphan"), "cancelled:cancelled")
	equal(outcome("jobs", "stopped"), "cancelled:cancelled")
	equal(outcome("parents", "doomed"), "failed:child jobs/stopped was cancelled")

	check(to.Reprocess(ctx, queue.Ref{Queue: "jobs", ID: "broken"}))
	equal(claim("parents"), "[]")
	equal(claim("jobs"), "[running broken]")
	equal(claim("parents"), "[half 3 4]")
	equal(claim("parents"), "[failed 4]")
}

func TestFeaturesSurviveRestartAndResume(t *testing.T) {
	other, o := memory.New(nil), Options{pageSize: 7}
	fillFeatures(other)
	forPairs(t, func(t *testing.T, source, destination func() store) {
		from := source()
		past := fillFeatures(from)
		to := destination()
		wantError(t, errOf(copyStore(ctx, side(other), killedAfter(to, 2), Options{})), errKilled)
		_, err := copyStore(ctx, side(from), killedAfter(to, 1), restart)
		for runs := 0; errors.Is(err, errKilled) && runs < 100; runs++ {
			_, err = copyStore(ctx, side(from), killedAfter(to, 1), o)
		}
		wantError(t, err, nil)
		wantFeatures(t, from, to, past)
	})
}

func TestLargeResults(t *testing.T) {
	const perPage = core.ExportBytes / rules.MaxInlineBytes
	from := memory.New(nil)
	for range perPage + 10 {
		e := must(from.Enqueue(ctx, "q", queue.Message{Payload: one, Retention: time.Hour}))
		must(from.Update(ctx, queue.AckChange{Receipt: claimID(from, "q", e.ID), Result: bytes.Repeat(one, rules.MaxInlineBytes)}))
	}
	forEngines(t, func(t *testing.T, create func() store) {
		to := create()
		must(copyStore(ctx, side(from), side(to), Options{}))
		for page, more := (core.Exported{}), true; more; more = page.Next != "" {
			page = must(side(to).Export(ctx, page.Next, 1000))
			if n := countMessages(page.Records); n > perPage {
				t.Errorf("a page has %d results", n)
			}
		}
	})
	full := must(holdfast.Create(ctx, filepath.Join(t.TempDir(), "to"), &holdfast.Options{MinFreeBytes: math.MaxInt64 / 2}))
	defer full.Close()
	wantError(t, errOf(copyStore(ctx, side(from), side(full), Options{})), queue.ErrFull)
}
