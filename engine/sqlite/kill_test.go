package sqlite

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/queue"
)

// work enqueues and processes messages until it is killed, and prints each
// confirmed step. Processing moves a message to the queue "done" in one commit.
func work(args []string) error {
	ctx := context.Background()
	s, err := OpenOrCreate(ctx, args[0], nil)
	for err == nil {
		id := newToken()
		if err := s.add(id); err != nil {
			return err
		}
		fmt.Println("enqueued", id)
		var got queue.Claimed
		got, err = s.Claim(ctx, "q", queue.ClaimOptions{Lease: time.Hour})
		for _, d := range got.Deliveries {
			fmt.Println("claimed", d.Receipt.ID)
			done := queue.Message{ID: d.Receipt.ID, Payload: d.Payload}
			if _, err = s.Update(ctx, queue.AckChange{Receipt: d.Receipt}, queue.EnqueueChange{Queue: "done", Message: done}); err == nil {
				fmt.Println("finished", done.ID)
			}
		}
	}
	return err
}

// audit checks that every message has got at least as far as was confirmed, and
// that none was duplicated or claimed twice.
func audit(ctx context.Context, s *Store, confirmed []string) error {
	seen := map[string]bool{}
	for _, line := range confirmed {
		step, id, _ := strings.Cut(line, " ")
		live, _ := s.Show(ctx, "q", id)
		done, _ := s.Show(ctx, "done", id)
		if seen[line] || len(live)+len(done) != 1 ||
			live != nil && (step == "finished" || step == "claimed" && live[0].State != queue.Processing) {
			return fmt.Errorf("%s (repeated: %v), but the store has %+v", line, seen[line], append(live, done...))
		}
		seen[line] = true
	}
	return s.Verify(ctx)
}

func TestEightProcessesUnderSIGKILL(t *testing.T) {
	ctx, path, rng := t.Context(), newPath(t), rand.New(rand.NewPCG(newSeed(t), 0))
	var confirmed []string
	// Each round ends with all processes dead, so the next has to recover the log.
	for range depth(2, 25) {
		var processes [8]*reexec.Process
		for i := range processes {
			processes[i] = reexec.Start(t, "work", path)
		}
		for range depth(8, 32) {
			i := rng.IntN(len(processes))
			confirmed = append(confirmed, processes[i].KillAtRandom(t, rng, 10, 100)...)
			processes[i] = reexec.Start(t, "work", path)
		}
		for _, p := range processes {
			confirmed = append(confirmed, p.KillAtRandom(t, rng, 10, 100)...)
		}
	}
	t.Logf("%d confirmed steps", len(confirmed))
	s := openStore(t, path, nil)
	must(t, audit(ctx, s, confirmed))

	// The audit notices the loss of the latest commit.
	must(t, s.Close())
	must(t, openStore(t, path, nil).add("last"))
	damaged := crashCopy(t, path)
	must(t, os.Remove(damaged+"-wal"))
	if audit(ctx, openStore(t, damaged, nil), []string{"enqueued last"}) == nil {
		t.Error("the audit passed without the log")
	}
}
