//go:build unix

package load

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/bench/peer"
)

// syncCalls lists the system calls counted as syncs.
const syncCalls = "fsync,fdatasync,msync,sync_file_range,syncfs,sync"

// StraceMissing returns the reason strace is unusable, or "" if it works.
func StraceMissing() string {
	if _, err := exec.LookPath("strace"); err != nil {
		return "strace is not installed"
	}
	self, err := os.Executable()
	if err == nil {
		cmd := exec.Command("strace", "-f", "--seccomp-bpf", "-e", "trace="+syncCalls, "-qq", "-o", os.DevNull, self)
		cmd.Env = append(os.Environ(), childEnv+"=") // an invalid config makes the child exit
		err = cmd.Run()
	}
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) || exit.ExitCode() != exitBadConfig {
		return "strace is not permitted"
	}
	return ""
}

// Syncs returns the syncs per message across all of a peer's processes. It
// subtracts a short run from a longer one to exclude opening and closing.
func Syncs(p peer.Peer, npm, base string, workers, messages int) (float64, error) {
	few, err := syncs(p, npm, base, workers, workers)
	if err != nil {
		return 0, err
	}
	many, err := syncs(p, npm, base, workers, workers+messages)
	return float64(many-few) / float64(messages), err
}

func syncs(p peer.Peer, npm, base string, workers, messages int) (int, error) {
	dir, err := os.MkdirTemp(base, "syncs-")
	if err != nil {
		return 0, err
	}
	table := filepath.Join(dir, "strace")
	queue := filepath.Join(dir, "queue")
	if err := os.Mkdir(queue, 0o700); err != nil {
		return 0, err
	}
	o := childConfig{
		Peer: p.Key, Npm: npm, Dir: queue,
		Workload: Workload{Workers: workers},
		Size:     Size{Messages: messages, Limit: time.Hour}, // effectively no time limit
	}
	child, err := startProcess(o, "strace", "-f", "--seccomp-bpf", "-qq", "-c", "-U", "name,calls", "-o", table, "-e", "trace="+syncCalls)
	if err != nil {
		return 0, err
	}
	err = child.begin()
	if err == nil {
		_, err = child.readResult()
	}
	if err = errors.Join(err, child.end()); err != nil {
		return 0, err
	}
	text, err := os.ReadFile(table)
	if err != nil {
		return 0, err
	}
	return countCalls(string(text))
}

// countCalls sums the sync calls in the output of strace -c -U name,calls.
func countCalls(table string) (total int, err error) {
	lines := bufio.NewScanner(strings.NewReader(table))
	names := strings.Split(syncCalls, ",")
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) != 2 || !slices.Contains(names, fields[0]) {
			continue
		}
		n, err := strconv.Atoi(fields[1])
		if err != nil {
			return 0, fmt.Errorf("strace: %w", err)
		}
		total += n
	}
	return total, nil
}
