//go:build unix

// Chatbot replies to chat messages in order and under a rate limit. It can be
// killed at any time. README.md explains the code.
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	_ "github.com/ncruces/go-sqlite3/driver" // for sqlite:PATH

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/examples/chatbot/chatapi"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

// An Update is a message from a user.
type Update struct {
	ID   int64  `json:"id"`
	Chat int64  `json:"chat"`
	Text string `json:"text"`
}

type bot struct {
	api   string // base URL
	store queue.Store
	inbox queue.Queue[Update]
}

func (b *bot) fetch(ctx context.Context, cursor string) ([]Update, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, "GET", b.api+"/updates?after="+cursor, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("get updates: %s", resp.Status)
	}
	var updates []Update
	err = json.NewDecoder(resp.Body).Decode(&updates)
	return updates, err
}

func (b *bot) receive(ctx context.Context) error {
	name := b.inbox.Name()
	cursor, err := b.store.Cursor(ctx, name)
	if err != nil {
		return err
	}
	updates, err := b.fetch(ctx, cursor)
	if err != nil || len(updates) == 0 {
		return err
	}
	var changes []queue.Change
	for _, u := range updates {
		changes = append(changes, b.inbox.Change(u, queue.EnqueueOptions{
			Key:      fmt.Sprint("chat-", u.Chat),
			Unique:   fmt.Sprint(u.ID),
			IfExists: queue.Keep,
		}))
		cursor = fmt.Sprint(u.ID)
	}
	changes = append(changes, queue.CursorChange{Queue: name, Cursor: cursor})
	_, err = b.store.Update(ctx, changes...)
	return err
}

func (b *bot) reply(ctx context.Context, job *worker.Job[Update]) error {
	u := job.Value
	body, err := json.Marshal(map[string]any{"chat": u.Chat, "text": "You said: " + u.Text})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, "POST", b.api+"/send", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", fmt.Sprint("reply-", u.ID))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	err = fmt.Errorf("send to chat %d: %s", u.Chat, resp.Status)
	switch resp.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusTooManyRequests:
		if seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After")); seconds > 0 {
			return worker.Snooze(time.Duration(seconds) * time.Second)
		}
	case http.StatusBadRequest, http.StatusForbidden:
		return worker.Fail(err)
	}
	return err
}

func run(ctx context.Context, storeURL, api string, rate queue.Rate) error {
	store, err := storeurl.OpenOrCreate(ctx, storeURL, &storeurl.Options{
		File: &holdfast.Options{OnDeadOwner: holdfast.AutoRecover},
	})
	if err != nil {
		return err
	}
	defer store.Close()
	b := &bot{api: api, store: store, inbox: queue.New[Update](store, "inbox")}
	if err := store.Configure(ctx, b.inbox.Name(), queue.ConfigureOptions{Rate: &rate}); err != nil {
		return err
	}

	var receiver sync.WaitGroup
	defer receiver.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	receiver.Go(func() {
		for ctx.Err() == nil {
			if err := b.receive(ctx); err != nil && ctx.Err() == nil {
				log.Print(err)
				time.Sleep(time.Second)
			}
		}
	})
	return worker.Run(ctx, b.inbox, b.reply, worker.Options{
		Concurrency:  8,
		Lease:        15 * time.Second,
		Timeout:      time.Minute,
		CollectEvery: time.Hour,
	})
}

func main() {
	defaultStore := cmp.Or(os.Getenv("HOLDFAST_STORE"), "chatbot-store")
	store := flag.String("store", defaultStore, "a directory, sqlite:PATH or redis://HOST")
	api := flag.String("api", "", "URL of the chat API (default: start a test API)")
	rate := flag.Int("rate", 20, "maximum sends per second")
	flag.Parse()
	if *api == "" {
		*api = httptest.NewServer(chatapi.New(chatapi.Defaults, os.Stdout)).URL
	}
	log.Printf("using the chat API at %s; press Ctrl-C to stop", *api)

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *store, *api, queue.Rate{Count: *rate, Per: time.Second}); err != nil {
		log.Fatal(err)
	}
}
