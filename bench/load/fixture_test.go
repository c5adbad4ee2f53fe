//go:build unix

package load

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
	"example.com/holdfast/internal/crashtest/testrun"
)

var small = Size{Messages: 6, Limit: time.Hour}

// runFixture sets up a workload, runs two trials and checks the peer.
func runFixture(t *testing.T, w Workload, p peer.Peer) (samples []measure.Sample, err error) {
	t.Helper()
	base := t.TempDir()
	s, err := NewFixture(t.Context(), w, p, "", base)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	for range 2 {
		sample, err := s.Trial(t.Context(), small, nil, measure.Traffic{})
		if err != nil {
			return samples, err
		}
		samples = append(samples, sample)
	}
	return samples, s.Check(t.Context())
}

var kinds = map[string]Workload{
	"one":           {},
	"goroutines":    {Workers: 4},
	"batches":       {Batch: 3},
	"combined":      {Combined: true},
	"combined of 4": {Combined: true, Workers: 4},
	"end to end":    {EndToEnd: true, Workers: 4},
	"pending":       {Depth: 20},
	"claimed":       {Claimed: 1500},
	"opening":       {Depth: 20, Reopen: true},
	"two at once":   {Processes: 2, Workers: 2},
}

func TestFixtures(t *testing.T) {
	fake := func() peer.Peer { return fakePeer("") }
	for _, get := range []func() peer.Peer{peer.Holdfast, peer.Bolt, peer.Goqite, peer.FloorAppend, fake} {
		for name, w := range kinds {
			p := get()
			if !w.Includes(p) || w.Skip(p) != "" || p.Key == "fake" && w.Processes > 1 {
				continue
			}
			t.Run(p.Key+", "+name, func(t *testing.T) {
				samples, err := runFixture(t, w, p)
				if err != nil {
					t.Fatal(err)
				}
				want := w.count(small.Messages) * max(w.Processes, 1)
				if w.Reopen {
					want = 1
				}
				for _, s := range samples {
					if s.Messages != want || s.Elapsed <= 0 {
						t.Errorf("got %d messages in %v, want %d", s.Messages, s.Elapsed, want)
					}
				}
			})
		}
	}
}

func TestLedgerDetectsFaults(t *testing.T) {
	for fault, words := range map[string][]string{
		"loses":        {"a claim found", "were lost"},
		"duplicates":   {"delivered twice", "too many"},
		"alters":       {"was altered"},
		"invents":      {"never enqueued"},
		"forgets acks": {"too many"},
	} {
		for name, w := range kinds {
			if w.Processes > 1 {
				continue // processes cannot share a fake; see TestMerge
			}
			if (w.Depth > 0 || w.Claimed > 0) && fault != "loses" && fault != "forgets acks" {
				continue // these short trials may not reach the faulty message
			}
			t.Run(fault+", "+name, func(t *testing.T) {
				_, err := runFixture(t, w, fakePeer(fault))
				found := false
				for _, word := range words {
					found = found || err != nil && strings.Contains(err.Error(), word)
				}
				if !found {
					t.Errorf("got %v, want one of %q", err, words)
				}
			})
		}
	}
}

func TestLimit(t *testing.T) {
	l := newLedger(0, false)
	s := newSource(l, Size{Messages: 100, Limit: -time.Second})
	if got := len(s.take(3)); got != 3 {
		t.Errorf("first claim: got %d messages, want 3", got)
	}
	if got := len(s.take(3)); got != 0 {
		t.Errorf("after the limit: got %d messages, want none", got)
	}
	s = newSource(l, Size{Messages: 4, Limit: time.Hour})
	if got := len(s.take(3)) + len(s.take(3)) + len(s.take(3)); got != 4 {
		t.Errorf("got %d messages, want 4", got)
	}
}

func TestSyncs(t *testing.T) {
	if why := StraceMissing(); why != "" {
		testrun.Skip(t, why)
	}
	// The floor with a payload object must sync as often as the engine.
	for _, p := range []peer.Peer{peer.FloorObject(), peer.Holdfast()} {
		got, err := Syncs(p, "", t.TempDir(), 1, 4)
		if err != nil || got != 9 {
			t.Errorf("%s: got %v, %v, want 9", p.Key, got, err)
		}
	}
}

func TestTracer(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	if got, want := StraceMissing(), "strace is not installed"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if err := os.WriteFile(dir+"/strace", []byte("#!/bin/sh\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	if got, want := StraceMissing(), "strace is not permitted"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCountCalls(t *testing.T) {
	const table = "syscall              calls\n---------------- ---------\nfsync                   12\n" +
		"fdatasync                3\nopenat                  99\n---------------- ---------\ntotal                  114\n"
	if got, err := countCalls(table); err != nil || got != 15 {
		t.Errorf("got %d, %v, want 15", got, err)
	}
	if got, err := countCalls("fsync many\n"); err == nil {
		t.Errorf("got %d for an invalid count", got)
	}
}

func TestProcessFails(t *testing.T) {
	p, err := startProcess(childConfig{Peer: "bolt", Dir: t.TempDir() + "/missing"})
	if err == nil {
		t.Fatal("the child started", errors.Join(p.end()))
	}
}
