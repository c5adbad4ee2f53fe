package liveness

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// A service is a worker that a supervisor keeps running.
type service struct {
	name        string
	queues      []string
	concurrency int
	weighted    bool
	old         bool // it has no handler for newKind

	retired   bool     // it is not started again
	process   *process // the latest one
	terminate func()   // sends SIGTERM to process
	logLines  int
}

func (s *sim) supervise(v *service) {
	for !v.retired {
		p := s.start(v.name)
		ctx, terminate := context.WithCancel(p.ctx)
		v.process = p
		v.terminate = terminate
		s.note(p.name, "starts on %v with %d slots; old: %t", v.queues, v.concurrency, v.old)
		s.goroutines.Go(func() {
			err := s.runWorker(ctx, v, p)
			s.locked(func() { s.exited(p, ctx.Err() != nil, err) })
		})
		s.unlocked(func() { <-p.ctx.Done() })
		s.sleep(restartDelay - s.latency(p, 0))
	}
}

// exited handles the return of worker.Run.
func (s *sim) exited(p *process, terminated bool, err error) {
	if !p.alive() {
		return
	}
	s.note(p.name, "exits: %v", err)
	p.kill()
	if s.storeFault == deadWriter {
		return // it is right to wait for an operator
	}
	if _, unsettled := errors.AsType[*worker.UnsettledError](err); !terminated || err != nil && !unsettled {
		s.violate(ruleStopped, p.name, "%v", err)
	}
	s.disturb()
}

func (s *sim) runWorker(ctx context.Context, v *service, p *process) error {
	random := newRandom(newDice(s.seed, firstProcessStream+p.number))
	store := &workerStore{p.handle.Store, s, p}
	logger := slog.New(&logCounter{s, v, p})

	kinds := []string{"", newKind}
	if v.old {
		kinds = kinds[:1]
	}
	router := &worker.Router{}
	for _, kind := range kinds {
		if err := worker.Handle(router, kind, s.handler(p)); err != nil {
			return err
		}
	}

	if len(v.queues) == 1 {
		return worker.Run(ctx, queue.New[json.RawMessage](store, v.queues[0]), router.Dispatch, worker.Options{
			Concurrency: v.concurrency, Lease: s.lease, Retry: s.retry,
			ReapEvery: s.reapEvery, CollectEvery: s.collectEvery, Logger: logger, Now: s.clock.now, Random: random,
		})
	}
	g := worker.NewPool(store, worker.Options{
		Concurrency: v.concurrency, StrictOrder: !v.weighted,
		ReapEvery: s.reapEvery, CollectEvery: s.collectEvery, Logger: logger, Now: s.clock.now, Random: random,
	})
	for _, name := range v.queues {
		worker.Add(g, queue.New[json.RawMessage](store, name), router.Dispatch, worker.Options{Lease: s.lease, Retry: s.retry})
	}
	return g.Run(ctx)
}

func newRandom(r dice) func(most time.Duration) time.Duration {
	var mu sync.Mutex
	return func(most time.Duration) time.Duration {
		mu.Lock()
		defer mu.Unlock()
		return r.between(0, most)
	}
}

// A logCounter counts and traces what a worker logs at the default level.
type logCounter struct {
	sim     *sim
	service *service
	process *process
}

func (l *logCounter) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && l.process.alive()
}

func (l *logCounter) Handle(_ context.Context, r slog.Record) error {
	var attrs []slog.Attr
	r.Attrs(func(a slog.Attr) bool {
		attrs = append(attrs, a)
		return true
	})
	l.sim.locked(func() { l.service.logLines++ })
	l.sim.note(l.process.name, "logs %q %v", r.Message, attrs)
	return nil
}

func (l *logCounter) WithAttrs([]slog.Attr) slog.Handler { return l }
func (l *logCounter) WithGroup(string) slog.Handler      { return l }
