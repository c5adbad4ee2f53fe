//go:build unix

package peer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Replicas is the number of replicas of [HoldfastReplicated].
const Replicas = 2

// HoldfastReplicated returns a peer for the Redis engine on servers of its own.
func HoldfastReplicated() Peer {
	p := Peer{
		Key: "holdfast-replicated", Name: fmt.Sprintf("Holdfast Redis, %d replicas", Replicas),
		Config: "Each call also waits until every replica has synced it, which is more durable than any other row. " +
			"The three servers share the machine and its disk.",
		Open: openReplicated, HasWorker: true, HasListener: true, Missing: redisMissing(),
		Only: append([]string{"batch", "sixteen"}, workerOnly...),
	}
	if strings.HasPrefix(RedisVersion(), "Redis 7.0.") {
		p.Missing = withoutWaitAOF
	}
	return p
}

func openReplicated(ctx context.Context, dir string) (Queue, error) {
	primary, err := connectNode(ctx, dir, 0)
	if err != nil {
		return nil, err
	}
	if err := primary.addReplicas(ctx, dir); err != nil {
		return nil, errors.Join(err, primary.Close())
	}
	return openRedisStore(ctx, primary, fmt.Sprint("?replicas=", Replicas))
}

// connectNode connects to server i of dir, starting it if needed.
func connectNode(ctx context.Context, dir string, i int) (*redisServer, error) {
	dir = filepath.Join(dir, fmt.Sprint(i))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return connectRedis(ctx, filepath.Join(dir, "queue"))
}

// addReplicas attaches the replicas and waits until they confirm a write.
func (s *redisServer) addReplicas(ctx context.Context, dir string) error {
	if err := s.c.ConfigSet(ctx, "repl-diskless-sync-delay", "0").Err(); err != nil {
		return err
	}
	for i := range Replicas {
		replica, err := connectNode(ctx, dir, 1+i)
		if err != nil {
			return err
		}
		s.replicas = append(s.replicas, replica)
		if err := replica.c.Do(ctx, "REPLICAOF", "127.0.0.1", s.port).Err(); err != nil {
			return err
		}
	}
	conn := s.c.Conn() // WAITAOF covers the writes of its own connection
	defer conn.Close()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		if err := conn.Set(ctx, "probe", "", 0).Err(); err != nil {
			return err
		}
		confirmed, err := conn.Do(ctx, "WAITAOF", 0, Replicas, 100).Int64Slice()
		if err != nil || confirmed[1] == Replicas {
			return err
		}
	}
	return errors.New("the replicas did not confirm a write within a minute")
}
