//go:build unix

package peer

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"
)

// Redis returns a peer that keeps two lists in a Redis server.
func Redis() Peer {
	return Peer{
		Key: "redis", Name: "Redis lists",
		Config: "A pending and a claimed list (`RPUSH`, `LMOVE`, `LREM`), without leases or retries. " +
			"Batches use `MULTI`. Each goroutine has its own connection over a Unix socket.",
		Open: openRedis, Missing: redisMissing(),
	}
}

const (
	redisPending = queueName + ":pending"
	redisClaimed = queueName + ":claimed"
)

type redisQueue struct{ *redisServer }

func openRedis(ctx context.Context, dir string) (Queue, error) {
	s, err := connectRedis(ctx, dir)
	if err != nil {
		return nil, err
	}
	return &redisQueue{s}, nil
}

func (q *redisQueue) Enqueue(ctx context.Context, payloads ...[]byte) error {
	values := make([]any, len(payloads))
	for i, p := range payloads {
		values[i] = p
	}
	return q.c.RPush(ctx, redisPending, values...).Err()
}

func (q *redisQueue) Claim(ctx context.Context, n int) ([]Claim, error) {
	return q.AckAndClaim(ctx, nil, n)
}

func (q *redisQueue) Ack(ctx context.Context, claims []Claim) error {
	_, err := q.AckAndClaim(ctx, claims, 0)
	return err
}

func (q *redisQueue) AckAndClaim(ctx context.Context, claims []Claim, n int) ([]Claim, error) {
	var removed []*redis.IntCmd
	var moved []*redis.StringCmd
	add := func(p redis.Cmdable) {
		for _, c := range claims {
			removed = append(removed, p.LRem(ctx, redisClaimed, -1, c.Payload))
		}
		for range n {
			moved = append(moved, p.LMove(ctx, redisPending, redisClaimed, "LEFT", "RIGHT"))
		}
	}
	if len(claims)+n == 1 {
		add(q.c)
	} else {
		// Each command's result is checked below.
		_, err := q.c.TxPipelined(ctx, func(p redis.Pipeliner) error { add(p); return nil })
		if err != nil && !errors.Is(err, redis.Nil) {
			return nil, err
		}
	}
	for _, r := range removed {
		if n, err := r.Result(); err != nil || n != 1 {
			return nil, errors.Join(fmt.Errorf("LREM removed %d", n), err)
		}
	}
	var got []Claim
	for _, m := range moved {
		p, err := m.Bytes()
		if errors.Is(err, redis.Nil) {
			break
		}
		if err != nil {
			return nil, err
		}
		got = append(got, Claim{Payload: p})
	}
	return got, nil
}

func (q *redisQueue) Unacked(ctx context.Context) (int, error) {
	pending, err := q.c.LLen(ctx, redisPending).Result()
	if err != nil {
		return 0, err
	}
	claimed, err := q.c.LLen(ctx, redisClaimed).Result()
	return int(pending + claimed), err
}
