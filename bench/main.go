//go:build unix

// Command bench compares Holdfast with other durable queues in interleaved
// trials and prints the results as Markdown.
//
//	go -C bench run . -dir DIR                       on DIR's filesystem
//	go -C bench run . -only one,64 -peers holdfast,goqite
//	go -C bench run . -deep -publish ..
//	go -C bench run . -list
//
// One message is an enqueue, a claim and an ack of 512 bytes of JSON. The run
// fails if a peer loses, alters or duplicates a message. The workload service
// adds a kind, a new unique key, one of 50 groups and 24 hours of retention, and
// also fails if these took no effect. The workloads v1 and v1-tmpfs compare the
// mechanisms of the v1 store with each other.
// HOLDFAST_REDIS_SERVER overrides the valkey-server or redis-server in PATH.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"example.com/holdfast/bench/load"
)

func main() {
	load.Child() // does not return in a child process
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
