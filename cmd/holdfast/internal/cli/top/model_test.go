//go:build unix

package top

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Only y confirms an action, and it applies to the target in the prompt.
func TestTopAsksBeforeEveryAction(t *testing.T) {
	for _, try := range []struct{ keys, question, performed string }{
		{"p", "pause chat?", "pause chat"},
		{"down p", "resume mail? [y/N]", "resume mail"},
		{"2 x", "chat a?", "requeue chat a"},
		{"3 r", "c in chat?", "reprocess chat c c"},
		{"3 down d", "d from mail?", "purge mail d d~g2"},
	} {
		t.Run(try.performed, func(t *testing.T) {
			store := &fakeBackend{view: sampleSnapshot()}
			b := newFixture(t, store, 80, 24)
			for _, no := range []string{"n", "esc", "enter", "q", "p", "x", "r", "d", "tab"} {
				b.press(try.keys)
				b.has(try.question)
				b.press(no)
				b.hasNot("[y/N]")
				if len(store.performed) != 0 || b.quit {
					t.Fatalf("after %s: %q, quit %v", no, store.performed, b.quit)
				}
				b.press("esc home")
				if strings.HasPrefix(try.keys, "down") {
					b.press("home")
				}
			}
			b.press(try.keys)
			// A refresh during the prompt does not change the target.
			store.view = &status.Snapshot{At: store.view.At, Status: store.view.Status}
			b.send(tickMsg{})
			b.has(try.question)
			b.press("y")
			if !slices.Equal(store.performed, []string{try.performed}) {
				t.Errorf("did %q, want %q", store.performed, try.performed)
			}
			b.has("did " + try.performed)
			b.press("y y")
			if len(store.performed) != 1 {
				t.Errorf("the action ran twice: %q", store.performed)
			}
		})
	}
}

// An action never applies to a message that took over the selected row.
func TestTopActsOnTheConfirmedMessage(t *testing.T) {
	store := &fakeBackend{view: sampleSnapshot()}
	b := newFixture(t, store, 80, 24)
	b.press("3 d")
	store.view = sampleSnapshot()
	store.view.Failed = store.view.Failed[1:]
	b.send(tickMsg{})
	b.has("> d ")
	b.press("y")
	if len(store.performed) != 1 || store.performed[0] != "purge chat c c" {
		t.Errorf("did %q", store.performed)
	}
}

// The cursor follows its message, or keeps its position if the message is gone.
func TestTopCursorStaysOnItsRow(t *testing.T) {
	store := &fakeBackend{view: sampleSnapshot()}
	b := newFixture(t, store, 80, 24)
	b.press("3 down")
	b.has("> d ")
	again := sampleSnapshot()
	again.Failed = slices.Insert(again.Failed, 0, queue.Entry{Queue: "chat", FailedName: "new", FailedAt: again.At})
	store.view = again
	b.send(tickMsg{})
	b.has("> d ")
	b.press("enter")
	b.has("name       d~g2")
	again = sampleSnapshot()
	again.Failed = again.Failed[:1]
	store.view = again
	b.send(tickMsg{})
	b.has("> c ")
}

func TestTopShowsErrorsInPlace(t *testing.T) {
	store := &fakeBackend{err: errors.New("state.json: no " + hostileText)}
	b := newFixture(t, store, 80, 24)
	b.has("state.json: no \\u001b")
	store.err = context.DeadlineExceeded
	b.send(tickMsg{})
	b.has("10s")
	store.view, store.err = sampleSnapshot(), nil
	b.send(tickMsg{})
	b.hasNot("10s")
	b.has("> chat")
	store.err = errors.New("gone")
	b.send(tickMsg{})
	b.has("gone")
	b.has("> chat") // the previous snapshot stays visible

	store.err = nil
	store.view.Status.Confirmed = false
	b.send(tickMsg{})
	b.has("unconfirmed")
	store.view.Status.Owner = &holdfast.Owner{Token: "t", PID: 42, Host: "pho\x1bne", Since: time.Unix(1, 0)}
	b.send(tea.WindowSizeMsg{Width: 200, Height: 24})
	b.send(tickMsg{})
	b.has("pid 42")
	b.send(tea.WindowSizeMsg{Width: 40, Height: 20})
	b.has("pid 42")
	b.send(tea.WindowSizeMsg{Width: 80, Height: 24})

	store.doErr = errors.New("refused: " + hostileText)
	b.press("p y")
	b.has("refused: \\u001b")
	b.press("j")
	b.hasNot("refused")
}

// The view stays responsive, with at most one refresh and one action running.
func TestTopRespondsWhileTheStoreIsSlow(t *testing.T) {
	store := &fakeBackend{view: sampleSnapshot()}
	b := newFixture(t, store, 80, 24)
	b.hold = true
	b.send(tickMsg{})
	b.send(tickMsg{})
	if len(b.held) != 1 {
		t.Fatalf("%d refreshes at once", len(b.held))
	}
	b.press("p y")
	b.has("pause chat …")
	b.press("p")
	b.has("esc")
	b.press("2 down")
	b.has("> chat   b")
	b.press("q")
	b.has("then quit")
	var cancelled error
	store.before = func(ctx context.Context) { cancelled = ctx.Err() }
	b.release()
	if !b.quit || cancelled == nil {
		t.Errorf("quit %v, the change was cancelled: %v", b.quit, cancelled)
	}

	b = newFixture(t, store, 80, 24)
	store.before, store.performed = nil, nil
	b.hold = true
	b.send(tickMsg{})
	b.press("p y")
	held := b.held
	b.hold, b.held = true, nil
	b.send(held[1]()) // finishing the action makes the running refresh stale
	if len(b.held) != 0 {
		t.Error("two refreshes at once")
	}
	b.send(held[0]())
	if len(b.held) != 1 {
		t.Error("no refresh after the change")
	}
	b.press("ctrl+c")
	b.release()
	if !b.quit {
		t.Error("ctrl+c does not quit")
	}
}

func TestTopRates(t *testing.T) {
	store := &fakeBackend{view: sampleSnapshot()}
	b := newFixture(t, store, 80, 24)
	b.has("3d     -      -")
	later := sampleSnapshot()
	later.At = later.At.Add(2 * time.Second)
	q := later.Status.Queues["chat"]
	q.Counters.Enqueued, q.Counters.Completed = 9, 3
	later.Status.Queues["chat"] = q
	store.view = later
	b.send(tickMsg{})
	b.has("4.5    1.5  1 overdue")
}
