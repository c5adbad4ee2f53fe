//go:build unix

package peer

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"time"

	bolt "go.etcd.io/bbolt"
)

// Bolt returns a minimal bbolt queue that uses one transaction per call.
func Bolt() Peer {
	return Peer{
		Key: "bolt", Name: "bbolt",
		Config: "A minimal queue with a pending and a claimed bucket, keyed by sequence number. Each call is one transaction.",
		Open: func(_ context.Context, dir string) (Queue, error) {
			return openBolt(dir, func(db *bolt.DB) boltRun { return db.Update })
		},
		OneProcess: true,
	}
}

// BoltBatch is like [Bolt] but batches up to size concurrent calls. A size of
// zero keeps bbolt's default size and 10 ms delay.
func BoltBatch(key, how string, size, minWorkers int) Peer {
	p := Bolt()
	p.Key = key
	p.Name = "bbolt, `db.Batch` " + how
	p.MinWorkers = max(minWorkers, 2)
	p.Config = "The same queue using `db.Batch` with its defaults: up to 1,000 calls per batch and a 10 ms delay."
	if size > 0 {
		p.Config = fmt.Sprintf("Up to %d calls per batch and a %v delay.", size, boltDelay)
	}
	p.Open = func(_ context.Context, dir string) (Queue, error) {
		return openBolt(dir, func(db *bolt.DB) boltRun {
			if size > 0 {
				db.MaxBatchSize = size
				db.MaxBatchDelay = boltDelay
			}
			return db.Batch
		})
	}
	return p
}

// boltDelay is the batching delay for a partial batch. Shorter delays split
// batches and measured slower.
const boltDelay = 5 * time.Millisecond

var (
	boltPending = []byte("pending")
	boltClaimed = []byte("claimed")
)

// A boltRun runs a function in a write transaction, possibly more than once.
type boltRun func(func(*bolt.Tx) error) error

type boltQueue struct {
	db  *bolt.DB
	run boltRun
}

func openBolt(dir string, how func(*bolt.DB) boltRun) (Queue, error) {
	// Time out if another process holds the file lock.
	db, err := bolt.Open(filepath.Join(dir, "queue.bolt"), 0o600, &bolt.Options{Timeout: time.Second})
	if err != nil {
		return nil, err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		for _, name := range [][]byte{boltPending, boltClaimed} {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		db.Close()
		return nil, err
	}
	return &boltQueue{db, how(db)}, nil
}

func (q *boltQueue) Enqueue(_ context.Context, payloads ...[]byte) error {
	return q.run(func(tx *bolt.Tx) error {
		b := tx.Bucket(boltPending)
		for _, p := range payloads {
			n, err := b.NextSequence()
			if err != nil {
				return err
			}
			if err := b.Put(binary.BigEndian.AppendUint64(nil, n), p); err != nil {
				return err
			}
		}
		return nil
	})
}

func (q *boltQueue) Claim(ctx context.Context, n int) ([]Claim, error) {
	return q.AckAndClaim(ctx, nil, n)
}

func (q *boltQueue) Ack(ctx context.Context, claims []Claim) error {
	_, err := q.AckAndClaim(ctx, claims, 0)
	return err
}

func (q *boltQueue) AckAndClaim(_ context.Context, claims []Claim, n int) (got []Claim, err error) {
	keys, err := tokens[string](claims)
	if err != nil {
		return nil, err
	}
	err = q.run(func(tx *bolt.Tx) error {
		got = nil // discard the results of a rolled-back attempt
		pending, claimed := tx.Bucket(boltPending), tx.Bucket(boltClaimed)
		for _, key := range keys {
			if err := claimed.Delete([]byte(key)); err != nil {
				return err
			}
		}
		if n == 0 {
			return nil
		}
		// Collect first: changing the bucket invalidates the cursor.
		c := pending.Cursor()
		for k, v := c.First(); k != nil && len(got) < n; k, v = c.Next() {
			got = append(got, Claim{Payload: bytes.Clone(v), token: string(k)})
		}
		for _, g := range got {
			key := []byte(g.token.(string))
			if err := pending.Delete(key); err != nil {
				return err
			}
			if err := claimed.Put(key, g.Payload); err != nil {
				return err
			}
		}
		return nil
	})
	return got, err
}

func (q *boltQueue) Unacked(context.Context) (n int, err error) {
	err = q.db.View(func(tx *bolt.Tx) error {
		n = tx.Bucket(boltPending).Stats().KeyN + tx.Bucket(boltClaimed).Stats().KeyN
		return nil
	})
	return n, err
}

func (q *boltQueue) Close() error { return q.db.Close() }
