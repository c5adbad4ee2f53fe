//go:build unix

package peer

import (
	"context"
	"errors"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

// Asynq returns a peer for asynq.
func Asynq() Peer {
	return Peer{
		Key: "asynq", Name: "asynq (Redis)",
		Config: version("github.com/hibiken/asynq") + " over loopback TCP with a connection per goroutine, " +
			"`TaskCheckInterval` 1 ms and no retention. Its worker claims one task at a time at any concurrency.",
		Open: openAsynq, HasWorker: true, Only: endToEnd, Missing: redisMissing(),
	}
}

type asynqQueue struct {
	*redisServer
	pool   *redis.Client
	client *asynq.Client
}

func openAsynq(ctx context.Context, dir string) (Queue, error) {
	s, err := connectRedis(ctx, dir)
	if err != nil {
		return nil, err
	}
	pool := redis.NewClient(&redis.Options{Addr: s.addr(), PoolSize: poolSize})
	return &asynqQueue{s, pool, asynq.NewClientFromRedisClient(pool)}, nil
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

func (q *asynqQueue) Work(ctx context.Context, t Trial) ([][]byte, error) {
	in := newInbox(t)
	server := asynq.NewServerFromRedisClient(q.pool, asynq.Config{
		Concurrency: t.Concurrency, TaskCheckInterval: pollInterval, LogLevel: asynq.WarnLevel,
	})
	err := server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		in.add(task.Payload())
		return nil
	}))
	if err != nil {
		return nil, err
	}
	err = in.run(ctx, q, nil)
	server.Shutdown()
	return in.payloads, err
}

func (q *asynqQueue) Unacked(ctx context.Context) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	info, err := asynq.NewInspectorFromRedisClient(q.pool).GetQueueInfo("default")
	if err != nil {
		return 0, err
	}
	return info.Size, nil
}

func (q *asynqQueue) Close() error { return errors.Join(q.pool.Close(), q.redisServer.Close()) }
