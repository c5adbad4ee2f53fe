//go:build unix

// Command backlog measures what one message costs in a v2 store that already
// holds a backlog, and prints a Markdown table. It needs Linux's /proc.
// docs/backlogs.md explains the columns.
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
	"strconv"
	"strings"
	"syscall"
	"time"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// childEnv names the store that a child process opens.
const childEnv = "HOLDFAST_BENCH_OPEN"

func main() {
	if dir := os.Getenv(childEnv); dir != "" {
		if err := openAndClaim(context.Background(), dir); err != nil {
			log.Fatal(err)
		}
		return
	}
	var c config
	flag.StringVar(&c.dir, "dir", ".", "measure in a new directory below this one")
	flag.IntVar(&c.depth, "depth", 100000, "messages in the backlog")
	flag.IntVar(&c.messages, "messages", 2000, "messages to measure per shape")
	flag.BoolVar(&c.collect, "collect", true, "measure the disk use after Collect")
	flag.Parse() // the arguments select shapes

	fmt.Println("| backlog | written KiB | device KiB | garbage KiB | time | empty ms | longest call ms | open + claim | resident MiB | MiB after collect |")
	fmt.Println("| --- |" + strings.Repeat(" ---: |", 9))
	for _, sh := range shapes {
		if flag.NArg() > 0 && !slices.Contains(flag.Args(), sh.name) {
			continue
		}
		r, err := c.measure(context.Background(), sh)
		if err != nil {
			log.Fatalf("%s: %v", sh.name, err)
		}
		row := fmt.Sprintf("| %s | %.0f | %.0f | %.0f | %.2fx | %.1f | %.0f | %.1fx | %.0f | %.0f |", sh.name,
			r.written/1024, r.device/1024, r.garbage/1024, r.seconds/r.emptySeconds, r.emptySeconds*1000,
			r.longest*1000, r.openSeconds/r.emptySeconds, r.residentKiB/1024, r.collected/(1<<20))
		fmt.Println(strings.ReplaceAll(row, "NaN", "–"))
	}
}

type config struct {
	dir             string
	depth, messages int
	collect         bool
}

// cost is what a message takes. NaN means not measured.
type cost struct{ written, device, seconds, longest float64 }

type result struct {
	cost
	garbage, emptySeconds, openSeconds, residentKiB, collected float64
}

// rounds is how often the measurement alternates with an empty store, so that
// both see the same machine.
const rounds = 20

func (c config) measure(ctx context.Context, sh shape) (r result, err error) {
	dir, err := os.MkdirTemp(c.dir, "backlog-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	var stores [2]*holdfast.Store
	for i := range stores {
		if stores[i], err = holdfast.Create(ctx, filepath.Join(dir, strconv.Itoa(i)), nil); err != nil {
			return r, err
		}
		defer stores[i].Close()
	}
	full, empty := stores[0], stores[1]
	if err := sh.fill(ctx, full, c.depth); err != nil {
		return r, err
	}
	device, err := measure.FindDevice(dir)
	before, sizeErr := diskUse(full.Dir())
	if err := errors.Join(err, sizeErr); err != nil {
		return r, err
	}
	syscall.Sync()
	n := max(c.messages/rounds, 2)
	for round := range rounds {
		one, err := sh.cycle(ctx, full, device, c.depth+round*n, n)
		base, baseErr := sh.cycle(ctx, empty, nil, 0, min(n/2, 100))
		if err := errors.Join(err, baseErr); err != nil {
			return r, err
		}
		r.written += one.written / rounds
		r.device += one.device / rounds
		r.seconds += one.seconds / rounds
		r.emptySeconds += base.seconds / rounds
		r.longest = max(r.longest, one.longest)
	}
	after, err := diskUse(full.Dir())
	if err != nil {
		return r, err
	}
	r.garbage = (after - before) / float64(n*rounds)

	if _, err := full.Enqueue(ctx, mainQueue, queue.Message{Payload: payload}); err != nil {
		return r, err
	}
	child := exec.CommandContext(ctx, "/proc/self/exe")
	child.Env, child.Stderr = append(os.Environ(), childEnv+"="+full.Dir()), os.Stderr
	out, err := child.Output()
	if err == nil {
		_, err = fmt.Sscan(string(out), &r.openSeconds, &r.residentKiB)
	}
	if r.collected = math.NaN(); err != nil || !c.collect {
		return r, err
	}
	if _, err := full.Collect(ctx, holdfast.CollectOptions{}); err != nil {
		return r, err
	}
	if report, err := full.Verify(ctx, holdfast.VerifyOptions{}); err != nil || !report.OK {
		return r, fmt.Errorf("verify: %v %v", report.Faults, err)
	}
	r.collected, err = diskUse(full.Dir())
	return r, err
}

// cycle enqueues, claims and acks n messages one by one.
func (sh shape) cycle(ctx context.Context, s queue.Store, device *measure.Device, first, n int) (c cost, err error) {
	count := func(sign float64) {
		written, e := procNumber("io", "wchar:")
		traffic := measure.Traffic{Bytes: math.NaN()}
		if device != nil && e == nil {
			traffic, e = device.Traffic()
		}
		c.written += sign * written / float64(n)
		c.device += sign * traffic.Bytes / float64(n)
		err = errors.Join(err, e)
	}
	timed := func(call func()) {
		if start := time.Now(); err == nil {
			call()
			took := time.Since(start).Seconds()
			c.seconds, c.longest = c.seconds+took/float64(n), max(c.longest, took)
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
	return c, err
}

func claimOne(ctx context.Context, s queue.Store) (queue.Receipt, error) {
	c, err := s.Claim(ctx, mainQueue, queue.ClaimOptions{})
	if err != nil || len(c.Deliveries) != 1 || !bytes.Equal(c.Deliveries[0].Payload, payload) {
		return queue.Receipt{}, cmp.Or(err, errors.New("the claim did not return the payload"))
	}
	return c.Deliveries[0].Receipt, nil
}

// openAndClaim prints the seconds to the first claim and the peak resident KiB.
func openAndClaim(ctx context.Context, dir string) error {
	start := time.Now()
	s, err := holdfast.Open(ctx, dir, nil)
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
