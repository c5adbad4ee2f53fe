package pages

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/queue/memory"
	"example.com/holdfast/worker"
)

func square(ctx context.Context, m *queue.Received[int]) error {
	if err := m.SetProgress("multiplying"); err != nil {
		return err
	}
	return m.SetResult(m.Value * m.Value)
}

func askSquare(ctx context.Context, store queue.Store, n int) (int, error) {
	squares := queue.New[int](store, "squares")
	e, err := squares.Enqueue(ctx, n, queue.EnqueueOptions{Retention: time.Hour})
	if err != nil {
		return 0, err
	}
	outcome, err := store.WaitOutcome(ctx, e.Ref())
	if err != nil {
		return 0, err
	}
	return queue.ResultOf[int](outcome) // an error unless it completed
}

func enqueueSum(ctx context.Context, store queue.Store) ([]queue.Enqueued, error) {
	return store.EnqueueFlow(ctx, queue.Flow{
		Queue:   "sums",
		Message: queue.Message{ID: "total", Payload: []byte(`{}`), Retention: time.Hour},
		Children: []queue.Flow{
			{Queue: "squares", Message: queue.Message{Payload: []byte(`3`)}},
			{Queue: "squares", Message: queue.Message{Payload: []byte(`4`)}},
		},
	})
}

func sum(ctx context.Context, m *queue.Received[struct{}]) error {
	children, err := m.ChildOutcomes(ctx)
	if err != nil {
		return err
	}
	total := 0
	for _, child := range children {
		n, err := queue.ResultOf[int](child)
		if err != nil {
			return err
		}
		total += n
	}
	return m.SetResult(total)
}

func TestGuideCodeRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		store := memory.New(nil)
		check := func(got any, err error, want string) {
			t.Helper()
			if err != nil || fmt.Sprint(got) != want {
				t.Fatalf("got %v, %v; want %s", got, err, want)
			}
		}
		go worker.Run(ctx, queue.New[int](store, "squares"), square, worker.Options{})
		go worker.Run(ctx, queue.New[struct{}](store, "sums"), sum, worker.Options{})
		n, err := askSquare(ctx, store, 7)
		check(n, err, "49")
		flow, err := enqueueSum(ctx, store)
		check(len(flow), err, "3")
		total, err := store.WaitOutcome(ctx, flow[0].Ref())
		check(string(total.Result), err, "25")

		next, err := store.SetPeriodic(ctx, queue.Periodic{
			Queue:   "reports",
			Name:    "nightly",
			Cron:    "30 2 * * *",
			Zone:    "Europe/Oslo",
			Message: queue.Message{Payload: []byte(`{"report":"sales"}`)},
		})
		check(next.UTC().Format(time.Kitchen), err, "1:30AM")

		err = store.Configure(ctx, "mail", queue.Settings{Concurrency: 4, Rate: 30, Per: time.Second})
		check("", err, "")
		_, err = store.Enqueue(ctx, "mail", queue.Message{Payload: []byte(`"reset password"`), Priority: 10})
		check("", err, "")
		for _, want := range []string{"false", "true"} {
			e, err := store.Enqueue(ctx, "hooks", queue.Message{
				Payload:   []byte(`{"event":"paid"}`),
				Unique:    "shop:evt_42", // the sender's event ID
				UniqueFor: 72 * time.Hour,
				IfExists:  queue.Keep, // a duplicate succeeds, with e.Kept set
			})
			check(e.Kept, err, want)
		}
	})
}

func TestGuidesShowTheCodeInThisFile(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(string(text), "\t", "")
	}
	for _, page := range []string{"results", "flows", "schedules", "limits", "retries"} {
		blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(read("../../docs/guides/"+page+".md"), -1)
		if len(blocks) == 0 {
			t.Errorf("%s.md has no Go code", page)
		}
		for _, block := range blocks {
			if !strings.Contains(read("guides_test.go"), block[1]) {
				t.Errorf("%s.md shows code that is not compiled:\n%s", page, block[1])
			}
		}
	}
}
