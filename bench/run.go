//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"syscall"
	"time"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/page"
	"example.com/holdfast/bench/peer"
)

// warmUpDivisor shortens the warm-up round.
const warmUpDivisor = 4

// idleFor is how long idle traffic is sampled before a workload.
const idleFor = 300 * time.Millisecond

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	o, err := parse(args, stderr)
	if errors.Is(err, flag.ErrHelp) {
		return nil // parse printed the usage
	}
	if err != nil {
		return err
	}
	if o.list {
		printList(stdout, o)
		return nil
	}
	if o.profile != "" {
		f, err := os.Create(o.profile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	b, err := newBench(o, stderr)
	if err != nil {
		return err
	}
	defer b.clean()
	report, err := b.all(ctx)
	if err != nil {
		return err
	}
	var text bytes.Buffer
	page.Write(&text, report)
	if _, err := stdout.Write(text.Bytes()); err != nil || o.publish == "" {
		return err
	}
	return page.Publish(o.publish, report)
}

// A bench holds the state of one run.
type bench struct {
	options
	log    io.Writer
	base   string          // directory on the measured filesystem
	memory string          // directory on tmpfs, if any
	device *measure.Device // nil if unavailable
}

func newBench(o options, log io.Writer) (*bench, error) {
	b := &bench{options: o, log: log}
	var err error
	b.base, err = os.MkdirTemp(o.dir, "holdfast-bench-")
	if err != nil {
		return nil, err
	}
	if dir := measure.Memory(); dir != "" {
		b.memory, err = os.MkdirTemp(dir, "holdfast-bench-")
		if err != nil {
			b.clean()
			return nil, err
		}
	}
	b.device, err = measure.FindDevice(b.base)
	if err != nil {
		b.clean()
		return nil, err
	}
	return b, nil
}

// clean removes the trial directories. Removing them earlier would slow later
// trials: ext4 without a journal scans past recently deleted inodes to create a
// file (recently_deleted in fs/ext4/ialloc.c).
func (b *bench) clean() {
	for _, dir := range []string{b.base, b.memory} {
		if dir == "" {
			continue
		}
		if err := os.RemoveAll(dir); err != nil {
			fmt.Fprintln(b.log, err)
		}
	}
}

func (b *bench) all(ctx context.Context) (page.Report, error) {
	r := page.Report{
		Date: time.Now(), Machine: measure.Machine(b.base, b.device), Reps: b.reps, Size: b.size,
		Server: peer.RedisVersion(), Peers: b.peers, Device: b.device != nil,
	}
	defer func() { fmt.Fprintf(b.log, "%-10s %6.1f s\n", "total", time.Since(r.Date).Seconds()) }()
	for _, w := range b.workloads {
		run := b.measure
		results := &r.Results
		if w.V1 {
			run = b.compareV1
			results = &r.V1
		}
		result, err := run(ctx, w)
		if err != nil {
			return r, fmt.Errorf("%s: %w", w.Key, err)
		}
		*results = append(*results, result)
	}
	var err error
	r.Syncs, err = b.syncs(ctx)
	return r, err
}

// measure sets up each peer, runs interleaved trials of w and checks the peers.
func (b *bench) measure(ctx context.Context, w load.Workload) (result page.Result, err error) {
	began := time.Now()
	result = page.Result{Workload: w, Rows: make([]page.Row, 0, len(b.peers))} // must not reallocate: rows points into it
	base := b.base
	if w.Tmpfs {
		base = b.memory
	}
	if base != "" {
		// Each workload has its own directory, and so its own Redis server.
		base = filepath.Join(base, w.Key)
		if err := os.Mkdir(base, 0o700); err != nil {
			return result, err
		}
	}
	if w.Tmpfs {
		defer os.RemoveAll(base) // frees memory; clean reports a failure
	}
	var fixtures []*load.Fixture
	defer func() {
		for _, f := range slices.Backward(fixtures) {
			err = errors.Join(err, f.Close())
		}
	}()
	var rows []*page.Row // parallel to fixtures
	for _, p := range b.peers {
		if !w.Includes(p) {
			continue
		}
		result.Rows = append(result.Rows, page.Row{Peer: p})
		row := &result.Rows[len(result.Rows)-1]
		row.Skip = w.Skip(p)
		if row.Skip == "" && base == "" {
			row.Skip = "no tmpfs"
		}
		if row.Skip != "" {
			continue
		}
		f, err := load.NewFixture(ctx, w, p, b.npm, base)
		if err != nil {
			return result, fmt.Errorf("%s: %w", p.Key, err)
		}
		fixtures = append(fixtures, f)
		rows = append(rows, row)
		row.StateSize, err = f.StateSize()
		if err != nil {
			return result, fmt.Errorf("%s: %w", p.Key, err)
		}
	}
	if w.Depth > 1000 {
		syscall.Sync() // keep the writeback of a preloaded backlog out of the trials
	}
	filled := time.Since(began)
	device, idle, err := b.idleTraffic(w)
	if err != nil {
		return result, err
	}
	err = measure.Interleave(len(fixtures), b.reps+1, func(round, i int) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		size := b.size
		if round == 0 {
			size.Limit /= warmUpDivisor
			size.Messages = max(1, size.Messages/warmUpDivisor)
		}
		sample, err := fixtures[i].Trial(ctx, size, device, idle)
		if err != nil {
			return fmt.Errorf("%s: %w", rows[i].Peer.Key, err)
		}
		if round > 0 {
			rows[i].Samples = append(rows[i].Samples, sample)
		}
		return nil
	})
	if err != nil {
		return result, err
	}
	for i, f := range fixtures {
		if w.EndToEnd && w.Workers > 1 && w.Features == load.Bare {
			rows[i].ServerMemory, err = f.ServerMemory(ctx, rows[i].Samples[0].Messages)
		}
		// The label lets pprof leave the checks out of a profile.
		pprof.Do(ctx, pprof.Labels("phase", "check"), func(ctx context.Context) {
			err = errors.Join(err, f.Check(ctx))
		})
		if err != nil {
			return result, fmt.Errorf("%s: %w", rows[i].Peer.Key, err)
		}
	}
	fmt.Fprintf(b.log, "%-10s %6.1f s, of which %.1f s to set up\n", w.Key, time.Since(began).Seconds(), filled.Seconds())
	return result, err
}

// idleTraffic returns the device that w uses, if any, and its idle traffic.
func (b *bench) idleTraffic(w load.Workload) (*measure.Device, measure.Traffic, error) {
	if b.device == nil || w.Tmpfs {
		return nil, measure.Traffic{}, nil
	}
	idle, err := b.device.IdleTraffic(idleFor)
	return b.device, idle, err
}

// syncTrials sizes the sync-counting trials, by workload key.
var syncTrials = map[string]struct{ workers, messages int }{"one": {1, 20}, "64": {64, 256}}

// syncs counts each peer's syncs per message, once per entry in syncTrials.
func (b *bench) syncs(ctx context.Context) ([]page.Syncs, error) {
	began := time.Now()
	var list []page.Syncs
	for _, w := range b.workloads {
		n, ok := syncTrials[w.Key]
		if !ok {
			continue
		}
		s := page.Syncs{Workload: w, PerMessage: map[string]float64{}, Skip: load.StraceMissing()}
		for _, p := range b.peers {
			if s.Skip != "" || !w.Includes(p) || w.Skip(p) != "" || p.Key == peer.Control {
				continue
			}
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			var err error
			s.PerMessage[p.Key], err = load.Syncs(p, b.npm, b.base, n.workers, n.messages)
			if err != nil {
				return nil, fmt.Errorf("syncs of %s: %w", p.Key, err)
			}
		}
		list = append(list, s)
	}
	if len(list) > 0 {
		fmt.Fprintf(b.log, "%-10s %6.1f s\n", "syncs", time.Since(began).Seconds())
	}
	return list, nil
}
