//go:build unix

package peer

import (
	"context"
	"errors"
	"path/filepath"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/engine/storeurl"
	holdfast "example.com/holdfast/v2"
)

// Holdfast returns a peer for the file engine.
func Holdfast() Peer {
	return Peer{
		Key: "holdfast", Name: "Holdfast file", Engine: "file",
		Config: "Package v2 with default options. On every engine, package worker has its defaults, without logging.",
		Open:   openFile, HasWorker: true, HasListener: true,
	}
}

type fileEngine struct {
	holdfastQueue
	files *holdfast.Store
}

func openFile(ctx context.Context, dir string) (Queue, error) {
	s, err := holdfast.OpenOrCreate(ctx, filepath.Join(dir, "queue"), nil)
	if err != nil {
		return nil, err
	}
	return &fileEngine{holdfastQueue{s, s.Dir()}, s}, nil
}

func (q *fileEngine) Verify(ctx context.Context) error {
	return q.files.Verify(ctx)
}

func (q *fileEngine) StateFile() string {
	return filepath.Join(q.files.Dir(), ".fs-safe-queue-v2", "state.json")
}

// HoldfastSQLite returns a peer for the SQLite engine.
func HoldfastSQLite() Peer {
	return Peer{
		Key: "holdfast-sqlite", Name: "Holdfast SQLite", Engine: "SQLite",
		Config: "Package engine/sqlite on " + sqliteDriver + ", as package storeurl opens it. End to end, producers and worker share one Store, as on the file engine.",
		Open:   openSQLiteEngine, HasWorker: true, HasListener: true,
	}
}

type sqliteEngine struct {
	holdfastQueue
	Verifier
}

func openSQLiteEngine(ctx context.Context, dir string) (Queue, error) {
	url := "sqlite:" + filepath.Join(dir, "queue.db")
	s, err := storeurl.OpenOrCreate(ctx, url, nil)
	if err != nil {
		return nil, err
	}
	return &sqliteEngine{holdfastQueue{s, url}, s.(*sqlite.Store)}, nil
}

// HoldfastRedis returns a peer for the Redis engine.
func HoldfastRedis() Peer {
	return Peer{
		Key: "holdfast-redis", Name: "Holdfast Redis", Engine: "Redis",
		Config: "Package engine/redis over loopback TCP with default options. " +
			"The worker opens its own Store, so enqueues never share a script with claims and acks.",
		Open: openRedisEngine, HasWorker: true, HasListener: true, Missing: redisMissing(),
		Only: append([]string{"one", "64", "256", "batch", "four", "sixteen", "1k", "100k", "cpu", "cpu-64"}, workerOnly...),
	}
}

type redisEngine struct {
	holdfastQueue
	Verifier
	*redisServer
}

func openRedisEngine(ctx context.Context, dir string) (Queue, error) {
	server, err := connectRedis(ctx, dir)
	if err != nil {
		return nil, err
	}
	return openRedisStore(ctx, server, "?timeout=2m") // the server may run under valgrind
}

// openRedisStore opens the store on server, which it closes after an error.
func openRedisStore(ctx context.Context, server *redisServer, query string) (Queue, error) {
	url := "redis://" + server.addr() + query
	s, err := redis.OpenOrCreate(ctx, url, nil)
	if err != nil {
		return nil, errors.Join(err, server.Close())
	}
	return &redisEngine{holdfastQueue{s, url}, s, server}, nil
}

func (q *redisEngine) Work(ctx context.Context, t Trial) ([][]byte, error) {
	s, err := redis.Open(ctx, q.url, nil)
	if err != nil {
		return nil, err
	}
	delivered, err := q.work(ctx, t, s)
	return delivered, errors.Join(err, s.Close())
}

func (q *redisEngine) Close() error { return errors.Join(q.store.Close(), q.redisServer.Close()) }
