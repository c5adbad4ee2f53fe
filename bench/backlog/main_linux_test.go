package main

import (
	"context"
	"errors"
	"os"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
)

func TestMain(m *testing.M) {
	if os.Getenv(childEnv) != "" {
		main()
		return
	}
	m.Run()
}

func TestShapesBuildTheirBacklog(t *testing.T) {
	type counts struct{ pending, processing, failed uint64 }
	special := map[string]counts{
		"processing": {0, 200, 0}, "failed": {0, 0, 200}, "drained-queues": {}, "end-of-drain": {2, 0, 0},
		"retained": {}, "unique-keys": {}, "idle-groups": {}, "limited-groups": {200, 200, 0},
	}
	for _, sh := range shapes {
		s := memory.New(nil)
		err := sh.fill(t.Context(), s, 200, 100)
		status, statusErr := s.Status(t.Context(), queue.StatusOptions{})
		var got counts
		for _, q := range status.Queues {
			got = counts{got.pending + q.Pending, got.processing + q.Processing, got.failed + q.Failed}
		}
		want, ok := special[sh.name]
		if !ok {
			want.pending = 200
		}
		if err := errors.Join(err, statusErr); err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", sh.name, got, err, want)
		}
	}
}

func TestMeasureCountsWrites(t *testing.T) {
	trials, err := config{engine: "file", dir: t.TempDir(), depth: 200, messages: 40, collect: true}.run(t.Context(), shapes[:1])
	if err != nil {
		t.Fatal(err)
	}
	r := trials[0]
	if size := float64(len(payload)); r.full.written < 40*size || r.garbage < 40*size || r.collected < 200*size || r.collected > r.limit || r.residentKiB == 0 {
		t.Errorf("trial = %+v", r)
	}
}

// lossyStore accepts messages and drops them.
type lossyStore struct{ queue.Store }

func (lossyStore) Enqueue(context.Context, string, queue.Message) (queue.Enqueued, error) {
	return queue.Enqueued{}, nil
}

func TestCycleDetectsFaults(t *testing.T) {
	if err := shapes[0].cycle(t.Context(), lossyStore{memory.New(nil)}, nil, 0, 1, &cost{}); err == nil {
		t.Error("a lost message was not noticed")
	}
}
