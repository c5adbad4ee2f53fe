//go:build unix

package peer

import "context"

// DirectCall returns a peer whose Enqueue calls the handler. Its latency is the
// benchmark's own.
func DirectCall() Peer {
	return Peer{
		Key: "direct", Name: "reference: direct call", HasListener: true, Only: latencyOnly,
		Open: func(context.Context, string) (Queue, error) { return &directCall{}, nil },
	}
}

type directCall struct{ handle func([]byte) }

func (q *directCall) Enqueue(_ context.Context, payloads ...[]byte) error {
	for _, p := range payloads {
		q.handle(p)
	}
	return nil
}

func (q *directCall) Listen(_ context.Context, _ int, handle func([]byte)) (func() error, error) {
	q.handle = handle
	return func() error { return nil }, nil
}

func (q *directCall) Unacked(context.Context) (int, error) { return 0, nil }

func (q *directCall) Close() error { return nil }

// NodePipe returns a peer whose Node process delivers each payload at once. Its
// latency is what the benchmark adds to BullMQ's.
func NodePipe(pkg string) Peer {
	const script = "const calls = { enqueue: ({ payloads }) => payloads.forEach(deliver) };\n"
	return Peer{
		Key: "pipe", Name: "reference: pipe to Node", HasListener: true, Only: latencyOnly, Missing: Npm(pkg).Missing,
		Open: func(context.Context, string) (Queue, error) {
			n, err := startNode(pkg, ".", script)
			if err != nil {
				return nil, err
			}
			return &nodePipe{n}, nil
		},
	}
}

type nodePipe struct{ node *node }

func (q *nodePipe) Enqueue(_ context.Context, payloads ...[]byte) error {
	return q.node.roundTrip(nodeCall{Op: "enqueue", Payloads: payloads}, nil)
}

func (q *nodePipe) Listen(_ context.Context, _ int, handle func([]byte)) (func() error, error) {
	q.node.onDelivery.Store(&handle)
	return func() error { return nil }, nil
}

func (q *nodePipe) Unacked(context.Context) (int, error) { return 0, nil }

func (q *nodePipe) Processes() []int { return []int{q.node.cmd.Process.Pid} }

func (q *nodePipe) Close() error { return q.node.stop() }
