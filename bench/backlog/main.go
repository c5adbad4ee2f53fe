//go:build unix

// Command backlog measures what one message costs in a store that already
// holds a backlog, and prints a Markdown table. It needs Linux's /proc.
// docs/internals/backlogs.md explains the columns.
package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	_ "github.com/ncruces/go-sqlite3/driver" // for sqlite:PATH

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// childEnv names the store that a child process opens.
const childEnv = "HOLDFAST_BENCH_OPEN"

func main() {
	if url := os.Getenv(childEnv); url != "" {
		if err := openAndClaim(context.Background(), url); err != nil {
			log.Fatal(err)
		}
		return
	}
	var c config
	flag.StringVar(&c.dir, "dir", ".", "measure in a new directory below this one")
	flag.StringVar(&c.engine, "engine", "file", "file, sqlite or redis; the last starts a server")
	flag.IntVar(&c.depth, "depth", 100000, "messages in the backlog")
	flag.IntVar(&c.messages, "messages", 2000, "most messages to measure per shape")
	flag.BoolVar(&c.collect, "collect", true, "measure the disk use after Collect")
	flag.Parse() // the arguments select shapes

	selected := slices.DeleteFunc(shapes, func(sh shape) bool { return flag.NArg() > 0 && !slices.Contains(flag.Args(), sh.name) })
	if len(selected) < flag.NArg() {
		log.Fatal("unknown shape; see shapes.go for the names")
	}
	trials, err := c.run(context.Background(), selected)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("| backlog | messages | written KiB | device KiB | garbage KiB | time | empty ms | longest call ms | open + claim | resident MiB | collected MiB | limit MiB | collect hold ms |")
	fmt.Println("| --- |" + strings.Repeat(" ---: |", 12))
	for _, t := range trials {
		fmt.Println(t.row())
	}
}

type config struct {
	engine, dir     string
	server          *redistest.Server
	depth, messages int
	collect         bool
}

// url returns the address of the named store.
func (c config) url(name string) string {
	switch c.engine {
	case "sqlite":
		return "sqlite:" + filepath.Join(c.dir, name)
	case "redis":
		return c.server.URL(name)
	}
	return filepath.Join(c.dir, name)
}

// run takes all shapes through one phase before it starts the next. Deleting
// files slows some filesystems for minutes, so that comes last.
func (c config) run(ctx context.Context, shapes []shape) (trials []*trial, err error) {
	c.dir, err = os.MkdirTemp(c.dir, "backlog-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(c.dir)
	switch c.engine {
	case "file", "sqlite":
	case "redis":
		c.server, err = redistest.Launch(c.dir, redistest.Options{})
		if err != nil {
			return nil, err
		}
		defer c.server.Kill()
	default:
		return nil, fmt.Errorf("unknown engine %q", c.engine)
	}
	for _, sh := range shapes {
		trials = append(trials, &trial{config: c, shape: sh, garbage: math.NaN(), collected: math.NaN(), limit: math.NaN(), collectHold: math.NaN()})
	}
	phases := []func(*trial, context.Context, queue.Store) error{(*trial).prepare, (*trial).measure}
	if c.collect && c.engine == "file" {
		phases = append(phases, (*trial).measureCollect)
	}
	for i, phase := range phases {
		for _, t := range trials {
			s, err := storeurl.OpenOrCreate(ctx, c.url(t.name), nil)
			if err == nil {
				err = errors.Join(phase(t, ctx, s), s.Close())
			}
			if err != nil {
				return nil, fmt.Errorf("%s: %w", t.name, err)
			}
			log.Printf("phase %d of %d: %s", i+1, len(phases), t.name)
		}
	}
	return trials, nil
}

// cost holds the totals for a number of messages. NaN means not measured.
type cost struct{ messages, written, device, seconds, longest float64 }

func (c cost) mean() float64 { return c.seconds / c.messages }

// trial measures one shape and holds the results.
type trial struct {
	config
	shape
	full, empty                       cost
	garbage, openSeconds, residentKiB float64
	collected, limit, collectHold     float64
}

func (t *trial) row() string {
	n := t.full.messages
	empty := t.empty.mean()
	row := fmt.Sprintf("| %s | %.0f | %.1f | %.0f | %.0f | %.2fx | %.1f | %.0f | %.1fx | %.0f | %.0f | %.0f | %.0f |", t.name, n,
		t.full.written/n/1024, t.full.device/n/1024, t.garbage/n/1024, t.full.mean()/empty, empty*1000,
		t.full.longest*1000, t.openSeconds/empty, t.residentKiB/1024, t.collected/(1<<20), t.limit/(1<<20), t.collectHold*1000)
	return strings.ReplaceAll(row, "NaN", "–")
}

func (t *trial) prepare(ctx context.Context, s queue.Store) error {
	batch := rules.MaxUpdate
	if t.server != nil {
		batch = 1000 // a longer script may exceed the server's busy-reply-threshold
	}
	return t.fill(ctx, s, t.depth, batch)
}

// The measurement alternates with an empty store, so that both see the same
// machine. It stops early if the index has not changed for steadyMessages,
// because then there is no compaction to average over.
const (
	roundMessages      = 40
	emptyRoundMessages = 16
	steadyMessages     = 2000
)

func (t *trial) measure(ctx context.Context, full queue.Store) error {
	empty, err := storeurl.Create(ctx, t.url(t.name+"-empty"), nil)
	if err != nil {
		return err
	}
	defer empty.Close()
	device, err := measure.FindDevice(t.dir)
	files, isFile := full.(*holdfast.Store)
	var before, after float64
	if err == nil && isFile {
		before, err = diskUse(files.Dir())
	}
	syscall.Sync()
	var objects uint64
	for done, steady := 0, 0; err == nil && done < t.messages && steady < steadyMessages; done += roundMessages {
		err = errors.Join(
			t.cycle(ctx, full, device, t.depth+done, roundMessages, &t.full),
			t.cycle(ctx, empty, nil, 0, emptyRoundMessages, &t.empty),
		)
		steady += roundMessages
		if isFile && filestore.Of(files).Stats().IndexObjects != objects {
			steady = 0
			objects = filestore.Of(files).Stats().IndexObjects
		}
	}
	if err == nil && isFile {
		after, err = diskUse(files.Dir())
		t.garbage = after - before
	}
	if err != nil {
		return err
	}
	return t.measureOpen(ctx, full)
}

// measureOpen opens the store and claims a message in a new process.
func (t *trial) measureOpen(ctx context.Context, s queue.Store) error {
	if _, err := s.Enqueue(ctx, mainQueue, queue.Message{Payload: payload}); err != nil {
		return err
	}
	child := exec.CommandContext(ctx, "/proc/self/exe")
	child.Env = append(os.Environ(), childEnv+"="+t.url(t.name))
	child.Stderr = os.Stderr
	out, err := child.Output()
	if err == nil {
		_, err = fmt.Sscan(string(out), &t.openSeconds, &t.residentKiB)
	}
	return err
}

// recordBytes is a lower bound for the records of one message, outcome or queue.
const recordBytes = 200

// measureCollect finds the disk use after Collect and its limit: twice the live
// data, plus the reserve and 4 MiB.
func (t *trial) measureCollect(ctx context.Context, s queue.Store) error {
	report, err := filestore.Of(s.(*holdfast.Store)).Collect(ctx, filestore.CollectOptions{})
	status, statusErr := s.Status(ctx, queue.StatusOptions{})
	if err := errors.Join(err, statusErr); err != nil {
		return err
	}
	live := t.depth * t.extraBytes
	for _, q := range status.Queues {
		live += recordBytes + int(q.Unacked()+q.Failed)*(recordBytes+len(payload))
	}
	t.limit = float64(2*live + int(report.ReserveBytes) + 4<<20)
	t.collectHold = report.LongestHold.Seconds()
	t.collected, err = diskUse(t.url(t.name))
	return err
}

// cycle enqueues, claims and acks n messages one by one, and adds their cost to c.
func (sh shape) cycle(ctx context.Context, s queue.Store, device *measure.Device, first, n int, c *cost) (err error) {
	count := func(sign float64) {
		written, e := procNumber("io", "wchar:")
		traffic := measure.Traffic{Bytes: math.NaN()}
		if device != nil && e == nil {
			traffic, e = device.Traffic()
		}
		c.written += sign * written
		c.device += sign * traffic.Bytes
		err = errors.Join(err, e)
	}
	timed := func(call func()) {
		if start := time.Now(); err == nil {
			call()
			took := time.Since(start).Seconds()
			c.seconds += took
			c.longest = max(c.longest, took)
		}
	}
	count(-1)
	for i := range n {
		var receipt queue.Receipt
		timed(func() { _, err = s.Enqueue(ctx, mainQueue, sh.newMessage(first+i)) })
		timed(func() { receipt, err = claimOne(ctx, s) })
		timed(func() { err = s.Ack(ctx, receipt) })
	}
	count(1)
	c.messages += float64(n)
	return err
}

func claimOne(ctx context.Context, s queue.Store) (queue.Receipt, error) {
	c, err := s.Claim(ctx, mainQueue, queue.ClaimOptions{})
	if err != nil || len(c.Deliveries) != 1 || !bytes.Equal(c.Deliveries[0].Payload, payload) {
		return queue.Receipt{}, cmp.Or(err, errors.New("the claim did not return the payload"))
	}
	return c.Deliveries[0].Receipt, nil
}

// openAndClaim prints the seconds to the first claim and the peak resident KiB.
func openAndClaim(ctx context.Context, url string) error {
	start := time.Now()
	s, err := storeurl.Open(ctx, url, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	if _, err := claimOne(ctx, s); err != nil {
		return err
	}
	took := time.Since(start)
	resident, err := procNumber("status", "VmHWM:")
	fmt.Println(took.Seconds(), resident)
	return err
}

func procNumber(file, label string) (n float64, err error) {
	text, err := os.ReadFile("/proc/self/" + file)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), label)
	_, err = fmt.Sscan(rest, &n)
	return n, err
}

// diskUse returns the allocated bytes below dir.
func diskUse(dir string) (total float64, err error) {
	err = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			total += float64(info.Sys().(*syscall.Stat_t).Blocks) * 512
		}
		return err
	})
	return total, err
}
