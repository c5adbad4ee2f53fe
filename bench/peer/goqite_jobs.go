//go:build unix && cgo

package peer

import (
	"context"
	"sync"
	"time"

	"maragu.dev/goqite"
	"maragu.dev/goqite/jobs"
)

// GoqiteJobs returns a peer for goqite's job runner.
func GoqiteJobs() Peer {
	p := goqiteJobsPeer("goqite-jobs", pollInterval)
	p.Tuned = "polls every 1 ms"
	return p
}

// GoqiteJobsDefault returns a peer for the runner with its default settings.
func GoqiteJobsDefault() Peer { return goqiteJobsPeer("goqite-jobs-default", 0) }

func goqiteJobsPeer(key string, poll time.Duration) Peer {
	return Peer{
		Key: key, Name: Goqite().Name, HasListener: true, Only: latencyOnly,
		Open: func(ctx context.Context, dir string) (Queue, error) {
			q, err := openGoqite(ctx, dir)
			if err != nil {
				return nil, err
			}
			return &goqiteJobs{q.(*goqiteQueue), poll}, nil
		},
	}
}

// A goqiteJobs wraps each payload in the envelope that the runner expects.
type goqiteJobs struct {
	*goqiteQueue
	poll time.Duration // zero selects the default
}

func (q *goqiteJobs) Enqueue(ctx context.Context, payloads ...[]byte) error {
	for _, p := range payloads {
		if _, err := jobs.Create(ctx, q.q, queueName, goqite.Message{Body: p}); err != nil {
			return err
		}
	}
	return nil
}

func (q *goqiteJobs) Listen(ctx context.Context, concurrency int, handle func([]byte)) (func() error, error) {
	db, err := openDB(ctx, q.dir)
	if err != nil {
		return nil, err
	}
	runner := jobs.NewRunner(jobs.NewRunnerOpts{Queue: newGoqite(db), Limit: concurrency, PollInterval: q.poll})
	runner.Register(queueName, func(_ context.Context, p []byte) error {
		handle(p)
		return nil
	})
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { runner.Start(ctx) })
	return func() error {
		cancel()
		wg.Wait()
		return db.Close()
	}, nil
}
