//go:build linux

// Command fleet measures what a message costs when many workers wait for it, and
// what they cost while idle. It prints Markdown tables, which
// docs/internals/waiting.md explains.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// A config is the same for all fleets.
type config struct {
	only     []string // redis, asynq, file or sqlite; empty: all
	dir      string
	idle     time.Duration
	messages int
	interval time.Duration
	delay    time.Duration
	handler  time.Duration
}

func main() {
	if url := os.Getenv(childEnv); url != "" {
		if err := runChild(url); err != nil {
			log.Fatal(err)
		}
		return
	}
	var c config
	flag.StringVar(&c.dir, "dir", ".", "measure in a new directory below this one")
	flag.DurationVar(&c.idle, "idle", 30*time.Second, "how long to measure the idle cost; the workers take half as long to start")
	flag.IntVar(&c.messages, "messages", 100, "messages per fleet")
	flag.DurationVar(&c.interval, "interval", 100*time.Millisecond, "time between two messages")
	flag.DurationVar(&c.delay, "delay", 0, "delay of each message")
	flag.DurationVar(&c.handler, "handler", 0, "how long each handler runs")
	flag.Parse() // the arguments select kinds
	c.only = flag.Args()
	fleets, err := c.run(context.Background(), []int{1, 10, 50, 200}, []int{1, 16})
	if err != nil {
		log.Fatal(err)
	}
	printTables(fleets)
}

// A fleet is a store and the workers that wait for it.
type fleet struct {
	name    string
	workers int
	server  bool // the usage is that of a server, and not of the workers

	enqueue func(ctx context.Context) error
	drained func(ctx context.Context) error // waits until all messages are handled
	usage   func() (usage, error)           // so far
	close   func()

	idle     usage   // per second and worker
	total    usage   // while messages were sent
	seconds  float64 // that this took
	messages int

	latencyFile string        // to which worker processes write; empty with a server
	latency     time.Duration // median, from the start of an enqueue to that of the handler
}

// A usage is an amount of work.
type usage struct {
	scripts  float64
	commands float64 // also those of scripts
	cpu      float64 // seconds
}

func (u usage) minus(v usage) usage {
	return usage{u.scripts - v.scripts, u.commands - v.commands, u.cpu - v.cpu}
}

func (u usage) times(f float64) usage { return usage{u.scripts * f, u.commands * f, u.cpu * f} }

// run measures the idle cost of all fleets at once, because that takes long and
// uses little CPU. It then sends messages to one fleet at a time.
func (c config) run(ctx context.Context, handles, processes []int) (fleets []*fleet, err error) {
	c.dir, err = os.MkdirTemp(c.dir, "fleet-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(c.dir)
	for _, kind := range []struct {
		name  string
		start func(context.Context, int) (*fleet, error)
		sizes []int
	}{
		{"redis", c.startRedis, handles}, {"asynq", c.startAsynq, handles},
		{"file", c.startFile, processes}, {"sqlite", c.startSQLite, processes},
	} {
		if len(c.only) > 0 && !slices.Contains(c.only, kind.name) {
			continue
		}
		for _, n := range kind.sizes {
			f, err := kind.start(ctx, n)
			if err != nil {
				return nil, err
			}
			defer f.close()
			fleets = append(fleets, f)
		}
	}
	if len(fleets) == 0 {
		return nil, fmt.Errorf("%q selects none of redis, asynq, file and sqlite", c.only)
	}
	var all errgroup.Group
	for _, f := range fleets {
		all.Go(func() error { return c.measureIdle(ctx, f) })
	}
	if err := all.Wait(); err != nil {
		return nil, err
	}
	for _, f := range fleets {
		if err := c.measureMessages(ctx, f); err != nil {
			return nil, fmt.Errorf("%s with %d workers: %w", f.name, f.workers, err)
		}
	}
	return fleets, nil
}

// during returns the usage of f while run runs, and how many seconds that took.
func during(f *fleet, run func() error) (usage, float64, error) {
	before, err := f.usage()
	if err != nil {
		return usage{}, 0, err
	}
	began := time.Now()
	if err := run(); err != nil {
		return usage{}, 0, err
	}
	after, err := f.usage()
	return after.minus(before), time.Since(began).Seconds(), err
}

// send sends messages and waits until they are handled. It sends fewer if the
// store cannot keep up, so that a slow disk does not prolong the run.
func (c config) send(ctx context.Context, f *fleet, messages int) (sent int, _ error) {
	tick := time.NewTicker(c.interval)
	defer tick.Stop()
	end := time.Now().Add(time.Duration(messages)*c.interval + time.Second)
	for ; sent < messages && time.Now().Before(end); sent++ {
		if err := f.enqueue(ctx); err != nil {
			return sent, err
		}
		<-tick.C
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return sent, f.drained(ctx)
}

func (c config) measureIdle(ctx context.Context, f *fleet) error {
	if _, err := c.send(ctx, f, 3); err != nil { // loads the scripts
		return err
	}
	time.Sleep(c.idle / 2) // the workers finish starting
	used, seconds, err := during(f, func() error {
		time.Sleep(c.idle)
		return nil
	})
	f.idle = used.times(1 / seconds / float64(f.workers))
	return err
}

func (c config) measureMessages(ctx context.Context, f *fleet) (err error) {
	f.total, f.seconds, err = during(f, func() (err error) {
		f.messages, err = c.send(ctx, f, c.messages)
		return err
	})
	log.Printf("%s, %d workers: %d messages in %.1f s", f.name, f.workers, f.messages, f.seconds)
	if err == nil && !f.server {
		f.latency, err = medianLatency(f.latencyFile, f.messages)
	}
	return err
}

// message returns the usage per message, without the idle cost.
func (f *fleet) message() usage {
	return f.total.minus(f.idle.times(f.seconds * float64(f.workers))).times(1 / float64(f.messages))
}

func printTables(fleets []*fleet) {
	var servers, processes string
	for _, f := range fleets {
		m := f.message()
		if f.server {
			servers += fmt.Sprintf("| %s | %d | %.1f | %.2f | %.2f | %.1f | %.0f |\n",
				f.name, f.workers, m.scripts, m.cpu*1e3, f.idle.scripts, f.idle.commands, f.idle.cpu*1e6)
		} else {
			processes += fmt.Sprintf("| %s | %d | %.2f | %.1f | %.0f |\n", f.name, f.workers, m.cpu*1e3, f.latency.Seconds()*1e3, f.idle.cpu*1e6)
		}
	}
	if servers != "" {
		fmt.Println("| Queue | Workers | Scripts per message | Server ms per message | Idle scripts/s | Idle commands/s | Idle server µs/s |")
		fmt.Println("| --- | ---: | ---: | ---: | ---: | ---: | ---: |")
		fmt.Println(servers)
	}
	if processes != "" {
		fmt.Println("| Engine | Processes | Worker ms per message | Median latency, ms | Idle µs/s |")
		fmt.Println("| --- | ---: | ---: | ---: | ---: |")
		fmt.Println(processes)
	}
}
