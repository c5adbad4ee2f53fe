//go:build unix

package worker_test

import (
	"context"
	"fmt"
	"strconv"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

type update struct {
	Offset int    `json:"offset"`
	Chat   int    `json:"chat"`
	Text   string `json:"text"`
}

// updates simulates a chat service that returns the updates after an offset.
func updates(after int) []update {
	var all = []update{{1, 42, "hello"}, {2, 7, "hi"}, {3, 42, "are you there?"}}
	return all[min(after, len(all)):]
}

// A chat bot commits each batch of updates together with the next offset, so a
// crash neither loses nor duplicates an update. Using the chat as the key keeps
// each chat in order without blocking the others.
func Example_chatBotIntake() {
	store, done := openStore()
	defer done()
	inbox := queue.New[update](store, "bot/inbox")
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	intake := func() error {
		cursor, err := store.Cursor(ctx, inbox.Name())
		if err != nil {
			return err
		}
		offset, _ := strconv.Atoi(cursor) // none yet: from the start
		var changes []queue.Change
		for _, u := range updates(offset) {
			changes = append(changes, inbox.Change(u, queue.EnqueueOptions{Key: fmt.Sprint("chat-", u.Chat)}))
			offset = u.Offset
		}
		if changes == nil {
			return nil
		}
		changes = append(changes, queue.CursorChange{Queue: inbox.Name(), Cursor: strconv.Itoa(offset)})
		_, err = store.Update(ctx, changes...)
		return err
	}
	for range 2 { // the second time nothing is new
		if err := intake(); err != nil {
			fmt.Println(err)
			return
		}
	}
	status, err := store.Status(ctx, queue.StatusOptions{Queues: []string{inbox.Name()}})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("taken in:", status.Queues[inbox.Name()].Counters.Enqueued)

	go stopWhenComplete(ctx, store, stop)
	replies := make(chan string, 3)
	o := quick
	o.Concurrency = 4
	err = worker.Run(ctx, inbox, func(_ context.Context, job *worker.Job[update]) error {
		if job.Value.Chat == 42 {
			replies <- job.Value.Text
		}
		return nil
	}, o)
	close(replies)
	for text := range replies {
		fmt.Println("chat 42:", text)
	}
	fmt.Println("ended:", err)
	// Output:
	// taken in: 3
	// chat 42: hello
	// chat 42: are you there?
	// ended: <nil>
}
