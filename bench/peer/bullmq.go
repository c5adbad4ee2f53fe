//go:build unix

package peer

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
)

//go:embed bullmq/calls.mjs
var bullScript string

// BullMQ returns a peer for BullMQ, which .ci/npm installs under pkg.
func BullMQ(pkg string) Peer {
	p := Peer{
		Key: "bullmq", Name: "BullMQ (Redis)", HasWorker: true, HasListener: true, Only: workerOnly, Missing: redisMissing(),
		Service:  "`removeOnComplete` by age, a job name, and `deduplication` with a `ttl` of 24 hours. Groups need BullMQ Pro.",
		NoGroups: true,
		Tuned:    "keeps no completed jobs or events",
		Open:     func(ctx context.Context, dir string) (Queue, error) { return openBull(ctx, pkg, dir, "tuned") },
	}
	var installed struct{ Version string }
	text, err := os.ReadFile(filepath.Join(pkg, "bullmq/node_modules/bullmq/package.json"))
	if err != nil || json.Unmarshal(text, &installed) != nil {
		p.Missing = "not installed; see -package"
	}
	p.Config = "bullmq " + installed.Version + " on ioredis over loopback TCP, retaining no events, and completed jobs only where the workload has retention. " +
		"The producers and the worker share one Node process. End to end, payloads pass to and from it outside the timed interval."
	return p
}

// BullMQDefault returns a peer for BullMQ with its default settings.
func BullMQDefault(pkg string) Peer {
	tuned := BullMQ(pkg)
	return Peer{
		Key: "bullmq-default", Name: tuned.Name, HasListener: true, Only: latencyOnly, Missing: tuned.Missing,
		Open: func(ctx context.Context, dir string) (Queue, error) { return openBull(ctx, pkg, dir, "default") },
	}
}

type bullQueue struct {
	*redisServer
	node *node
}

// openBull opens the queue that is named after its settings in calls.mjs.
func openBull(ctx context.Context, pkg, dir, settings string) (Queue, error) {
	s, err := connectRedis(ctx, dir)
	if err != nil {
		return nil, err
	}
	n, err := startNode(pkg, "bullmq", bullScript)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	q := &bullQueue{s, n}
	if err := n.roundTrip(nodeCall{Op: "open", Name: settings, Port: s.port}, nil); err != nil {
		return nil, errors.Join(err, q.Close())
	}
	return q, nil
}

func (q *bullQueue) Enqueue(_ context.Context, payloads ...[]byte) error {
	return q.node.roundTrip(nodeCall{Op: "enqueue", Payloads: payloads}, nil)
}

func (q *bullQueue) Send(_ context.Context, m Message) (added bool, err error) {
	err = q.node.roundTrip(nodeCall{Op: "send", Messages: []Message{m}}, &added)
	return added, err
}

func (q *bullQueue) Retained(context.Context) (list []Message, err error) {
	err = q.node.roundTrip(nodeCall{Op: "retained"}, &list)
	return list, err
}

func (q *bullQueue) Work(ctx context.Context, t Trial) (delivered [][]byte, err error) {
	defer context.AfterFunc(ctx, func() { q.node.cmd.Process.Kill() })()
	err = q.node.roundTrip(nodeCall{Op: "start", Messages: t.Messages, Concurrency: t.Concurrency}, nil)
	if err == nil {
		err = t.Measure(func() error { return q.node.roundTrip(nodeCall{Op: "run"}, nil) })
	}
	if err == nil {
		err = q.node.roundTrip(nodeCall{Op: "stop"}, &delivered)
	}
	return delivered, errors.Join(err, ctx.Err())
}

func (q *bullQueue) Listen(_ context.Context, concurrency int, handle func([]byte)) (func() error, error) {
	q.node.onDelivery.Store(&handle)
	stop := func() error { return q.node.roundTrip(nodeCall{Op: "stop"}, nil) }
	return stop, q.node.roundTrip(nodeCall{Op: "listen", Concurrency: concurrency}, nil)
}

func (q *bullQueue) Unacked(context.Context) (n int, err error) {
	return n, q.node.roundTrip(nodeCall{Op: "unacked"}, &n)
}

func (q *bullQueue) Processes() []int { return []int{q.pid, q.node.cmd.Process.Pid} }

func (q *bullQueue) Close() error { return errors.Join(q.node.stop(), q.redisServer.Close()) }
