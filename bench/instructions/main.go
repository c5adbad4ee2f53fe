//go:build unix

// Command instructions counts the instructions that a Redis server executes for
// one message at concurrency 1. Unlike time, the count hardly depends on what
// else the machine does. It needs valgrind. docs/reference/redis.md has results.
//
//	go -C bench run ./instructions -features service calls worker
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

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/peer"
)

// warmUp is the number of messages before counting starts. It uses each group.
const warmUp = load.Groups

// A workload sends the messages through q.
type workload func(ctx context.Context, q peer.Queue, messages []peer.Message) error

type trial struct {
	peer     peer.Peer
	run      workload
	settings []string // further arguments of the server
	features load.Features
}

var trials = map[string]trial{
	"calls":  {peer: peer.HoldfastRedis(), run: calls},
	"eval":   {peer: peer.HoldfastRedis(), run: calls, settings: []string{"--rename-command", "FCALL", ""}},
	"worker": {peer: peer.HoldfastRedis(), run: worker},
	"asynq":  {peer: peer.Asynq(), run: worker},
}

var featureSets = map[string]load.Features{"bare": load.Bare, "retention": load.Retention, "service": load.Service}

func main() {
	messages := flag.Int("messages", 300, "messages to count")
	keep := flag.String("profile", "", "keep the last profile in this `file`, for callgrind_annotate")
	set := flag.String("features", "bare", "what the messages use: bare, retention or service")
	flag.Parse() // the arguments select trials
	names := flag.Args()
	if len(names) == 0 {
		names = []string{"calls", "eval", "worker", "asynq"}
	}
	if *messages <= 0 {
		log.Fatal("-messages must be positive")
	}
	features, ok := featureSets[*set]
	if !ok {
		log.Fatalf("unknown features %q; use bare, retention or service", *set)
	}
	fmt.Println(peer.RedisVersion())
	for _, name := range names {
		t, ok := trials[name]
		if !ok {
			log.Fatalf("unknown trial %q; use calls, eval, worker or asynq", name)
		}
		t.features = features
		total, err := t.count(*messages, *keep)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%-7s %8d instructions per message\n", name, total / *messages)
	}
}

var summary = regexp.MustCompile(`(?m)^summary: (\d+)`)

// count returns the instructions that a new server needs for n messages. If keep
// is not empty, it copies the profile to that file.
func (t trial) count(n int, keep string) (int, error) {
	dir, err := os.MkdirTemp("", "instructions")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	if err := t.serve(context.Background(), dir, n); err != nil {
		return 0, err
	}
	profile, err := os.ReadFile(filepath.Join(dir, "profile.2"))
	if err != nil {
		return 0, fmt.Errorf("does the server's binary have function names? %w", err)
	}
	if keep != "" {
		if err := os.WriteFile(keep, profile, 0o644); err != nil {
			return 0, err
		}
	}
	match := summary.FindSubmatch(profile)
	if match == nil {
		return 0, errors.New("the profile has no summary")
	}
	return strconv.Atoi(string(match[1]))
}

// serve runs a server under callgrind, which writes start-up and warm-up to
// profile.1 in dir, and the next n messages to profile.2.
func (t trial) serve(ctx context.Context, dir string, n int) (err error) {
	callgrind := []string{
		"valgrind", "--quiet", "--tool=callgrind", "--callgrind-out-file=" + filepath.Join(dir, "profile"),
		"--dump-before=echoCommand",
		// The server's periodic work would make the count depend on time.
		"--toggle-collect=serverCron", "--collect-atstart=yes",
	}
	server, stop, err := peer.StartRedis(ctx, dir, callgrind, append([]string{"--hz", "1"}, t.settings...))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	q, err := t.peer.Open(ctx, filepath.Join(dir, "queue"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, q.Close()) }()
	for _, messages := range [][]peer.Message{t.features.Messages(0, warmUp), t.features.Messages(warmUp, n)} {
		if err := t.run(ctx, q, messages); err != nil {
			return err
		}
		if err := server.Echo(ctx, "").Err(); err != nil {
			return err
		}
	}
	return t.features.Check(ctx, t.peer, q.(peer.Worker), warmUp+n)
}

// calls enqueues, claims and acks each message with three calls.
func calls(ctx context.Context, q peer.Queue, messages []peer.Message) error {
	c := q.(peer.Claimer)
	for _, m := range messages {
		if _, err := q.(peer.Worker).Send(ctx, m); err != nil {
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
func worker(ctx context.Context, q peer.Queue, messages []peer.Message) error {
	t := peer.Trial{Messages: messages, Concurrency: 1, Measure: func(f func() error) error { return f() }}
	_, err := q.(peer.Worker).Work(ctx, t)
	return err
}
