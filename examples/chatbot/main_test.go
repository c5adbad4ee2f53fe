//go:build unix

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/holdfast/examples/chatbot/chatapi"
	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

func TestMain(m *testing.M) {
	testrun.Main(m, map[string]func([]string) error{
		"bot": func([]string) error { main(); return nil },
		"five an hour": func(args []string) error {
			return run(context.Background(), args[0], args[1], queue.Rate{Count: 5, Per: time.Hour})
		},
	})
}

func serve(t *testing.T, h http.HandlerFunc) string {
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	return srv.URL
}

func TestRepliesOnceAndInOrderAcrossAKill(t *testing.T) {
	store, dir := exampletest.NewStore(t)
	api := chatapi.New(chatapi.Defaults, io.Discard)
	call := func(method, path, body string) []byte {
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
		return w.Body.Bytes()
	}

	// Kill the bot when a reply has been delivered but not yet confirmed.
	var delivered atomic.Bool
	hanging := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/send" {
			api.ServeHTTP(w, r)
			return
		}
		hidden := httptest.NewRecorder()
		if api.ServeHTTP(hidden, r); hidden.Code == http.StatusOK {
			delivered.Store(true)
		}
		select {
		case <-r.Context().Done():
		case <-t.Context().Done():
		}
	})
	first := testrun.StartRole(t, "bot", "-store", dir, "-api", hanging)
	exampletest.Await(t, store, "inbox", func(queue.QueueStatus) bool { return delivered.Load() })
	first.Kill(t)

	testrun.StartRole(t, "bot", "-store", dir, "-api", serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/updates" && r.FormValue("after") == "" {
			t.Error("the bot lost its cursor")
		}
		api.ServeHTTP(w, r)
	}))
	q := exampletest.Await(t, store, "inbox", queue.QueueStatus.Complete)
	if c := q.Counters; c.Enqueued != 20 || c.Failed != 5 || c.Reaped == 0 || c.Retried == 0 || c.Released == 0 {
		t.Errorf("counters = %+v, want 20 enqueued, 5 failed, and some reaped, retried and snoozed", c)
	}
	call("POST", "/unblock", "")
	call("POST", "/say", `{"chat":1,"text":"sorry"}`)
	exampletest.Await(t, store, "inbox", func(q queue.QueueStatus) bool { return q.Counters.Completed == 16 })

	want := map[int][]string{1: {"You said: sorry"}}
	for chat := 2; chat <= 4; chat++ {
		for i := 1; i <= 5; i++ {
			want[chat] = append(want[chat], fmt.Sprint("You said: message ", i))
		}
	}
	var got map[int][]string
	exampletest.Check(t, json.Unmarshal(call("GET", "/replies", ""), &got))
	if !reflect.DeepEqual(got, want) {
		t.Errorf("replies = %v, want %v", got, want)
	}
}

func TestBotsShareTheRateLimit(t *testing.T) {
	store, dir := exampletest.NewStore(t)
	api := chatapi.New(chatapi.Options{Messages: 20, Chats: 20}, io.Discard)
	for range 2 {
		var polled atomic.Bool
		testrun.StartRole(t, "five an hour", dir, serve(t, func(w http.ResponseWriter, r *http.Request) {
			polled.Store(true)
			api.ServeHTTP(w, r)
		}))
		q := exampletest.Await(t, store, "inbox", func(q queue.QueueStatus) bool {
			return polled.Load() && q.Counters.Claimed >= 5
		})
		claimed, err := store.Claim(t.Context(), "inbox", queue.ClaimOptions{})
		exampletest.Check(t, err)
		if q.Counters.Claimed != 5 || q.Ready < 15 || len(claimed.Deliveries) != 0 {
			t.Fatalf("the limit does not hold: claimed %d more with status %+v", len(claimed.Deliveries), q)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	b := bot{api: serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "90")
		w.WriteHeader(http.StatusTooManyRequests)
	})}
	if got, want := b.reply(t.Context(), &worker.Job[Update]{}), worker.Snooze(90*time.Second); got != want {
		t.Errorf("reply = %v, want %v", got, want)
	}
}

func TestReadmeContainsTheWholeProgram(t *testing.T) {
	readme, err := os.ReadFile("README.md")
	exampletest.Check(t, err)
	source, err := os.ReadFile("main.go")
	exampletest.Check(t, err)
	var blocks []string
	for _, m := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(readme, -1) {
		blocks = append(blocks, string(m[1]))
	}
	if _, code, _ := strings.Cut(string(source), "package main"); strings.Join(blocks, "\n") != "package main"+code {
		t.Error("the Go blocks of README.md differ from main.go")
	}
}
