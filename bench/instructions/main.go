//go:build unix

// Command instructions counts the instructions that a Redis server executes for
// one message at concurrency 1. Unlike time, the count hardly depends on what
// else the machine does. It needs valgrind. docs/reference/redis.md has results.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/peer"
)

// warmUp is the number of messages in the run that is subtracted.
const warmUp = 50

// A workload sends n messages through q.
type workload func(ctx context.Context, q peer.Queue, n int) error

type trial struct {
	peer     peer.Peer
	run      workload
	settings []string // further arguments of the server
}

var trials = map[string]trial{
	"calls":  {peer: peer.HoldfastRedis(), run: calls},
	"eval":   {peer: peer.HoldfastRedis(), run: calls, settings: []string{"--rename-command", "FCALL", ""}},
	"worker": {peer: peer.HoldfastRedis(), run: worker},
	"asynq":  {peer: peer.Asynq(), run: worker},
}

func main() {
	messages := flag.Int("messages", 300, "messages to count")
	keep := flag.String("profile", "", "keep the last profile in this `file`, for callgrind_annotate")
	flag.Parse() // the arguments select trials
	names := flag.Args()
	if len(names) == 0 {
		names = []string{"calls", "eval", "worker", "asynq"}
	}
	if *messages <= 0 {
		log.Fatal("-messages must be positive")
	}
	fmt.Println(peer.RedisVersion())
	for _, name := range names {
		t, ok := trials[name]
		if !ok {
			log.Fatalf("unknown trial %q; use calls, eval, worker or asynq", name)
		}
		start, err := t.count(warmUp, "")
		if err != nil {
			log.Fatal(err)
		}
		total, err := t.count(warmUp+*messages, *keep)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%-7s %8d instructions per message\n", name, (total-start) / *messages)
	}
}

var summary = regexp.MustCompile(`(?m)^summary: (\d+)`)

// count returns all instructions of a new server that handles n messages.
func (t trial) count(n int, profile string) (int, error) {
	dir, err := os.MkdirTemp("", "instructions")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	if profile == "" {
		profile = filepath.Join(dir, "profile")
	}
	profile, err = filepath.Abs(profile) // the server changes its directory
	if err != nil {
		return 0, err
	}
	if err := t.serve(context.Background(), dir, profile, n); err != nil {
		return 0, err
	}
	text, err := os.ReadFile(profile)
	if err != nil {
		return 0, err
	}
	match := summary.FindSubmatch(text)
	if match == nil {
		return 0, errors.New("the profile has no summary")
	}
	return strconv.Atoi(string(match[1]))
}

// serve runs the workload on a server under callgrind, and stops the server.
func (t trial) serve(ctx context.Context, dir, profile string, n int) (err error) {
	callgrind := []string{"valgrind", "--quiet", "--tool=callgrind", "--callgrind-out-file=" + profile}
	// The server's periodic work would make the count depend on time.
	server, err := peer.StartRedis(ctx, dir, callgrind, append([]string{"--hz", "1"}, t.settings...))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	q, err := t.peer.Open(ctx, filepath.Join(dir, "queue"))
	if err != nil {
		return err
	}
	return errors.Join(t.run(ctx, q, n), q.Close())
}

var payload = []byte(`"` + strings.Repeat("x", load.PayloadBytes-2) + `"`)

// calls enqueues, claims and acks each message with three calls.
func calls(ctx context.Context, q peer.Queue, n int) error {
	c := q.(peer.Claimer)
	for range n {
		if err := c.Enqueue(ctx, payload); err != nil {
			return err
		}
		claims, err := c.Claim(ctx, 1)
		if err != nil {
			return err
		}
		if len(claims) != 1 {
			return fmt.Errorf("claimed %d messages, want 1", len(claims))
		}
		if err := c.Ack(ctx, claims); err != nil {
			return err
		}
	}
	return nil
}

// worker has one producer send the messages to the library's own worker.
func worker(ctx context.Context, q peer.Queue, n int) error {
	t := peer.Trial{Concurrency: 1, Measure: func(f func() error) error { return f() }}
	for range n {
		t.Payloads = append(t.Payloads, payload)
	}
	_, err := q.(peer.Worker).Work(ctx, t)
	return err
}
