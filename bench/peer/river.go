//go:build unix && cgo

package peer

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riversqlite"
	"github.com/riverqueue/river/rivermigrate"
)

// River returns a peer for River's SQLite driver.
func River() Peer {
	return Peer{
		Key: "river", Name: "River (SQLite)",
		Config: version("github.com/riverqueue/river") + " with goqite's database settings. " +
			"`FetchCooldown` and `FetchPollInterval` are 1 ms, the minimum, which limits one handler to 1,000 messages/s. " +
			"River records completions in background batches; the benchmark stops the client to flush the last one. " +
			"Unless the workload has retention, completed jobs are deleted between trials, untimed.",
		Service: "A kind, `UniqueOpts.ByArgs` in place of a key, and its default retention of 24 hours, which bare jobs have too. " +
			"Limits for each tenant need River Pro.",
		NoGroups:  true,
		Tuned:     "polls every 1 ms",
		Open:      func(ctx context.Context, dir string) (Queue, error) { return openRiver(ctx, dir, pollInterval) },
		HasWorker: true, HasListener: true, Only: workerOnly,
	}
}

// RiverDefault returns a peer for River with its default settings.
func RiverDefault() Peer {
	return Peer{
		Key: "river-default", Name: River().Name,
		Open:        func(ctx context.Context, dir string) (Queue, error) { return openRiver(ctx, dir, 0) },
		HasListener: true, Only: latencyOnly,
	}
}

type riverArgs struct{ json.RawMessage }

func (riverArgs) Kind() string { return Kind }

type riverQueue struct {
	dir    string
	poll   time.Duration // zero selects the defaults
	db     *sql.DB
	client *river.Client[*sql.Tx]
}

func openRiver(ctx context.Context, dir string, poll time.Duration) (Queue, error) {
	db, err := openDB(ctx, dir)
	if err != nil {
		return nil, err
	}
	q := &riverQueue{dir: dir, poll: poll, db: db}
	m, err := rivermigrate.New(riversqlite.New(db), nil)
	if err == nil {
		_, err = m.Migrate(ctx, rivermigrate.DirectionUp, nil)
	}
	if err == nil {
		q.client, err = river.NewClient(riversqlite.New(db), &river.Config{})
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return q, nil
}

func (q *riverQueue) Enqueue(ctx context.Context, payloads ...[]byte) error {
	jobs := make([]river.InsertManyParams, len(payloads))
	for i, p := range payloads {
		jobs[i].Args = riverArgs{p}
	}
	_, err := q.client.InsertManyFast(ctx, jobs)
	return err
}

func (q *riverQueue) Send(ctx context.Context, m Message) (bool, error) {
	job := river.InsertManyParams{Args: riverArgs{m.Payload}}
	if m.Unique != "" { // each key has a payload of its own
		job.InsertOpts = &river.InsertOpts{UniqueOpts: river.UniqueOpts{ByArgs: true}}
	}
	n, err := q.client.InsertManyFast(ctx, []river.InsertManyParams{job})
	return n == 1, err
}

func (q *riverQueue) Retained(ctx context.Context) ([]Message, error) {
	rows, err := q.db.QueryContext(ctx, `select kind from river_job where state = 'completed'`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var list []Message
	for rows.Next() {
		var m Message
		if err := rows.Scan(&m.Kind); err != nil {
			return nil, err
		}
		list = append(list, m)
	}
	return list, rows.Err()
}

// startWorker starts a client that works jobs through db.
func (q *riverQueue) startWorker(ctx context.Context, db *sql.DB, concurrency int, handle func([]byte)) (*river.Client[*sql.Tx], error) {
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, job *river.Job[riverArgs]) error {
		handle(job.Args.RawMessage)
		return nil
	}))
	client, err := river.NewClient(riversqlite.New(db), &river.Config{
		Workers:           workers,
		Queues:            map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: concurrency}},
		FetchCooldown:     q.poll,
		FetchPollInterval: q.poll,
		Logger:            slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	return client, client.Start(ctx)
}

func (q *riverQueue) Listen(ctx context.Context, concurrency int, handle func([]byte)) (func() error, error) {
	db, err := openDB(ctx, q.dir)
	if err != nil {
		return nil, err
	}
	client, err := q.startWorker(ctx, db, concurrency, handle)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return func() error { return errors.Join(client.Stop(context.WithoutCancel(ctx)), db.Close()) }, nil
}

func (q *riverQueue) Work(ctx context.Context, t Trial) ([][]byte, error) {
	in := newInbox(t)
	client, err := q.startWorker(ctx, q.db, t.Concurrency, in.add)
	if err != nil {
		return nil, err
	}
	if err := in.run(ctx, q, client.Stop); err != nil {
		return nil, errors.Join(err, client.StopAndCancel(context.WithoutCancel(ctx)))
	}
	if t.Messages[0].Retention == 0 {
		_, err = q.db.ExecContext(ctx, `delete from river_job where state = 'completed'`)
	}
	return in.payloads, err
}

func (q *riverQueue) Unacked(ctx context.Context) (n int, err error) {
	return n, q.db.QueryRowContext(ctx, `select count(*) from river_job where state != 'completed'`).Scan(&n)
}

func (q *riverQueue) Close() error { return q.db.Close() }
