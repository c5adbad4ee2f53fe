package worker

import (
	"context"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A testHost keeps the checkpoint and the progress of one attempt.
type testHost struct {
	checkpoint, progress []byte
}

func (h *testHost) SaveCheckpoint(_ context.Context, checkpoint []byte) error {
	h.checkpoint = checkpoint
	return nil
}

func (h *testHost) RunStep(_, _ string, run func() error) error { return run() }

func (h *testHost) SetProgress(progress []byte) { h.progress = progress }

func (h *testHost) ChildOutcomes(context.Context) ([]queue.Outcome, error) {
	return make([]queue.Outcome, 5), nil
}

// try runs one attempt. The settlement has the checkpoint for the next one. The
// tests in this package cannot import workertest.
func try[T any](ctx context.Context, h Handler[T], value T, d queue.Delivery, o Options) Settlement {
	d.Payload = must(rules.EncodeValue(value))
	host := &testHost{checkpoint: d.Checkpoint}
	s := must(RunAttempt(ctx, host, d, h, o))
	s.Settle = nil // the tests of a running worker show what it does to the message
	if s.Checkpoint == nil {
		s.Checkpoint = host.checkpoint
	}
	return s
}
