//go:build unix

package holdfast_test

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

func init() {
	roles["hand over"] = handOver
}

// Contending writers and readers all get the lock.
func TestHandOvers(t *testing.T) {
	t.Parallel()
	processes, commits := 3, storetest.Sized[uint64](500, 1500)
	s, dir := storetest.New(t, nil)
	st, err := s.Status(t.Context(), queue.StatusOptions{})
	mustDo(t, err)
	last := st.Revision + commits
	children := make([]*testrun.Process, processes)
	for i := range children {
		children[i] = testrun.StartRole(t, "hand over", dir, fmt.Sprint(last))
		children[i].Line(t) // it is ready
	}
	for _, p := range children {
		mustDo(t, p.In.Close())
	}
	owner := map[uint64]int{}
	from, to := uint64(0), last // while all three contend
	reads := 0
	for i, p := range children {
		lines, err := p.Rest()
		if err != nil || len(lines) < 2 {
			t.Fatalf("process %d: %v %q", i, err, lines)
		}
		var own []uint64
		for _, line := range lines[:len(lines)-1] {
			rev, err := strconv.ParseUint(line, 10, 64)
			mustDo(t, err)
			if first, twice := owner[rev]; twice {
				t.Fatalf("revision %d was made by %d and by %d", rev, first, i)
			}
			owner[rev] = i
			own = append(own, rev)
		}
		from, to = max(from, own[0]), min(to, own[len(own)-1])
		n, err := strconv.Atoi(strings.TrimPrefix(lines[len(lines)-1], "reads "))
		mustDo(t, err)
		reads += n
	}
	handOvers, run, longest := 0, 0, 0
	for rev := from; rev <= to; rev++ {
		if _, ok := owner[rev]; !ok {
			t.Fatalf("no process committed revision %d", rev)
		}
		if rev > from && owner[rev] != owner[rev-1] {
			handOvers++
			run = 0
		}
		run++
		longest = max(longest, run)
	}
	t.Logf("%d processes, %d commits, %d hand-overs, %d reads between; the longest run of one holder: %d commits",
		processes, to-from+1, handOvers, reads, longest)
	// The bound is loose because the scheduler decides which waiter runs first.
	if longest > 100 {
		t.Errorf("one process held the lock for %d commits in a row", longest)
	}
	if handOvers == 0 || reads == 0 {
		t.Errorf("%d hand-overs, %d reads", handOvers, reads)
	}
}

// handOver commits and prints revisions up to args[1] while another handle
// reads.
func handOver(args []string) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	last, err := strconv.ParseUint(args[1], 10, 64)
	if err != nil {
		return err
	}
	s, err := holdfast.Open(ctx, args[0], nil)
	if err != nil {
		return err
	}
	reader, err := holdfast.OpenReadOnly(ctx, args[0], nil)
	if err != nil {
		return err
	}
	fmt.Println("ready")
	_, _ = os.Stdin.Read(make([]byte, 1)) // until it is closed
	reads, readErr := 0, make(chan error, 1)
	go func() {
		for {
			_, err := reader.Status(ctx, queue.StatusOptions{})
			if err != nil {
				if ctx.Err() != nil {
					err = nil
				}
				readErr <- err
				return
			}
			reads++
		}
	}()
	for made := uint64(0); made < last; {
		made, err = s.CommitSomething(ctx)
		if err != nil {
			return err
		}
		fmt.Println(made)
	}
	stop()
	err = <-readErr
	fmt.Println("reads", reads)
	return err
}
