//go:build unix

package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/peer"
)

// options holds the parsed flags.
type options struct {
	dir       string
	npm       string
	publish   string
	profile   string
	reps      int
	size      load.Size
	list      bool
	peers     []peer.Peer
	workloads []load.Workload
}

func parse(args []string, stderr io.Writer) (options, error) {
	var o options
	fs := flag.NewFlagSet("bench", flag.ContinueOnError)
	fs.SetOutput(stderr)
	fs.StringVar(&o.dir, "dir", ".", "parent of the temporary directory; selects the filesystem to measure")
	fs.StringVar(&o.npm, "package", defaultNpm(), "directory into which .ci/npm installed the npm packages")
	fs.StringVar(&o.publish, "publish", "", "also update the result pages and the chart in this checkout")
	fs.StringVar(&o.profile, "cpuprofile", "", "write a CPU profile to this file")
	fs.IntVar(&o.reps, "reps", 5, "trials of each peer in each workload")
	fs.IntVar(&o.size.Messages, "messages", 1000, "maximum messages per goroutine in a trial")
	fs.DurationVar(&o.size.Limit, "limit", 250*time.Millisecond, "time limit of a trial, except end to end")
	fs.BoolVar(&o.list, "list", false, "list the workloads and peers")
	only := fs.String("only", "", "workloads, separated by commas; empty: all")
	peers := fs.String("peers", "", "peers, separated by commas; empty: all")
	deep := fs.Bool("deep", false, "add a workload with a million pending messages (takes minutes)")
	if err := fs.Parse(args); err != nil {
		return o, err
	}
	if fs.NArg() > 0 || o.reps < 1 || o.size.Messages < 1 || o.size.Limit <= 0 {
		return o, fmt.Errorf("bench takes only flags, and -reps, -messages and -limit must be positive")
	}
	dir, err := filepath.Abs(o.dir)
	if err != nil {
		return o, err
	}
	o.dir = dir
	workloads := slices.DeleteFunc(load.All(), func(w load.Workload) bool { return w.Deep && !*deep })
	o.workloads, err = pick(workloads, *only, func(w load.Workload) string { return w.Key })
	if err != nil {
		return o, err
	}
	o.peers, err = pick(peer.All(o.npm), *peers, func(p peer.Peer) string { return p.Key })
	return o, err
}

// pick filters all by a comma-separated list of keys. An empty list keeps all.
func pick[T any](all []T, list string, key func(T) string) ([]T, error) {
	if list == "" {
		return all, nil
	}
	keys := strings.Split(list, ",")
	for _, k := range keys {
		if !slices.ContainsFunc(all, func(t T) bool { return key(t) == k }) {
			return nil, fmt.Errorf("unknown name %q; see -list", k)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(t T) bool { return !slices.Contains(keys, key(t)) }), nil
}

// defaultNpm returns the directory where `make interop` installs the package.
func defaultNpm() string {
	if dir := os.Getenv("HOLDFAST_FS_SAFE"); dir != "" {
		return dir
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	return filepath.Join(home, ".cache", "holdfast-interop")
}

func printList(w io.Writer, o options) {
	fmt.Fprintln(w, "workloads:")
	for _, l := range o.workloads {
		fmt.Fprintf(w, "  %-16s %s\n", l.Key, l.Title)
	}
	fmt.Fprintln(w, "peers:")
	for _, p := range o.peers {
		fmt.Fprintf(w, "  %-16s %s", p.Key, p.Name)
		if p.Missing != "" {
			fmt.Fprintf(w, " (skipped: %s)", p.Missing)
		}
		fmt.Fprintln(w)
	}
}
