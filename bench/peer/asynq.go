//go:build unix

package peer

import (
	"context"
	"errors"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

// Asynq returns a peer for asynq.
func Asynq() Peer {
	return Peer{
		Key: "asynq", Name: "asynq (Redis)",
		Config: version("github.com/hibiken/asynq") + " over loopback TCP with a connection per goroutine, " +
			"`TaskCheckInterval` 1 ms and retention only where the workload has it. Its worker claims one task at a time at any concurrency.",
		Service: "`Retention`, a task type, and the key as `TaskID`, because `Unique` frees its lock at completion. " +
			"It has no fair shares within a queue; its groups combine tasks instead.",
		NoGroups:  true,
		Tuned:     "polls every 1 ms",
		Open:      func(ctx context.Context, dir string) (Queue, error) { return openAsynq(ctx, dir, pollInterval) },
		HasWorker: true, HasListener: true, Only: workerOnly, Missing: redisMissing(),
	}
}

// AsynqDefault returns a peer for asynq with its default settings.
func AsynqDefault() Peer {
	return Peer{
		Key: "asynq-default", Name: Asynq().Name,
		Open:        func(ctx context.Context, dir string) (Queue, error) { return openAsynq(ctx, dir, 0) },
		HasListener: true, Only: latencyOnly, Missing: redisMissing(),
	}
}

type asynqQueue struct {
	*redisServer
	pool   *redis.Client
	client *asynq.Client
	poll   time.Duration // zero selects the default
}

func openAsynq(ctx context.Context, dir string, poll time.Duration) (Queue, error) {
	s, err := connectRedis(ctx, dir)
	if err != nil {
		return nil, err
	}
	pool := redis.NewClient(&redis.Options{Addr: s.addr(), PoolSize: poolSize})
	return &asynqQueue{s, pool, asynq.NewClientFromRedisClient(pool), poll}, nil
}

func (q *asynqQueue) Enqueue(ctx context.Context, payloads ...[]byte) error {
	enqueue := func(p []byte) error {
		_, err := q.client.EnqueueContext(ctx, asynq.NewTask(queueName, p))
		return err
	}
	if len(payloads) == 1 {
		return enqueue(payloads[0])
	}
	return parallel(64, payloads, enqueue) // asynq has no batch call
}

func (q *asynqQueue) Send(ctx context.Context, m Message) (bool, error) {
	var options []asynq.Option
	if m.Retention > 0 {
		options = append(options, asynq.Retention(m.Retention))
	}
	if m.Unique != "" {
		options = append(options, asynq.TaskID(m.Unique))
	}
	_, err := q.client.EnqueueContext(ctx, asynq.NewTask(Kind, m.Payload), options...)
	if errors.Is(err, asynq.ErrTaskIDConflict) {
		return false, nil
	}
	return err == nil, err
}

func (q *asynqQueue) Retained(context.Context) ([]Message, error) {
	inspector := asynq.NewInspectorFromRedisClient(q.pool)
	var list []Message
	for page := 1; ; page++ {
		tasks, err := inspector.ListCompletedTasks("default", asynq.Page(page), asynq.PageSize(1000))
		if err != nil || len(tasks) == 0 {
			return list, err
		}
		for _, task := range tasks {
			list = append(list, Message{Kind: task.Type})
		}
	}
}

func (q *asynqQueue) Work(ctx context.Context, t Trial) ([][]byte, error) {
	in := newInbox(t)
	stop, err := q.Listen(ctx, t.Concurrency, in.add)
	if err != nil {
		return nil, err
	}
	err = in.run(ctx, q, nil)
	err = errors.Join(err, stop())
	return in.payloads, err
}

func (q *asynqQueue) Listen(_ context.Context, concurrency int, handle func([]byte)) (func() error, error) {
	pool := redis.NewClient(&redis.Options{Addr: q.addr(), PoolSize: poolSize})
	server := asynq.NewServerFromRedisClient(pool, asynq.Config{
		Concurrency: concurrency, TaskCheckInterval: q.poll, LogLevel: asynq.WarnLevel,
	})
	err := server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		handle(task.Payload())
		return nil
	}))
	if err != nil {
		return nil, errors.Join(err, pool.Close())
	}
	return func() error {
		server.Shutdown()
		return pool.Close()
	}, nil
}

func (q *asynqQueue) Unacked(ctx context.Context) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	info, err := asynq.NewInspectorFromRedisClient(q.pool).GetQueueInfo("default")
	if err != nil {
		return 0, err
	}
	return info.Size - info.Completed, nil
}

func (q *asynqQueue) Close() error { return errors.Join(q.pool.Close(), q.redisServer.Close()) }
