//go:build unix

package peer

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
)

//go:embed npm.mjs
var npmScript string

// Npm returns a peer that drives the hard-link npm package over a pipe to Node.
// pkg/node_modules must hold the package and node; see .ci/npm.
func Npm(pkg string) Peer {
	n := &npm{pkg: pkg}
	p := Peer{
		Key: "npm", Name: "hard-link npm package",
		Config: "@openclaw/fs-safe in a Node process, driven over a pipe, which adds about 0.1 ms per call. " +
			"It claims only by ID, so the benchmark passes the ID it enqueued or lists the directory. Backlogs are written directly as files.",
		Open: n.open, Warm: n.warm, Preload: preloadNpm,
		NoBatch: true, MaxDepth: 100_000,
	}
	if _, err := os.Stat(npmNode(pkg)); pkg == "" || err != nil {
		p.Missing = "not installed; see -package"
	}
	return p
}

func npmNode(pkg string) string { return filepath.Join(pkg, "node_modules", ".bin", "node") }

// An npm starts Node processes and holds the one that warm starts early.
type npm struct {
	pkg  string
	idle atomic.Pointer[node]
}

func (n *npm) warm(context.Context) error {
	p, err := startNode(n.pkg, ".", npmScript)
	if err == nil {
		n.idle.Store(p)
	}
	return err
}

func (n *npm) open(_ context.Context, dir string) (Queue, error) {
	p := n.idle.Swap(nil)
	if p == nil {
		var err error
		p, err = startNode(n.pkg, ".", npmScript)
		if err != nil {
			return nil, err
		}
	}
	q := &npmQueue{p: p, dir: filepath.Join(dir, "queue"), prefix: fmt.Sprintf("m-%d-", os.Getpid())}
	if err := p.roundTrip(nodeCall{Op: "open", Dir: q.dir}, nil); err != nil {
		return nil, errors.Join(err, q.Close())
	}
	return q, nil
}

type npmQueue struct {
	p      *node
	dir    string
	prefix string // makes names unique across processes
	made   atomic.Uint64

	mu    sync.Mutex
	names []string // known pending messages, oldest first
}

func (q *npmQueue) Enqueue(_ context.Context, payloads ...[]byte) error {
	for _, p := range payloads {
		name := fmt.Sprint(q.prefix, q.made.Add(1))
		if err := q.p.roundTrip(nodeCall{Op: "enqueue", Name: name, Entry: p}, nil); err != nil {
			return err
		}
		q.mu.Lock()
		q.names = append(q.names, name)
		q.mu.Unlock()
	}
	return nil
}

// take removes and returns up to n pending names. It lists the directory if
// none are known.
func (q *npmQueue) take(n int) ([]string, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.names) == 0 {
		if err := q.p.roundTrip(nodeCall{Op: "list"}, &q.names); err != nil {
			return nil, err
		}
	}
	n = min(n, len(q.names))
	taken := q.names[:n]
	q.names = q.names[n:]
	return taken, nil
}

func (q *npmQueue) Claim(_ context.Context, n int) ([]Claim, error) {
	names, err := q.take(n)
	if err != nil {
		return nil, err
	}
	var got []Claim
	for _, name := range names {
		var payload json.RawMessage
		if err := q.p.roundTrip(nodeCall{Op: "claim", Name: name}, &payload); err != nil {
			return nil, err
		}
		got = append(got, Claim{Payload: payload, token: name})
	}
	return got, nil
}

func (q *npmQueue) Ack(_ context.Context, claims []Claim) error {
	names, err := tokens[string](claims)
	for _, name := range names {
		err = errors.Join(err, q.p.roundTrip(nodeCall{Op: "ack", Name: name}, nil))
	}
	return err
}

func (q *npmQueue) AckAndClaim(ctx context.Context, claims []Claim, n int) ([]Claim, error) {
	if err := q.Ack(ctx, claims); err != nil {
		return nil, err
	}
	return q.Claim(ctx, n)
}

func (q *npmQueue) Unacked(context.Context) (n int, err error) {
	entries, err := os.ReadDir(q.dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			n++
		}
	}
	return n, err
}

func (q *npmQueue) Processes() []int { return []int{q.p.cmd.Process.Pid} }

func (q *npmQueue) Close() error { return q.p.stop() }

// preloadNpm writes message files in the package's format without syncing.
func preloadNpm(dir string, payloads [][]byte) error {
	dir = filepath.Join(dir, "queue")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for i, p := range payloads {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("backlog-%d.json", i)), p, 0o600); err != nil {
			return err
		}
	}
	return nil
}
