//go:build unix

package peer

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

// forEachPeer runs f as a subtest for every available peer that matches.
func forEachPeer(t *testing.T, match func(Peer) bool, f func(t *testing.T, p Peer)) {
	at := os.Getenv("HOLDFAST_FS_SAFE")
	if at == "" {
		home, _ := os.UserHomeDir() // on error, the npm peer is skipped
		at = filepath.Join(home, ".cache", "holdfast-interop")
	}
	for _, p := range All(at) {
		if !match(p) || p.Key == Control || p.Key == Single {
			continue
		}
		t.Run(p.Key, func(t *testing.T) {
			if p.Missing != "" {
				if p.Missing == withoutCgo || p.Missing == withoutWaitAOF { // a choice, not a missing tool
					t.Skip(p.Missing)
				}
				testrun.Skip(t, p.Missing)
			}
			f(t, p)
		})
	}
}

func isClaimer(p Peer) bool { return p.Only == nil || slices.Contains(p.Only, "one") }

func open(t *testing.T, p Peer, dir string) Queue {
	t.Helper()
	q, err := p.Open(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func text(n int) []byte { return fmt.Appendf(nil, `{"n":%d}`, n) }

func payloads(claims []Claim) (list []string) {
	for _, c := range claims {
		list = append(list, string(c.Payload))
	}
	return list
}

// TestCalls checks FIFO delivery and message counts for every peer.
func TestCalls(t *testing.T) {
	forEachPeer(t, isClaimer, func(t *testing.T, p Peer) {
		ctx := t.Context()
		q := open(t, p, t.TempDir()).(Claimer)
		left := func(want int) {
			t.Helper()
			if got, err := q.Unacked(ctx); err != nil || got != want {
				t.Errorf("left: got %d, %v, want %d", got, err, want)
			}
		}
		got := func(what string, claims []Claim, err error, want ...string) {
			t.Helper()
			if list := payloads(claims); err != nil || !slices.Equal(list, want) {
				t.Errorf("%s: got %q, %v, want %q", what, list, err, want)
			}
		}
		if err := q.Enqueue(ctx, text(1)); err != nil {
			t.Fatal(err)
		}
		if err := q.Enqueue(ctx, text(2), text(3), text(4)); err != nil {
			t.Fatal(err)
		}
		left(4)
		first, err := q.Claim(ctx, 1)
		got("one claim", first, err, string(text(1)))
		left(4)
		next, err := q.AckAndClaim(ctx, first, 2)
		got("ack and claim", next, err, string(text(2)), string(text(3)))
		left(3)
		if err := q.Ack(ctx, next); err != nil {
			t.Error(err)
		}
		left(1)
		last, err := q.Claim(ctx, 5)
		got("more than available", last, err, string(text(4)))
		if err := q.Ack(ctx, last); err != nil {
			t.Error(err)
		}
		left(0)
		none, err := q.Claim(ctx, 1)
		got("an empty queue", none, err)
		if v, ok := q.(Verifier); ok {
			if err := v.Verify(ctx); err != nil {
				t.Error(err)
			}
		}
		if err := q.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestReopen(t *testing.T) {
	forEachPeer(t, isClaimer, func(t *testing.T, p Peer) {
		if p.Floor {
			t.Skip("the baseline stores no messages")
		}
		ctx, dir := t.Context(), t.TempDir()
		q := open(t, p, dir).(Claimer)
		if err := errors.Join(q.Enqueue(ctx, text(7)), q.Close()); err != nil {
			t.Fatal(err)
		}
		if p.Warm != nil {
			if err := p.Warm(ctx); err != nil {
				t.Fatal(err)
			}
		}
		q = open(t, p, dir).(Claimer)
		claims, err := q.Claim(ctx, 1)
		if list := payloads(claims); err != nil || !slices.Equal(list, []string{string(text(7))}) {
			t.Errorf("got %q, %v", list, err)
		}
		if err := q.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestPreload(t *testing.T) {
	forEachPeer(t, isClaimer, func(t *testing.T, p Peer) {
		if p.Preload == nil {
			t.Skip("no Preload")
		}
		ctx, dir := t.Context(), t.TempDir()
		if err := p.Preload(dir, [][]byte{text(1)}); err != nil {
			t.Fatal(err)
		}
		q := open(t, p, dir).(Claimer)
		claims, err := q.Claim(ctx, 1)
		if err != nil || len(claims) != 1 || string(claims[0].Payload) != string(text(1)) {
			t.Fatalf("got %q, %v", payloads(claims), err)
		}
		if err := q.Ack(ctx, claims); err != nil {
			t.Error(err)
		}
		if n, err := q.Unacked(ctx); err != nil || n != 0 {
			t.Errorf("left: %d, %v", n, err)
		}
		if err := q.Close(); err != nil {
			t.Error(err)
		}
	})
}

// TestWork checks that the timed interval covers every delivery and ack, and
// that a worker can be restarted.
func TestWork(t *testing.T) {
	forEachPeer(t, func(p Peer) bool { return p.HasWorker }, func(t *testing.T, p Peer) {
		ctx, q := t.Context(), open(t, p, t.TempDir())
		defer q.Close()
		want := [][]byte{text(1), text(2), text(3), text(4), text(5)}
		unacked := func(want int) {
			if got, err := q.Unacked(ctx); err != nil || got != want {
				t.Errorf("unacked: got %d, %v, want %d", got, err, want)
			}
		}
		var messages []Message
		for _, p := range want {
			messages = append(messages, Message{Payload: p})
		}
		for _, concurrency := range []int{1, 8} {
			got, err := q.(Worker).Work(ctx, Trial{messages, concurrency, func(f func() error) error {
				defer unacked(0)
				return f()
			}})
			slices.SortFunc(got, bytes.Compare)
			if err != nil || !slices.EqualFunc(got, want, bytes.Equal) {
				t.Fatalf("got %q, %v, want %q", got, err, want)
			}
		}
		if err := q.Enqueue(ctx, want...); err != nil {
			t.Fatal(err)
		}
		unacked(len(want))
	})
}

// TestFeatures checks that each adapter retains a completed message and holds its
// unique key, but no other.
func TestFeatures(t *testing.T) {
	forEachPeer(t, func(p Peer) bool { return p.HasWorker }, func(t *testing.T, p Peer) {
		ctx, q := t.Context(), open(t, p, t.TempDir()).(workerQueue)
		defer q.Close()
		m := Message{Payload: text(1), Retention: 24 * time.Hour, Kind: Kind, Unique: "first", Group: "tenant"}
		if _, err := q.Work(ctx, Trial{[]Message{m}, 1, func(f func() error) error { return f() }}); err != nil {
			t.Fatal(err)
		}
		got, err := q.Retained(ctx)
		if err != nil || len(got) != 1 || got[0].Kind != Kind || (got[0].Group == m.Group) == p.NoGroups {
			t.Errorf("retained: got %+v, %v", got, err)
		}
		if added, err := q.Send(ctx, m); err != nil || added {
			t.Errorf("the same key: got %v, %v, want false", added, err)
		}
		m.Payload = text(2)
		m.Unique = "second"
		if added, err := q.Send(ctx, m); err != nil || !added {
			t.Errorf("another key: got %v, %v, want true", added, err)
		}
	})
}

// TestListen checks that a worker on another handle receives and acks a message.
func TestListen(t *testing.T) {
	forEachPeer(t, func(p Peer) bool { return p.HasListener }, func(t *testing.T, p Peer) {
		t.Parallel() // some peers poll once a second
		ctx, q := t.Context(), open(t, p, t.TempDir())
		defer q.Close()
		got := make(chan []byte, 1)
		stop, err := q.(Listener).Listen(ctx, 2, func(p []byte) { got <- p })
		if err != nil {
			t.Fatal(err)
		}
		if err := q.Enqueue(ctx, text(1)); err != nil {
			t.Error(err)
		} else if p := <-got; !bytes.Equal(p, text(1)) {
			t.Errorf("got %q, want %q", p, text(1))
		}
		if err := errors.Join(AwaitEmpty(ctx, q), stop()); err != nil {
			t.Error(err)
		}
	})
}

func TestRedisServer(t *testing.T) {
	if why := redisMissing(); why != "" {
		testrun.Skip(t, why)
	}
	ctx, q := t.Context(), open(t, Redis(), t.TempDir()).(*redisQueue)
	defer q.Close()
	if err := q.Enqueue(ctx, make([]byte, 100_000)); err != nil {
		t.Fatal(err)
	}
	if n, err := q.ServerMemory(ctx); err != nil || n < 100_000 || n > 150_000 {
		t.Errorf("memory: got %d, %v, want a little over 100,000", n, err)
	}
	if d, err := q.ServerCPU(ctx); err != nil || d <= 0 {
		t.Errorf("CPU time: got %v, %v", d, err)
	}
	// The next peer joins the same server and must notice the weaker setting.
	if err := q.c.ConfigSet(ctx, "appendfsync", "everysec").Err(); err != nil {
		t.Fatal(err)
	}
	if _, err := Asynq().Open(ctx, t.TempDir()); err == nil || !strings.Contains(err.Error(), "appendfsync") {
		t.Errorf("got %v, want an error about appendfsync", err)
	}
}

func TestForeignClaim(t *testing.T) {
	q := open(t, Bolt(), t.TempDir()).(Claimer)
	defer q.Close()
	if err := q.Ack(t.Context(), []Claim{{token: 7}}); !errors.Is(err, errForeign) {
		t.Errorf("got %v, want %v", err, errForeign)
	}
}
