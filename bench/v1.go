//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/page"
	"example.com/holdfast/bench/peer"
	v1 "example.com/holdfast/v1"
)

// v1Variants are compared with the first, which the second repeats.
var v1Variants = []struct {
	name    string
	options v1.Options
}{
	{"`off`", v1.Options{Mechanism: v1.Off}},
	{"`off` (A/A control)", v1.Options{Mechanism: v1.Off}},
	{"`require`", v1.Options{Mechanism: v1.Require}},
	{"`require`, claim by no-replace rename", v1.Options{Mechanism: v1.Require, ClaimBy: v1.RenameNoReplace}},
}

// compareV1 measures the v1 variants in interleaved rounds.
func (b *bench) compareV1(ctx context.Context, w load.Workload) (page.Result, error) {
	result := page.Result{Workload: w}
	base := b.base
	skip := ""
	if w.Tmpfs {
		base = b.memory
		if base == "" {
			skip = "no tmpfs"
		}
	}
	for _, v := range v1Variants {
		result.Rows = append(result.Rows, page.Row{Peer: peer.Peer{Name: v.name}, Skip: skip})
	}
	// The differences are small, so use more and shorter rounds. Each variant
	// runs in each position equally often.
	n := len(v1Variants)
	size := b.size
	size.Limit /= 2
	err := measure.Interleave(n, 1+n*b.reps, func(round, i int) error {
		row := &result.Rows[i]
		if row.Skip != "" {
			return nil
		}
		sample, err := v1Trial(ctx, base, v1Variants[i].options, size)
		if errors.Is(err, v1.ErrHelperUnavailable) {
			row.Skip = "not supported here"
			return nil
		}
		if round > 0 { // the first round warms up
			row.Samples = append(row.Samples, sample)
		}
		return err
	})
	return result, err
}

// v1Trial enqueues, loads and acks messages one at a time in a new queue.
func v1Trial(ctx context.Context, base string, o v1.Options, size load.Size) (sample measure.Sample, err error) {
	dir, err := os.MkdirTemp(base, "v1-")
	if err != nil {
		return sample, err
	}
	s, err := v1.OpenOrCreate(dir, &o)
	if err != nil {
		return sample, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	payload := fmt.Appendf(nil, `"%0*d"`, load.PayloadBytes-2, 0)
	for start := time.Now(); sample.Messages < size.Messages && sample.Elapsed <= size.Limit; sample.Messages++ {
		id := fmt.Sprint("message-", sample.Messages)
		if _, err := s.Enqueue(ctx, id, payload); err != nil {
			return sample, err
		}
		claim, err := s.Load(ctx, id, nil)
		if err != nil {
			return sample, err
		}
		if err := s.Ack(ctx, claim); err != nil {
			return sample, err
		}
		sample.Elapsed = time.Since(start)
	}
	return sample, nil
}
