//go:build linux

package main

import (
	"context"
	"io"
	"os"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"
	goredis "github.com/redis/go-redis/v9"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/internal/enginetest/redistest"
)

// A server is the Redis server of one fleet. It fsyncs every write.
type server struct {
	*redistest.Server
	admin *goredis.Client
}

// startServer starts a server without its periodic tasks, as far as possible. They
// would hide the cost of one idle worker.
func (c config) startServer() (*server, error) {
	dir, err := os.MkdirTemp(c.dir, "server-")
	if err != nil {
		return nil, err
	}
	s, err := redistest.Launch(dir, redistest.Options{Config: []string{"hz 1"}})
	if err != nil {
		return nil, err
	}
	return &server{s, goredis.NewClient(&goredis.Options{Addr: s.Addr})}, nil
}

func (s *server) close() {
	s.admin.Close()
	s.Kill()
}

var (
	commandStat = regexp.MustCompile(`cmdstat_([^:]+):calls=(\d+)`)
	scriptName  = regexp.MustCompile(`^(eval|fcall)`)
)

func (s *server) usage() (u usage, err error) {
	stats, err := s.admin.Info(context.Background(), "commandstats").Result()
	if err != nil {
		return u, err
	}
	for _, m := range commandStat.FindAllStringSubmatch(stats, -1) {
		calls, _ := strconv.ParseFloat(m[2], 64) // the pattern allows only digits
		u.commands += calls
		if scriptName.MatchString(m[1]) {
			u.scripts += calls
		}
	}
	u.cpu, err = cpuSeconds(s.PID())
	return u, err
}

// stagger returns the time between the starts of two workers. Those of a real
// fleet do not start together, so their periodic calls do not coincide.
func (c config) stagger(workers int) time.Duration { return c.idle / 2 / time.Duration(workers) }

// startRedis starts n workers with default options, each on a handle of its own.
func (c config) startRedis(ctx context.Context, n int) (*fleet, error) {
	s, err := c.startServer()
	if err != nil {
		return nil, err
	}
	producer, err := redis.Create(ctx, s.URL("fleet"), nil)
	if err != nil {
		s.close()
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	for i := range n {
		workers.Go(func() {
			time.Sleep(time.Duration(i) * c.stagger(n))
			check(ctx, c.work(ctx, s.URL("fleet"), io.Discard))
		})
	}
	f := c.newFleet("Holdfast", n, producer)
	f.server = true
	f.usage = s.usage
	f.close = func() {
		stop()
		workers.Wait()
		producer.Close()
		s.close()
	}
	return f, nil
}

// startAsynq starts n of asynq's servers with default options and one slot each.
func (c config) startAsynq(ctx context.Context, n int) (*fleet, error) {
	s, err := c.startServer()
	if err != nil {
		return nil, err
	}
	address := asynq.RedisClientOpt{Addr: s.Addr}
	var pending atomic.Int64
	handler := asynq.HandlerFunc(func(context.Context, *asynq.Task) error {
		time.Sleep(c.handler)
		pending.Add(-1)
		return nil
	})
	ctx, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	for i := range n {
		workers.Go(func() {
			time.Sleep(time.Duration(i) * c.stagger(n))
			w := asynq.NewServer(address, asynq.Config{Concurrency: 1, LogLevel: asynq.ErrorLevel})
			check(ctx, w.Start(handler))
			<-ctx.Done()
			w.Shutdown()
		})
	}
	producer := asynq.NewClient(address)
	return &fleet{
		name: "asynq", workers: n, server: true, usage: s.usage,
		enqueue: func(ctx context.Context) error {
			pending.Add(1)
			_, err := producer.EnqueueContext(ctx, asynq.NewTask(queueName, c.payload()), asynq.ProcessIn(c.delay))
			return err
		},
		drained: func(ctx context.Context) error {
			for pending.Load() > 0 && ctx.Err() == nil {
				time.Sleep(10 * time.Millisecond)
			}
			return ctx.Err()
		},
		close: func() {
			stop()
			workers.Wait()
			producer.Close()
			s.close()
		},
	}, nil
}
