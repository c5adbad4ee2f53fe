//go:build unix

package top

import (
	"context"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// A fakeBackend returns a fixed snapshot and records actions.
type fakeBackend struct {
	view      *status.Snapshot
	err       error
	performed []string
	doErr     error
	before    func(ctx context.Context) // called when an action starts
}

func (f *fakeBackend) refresh(context.Context) (*status.Snapshot, error) { return f.view, f.err }

func (f *fakeBackend) do(ctx context.Context, d action) (string, error) {
	if f.before != nil {
		f.before(ctx)
	}
	performed := strings.Join(strings.Fields(strings.Join([]string{d.verb, d.queue, d.entry.ID, d.entry.FailedName}, " ")), " ")
	if f.doErr != nil {
		return "", f.doErr
	}
	f.performed = append(f.performed, performed)
	return "did " + performed, nil
}

// A fixture drives a model without a terminal. Commands run synchronously, and
// the test triggers each refresh.
type fixture struct {
	t     *testing.T
	m     tea.Model
	store *fakeBackend
	quit  bool
	held  []tea.Cmd // commands deferred while hold is set
	hold  bool
}

type idleMsg struct{} // returned by the fixture's tick

func newFixture(t *testing.T, store *fakeBackend, width, height int) *fixture {
	t.Helper()
	b := &fixture{t: t, store: store}
	b.m = newModel(t.Context(), store, "/srv/store", display.Style{NoColor: true, Plain: true}, func() tea.Msg { return idleMsg{} })
	b.run(b.m.Init())
	b.send(tea.WindowSizeMsg{Width: width, Height: height})
	return b
}

func (b *fixture) run(cmd tea.Cmd) {
	if cmd == nil {
		return
	}
	if b.hold {
		b.held = append(b.held, cmd)
		return
	}
	b.send(cmd())
}

func (b *fixture) send(msg tea.Msg) {
	switch msg.(type) {
	case idleMsg:
		return
	case tea.QuitMsg:
		b.quit = true
		return
	}
	m, cmd := b.m.Update(msg)
	b.m = m
	b.run(cmd)
	b.check()
}

// release runs the deferred commands.
func (b *fixture) release() {
	held := b.held
	b.hold, b.held = false, nil
	for _, cmd := range held {
		b.run(cmd)
	}
}

var namedKeys = map[string]tea.Key{
	"enter": {Code: tea.KeyEnter}, "esc": {Code: tea.KeyEscape}, "tab": {Code: tea.KeyTab}, "up": {Code: tea.KeyUp}, "down": {Code: tea.KeyDown},
	"end": {Code: tea.KeyEnd}, "home": {Code: tea.KeyHome}, "pgdown": {Code: tea.KeyPgDown}, "backspace": {Code: tea.KeyBackspace},
	"ctrl+c": {Code: 'c', Mod: tea.ModCtrl}, "ctrl+u": {Code: 'u', Mod: tea.ModCtrl}, "shift+tab": {Code: tea.KeyTab, Mod: tea.ModShift},
}

// press sends a space-separated list of keys.
func (b *fixture) press(keys string) {
	b.t.Helper()
	for key := range strings.FieldsSeq(keys) {
		k, named := namedKeys[key]
		if !named {
			r := []rune(key)[0]
			k = tea.Key{Code: r, Text: key}
		}
		if got := tea.KeyPressMsg(k).String(); got != key {
			b.t.Fatalf("key %q is %q", key, got)
		}
		b.send(tea.KeyPressMsg(k))
	}
}

func (b *fixture) screen() []string { return strings.Split(b.m.View().Content, "\n") }

// check verifies that the screen fits the window and has no control characters.
func (b *fixture) check() {
	b.t.Helper()
	m := b.m.(*model)
	lines := b.screen()
	if len(lines) != m.height {
		b.t.Fatalf("%d lines, want at most %d:\n%s", len(lines), m.height, strings.Join(lines, "\n"))
	}
	for _, l := range lines {
		if ansi.StringWidth(l) > m.width {
			b.t.Errorf("the line is %d cells wide, want at most %d: %q", ansi.StringWidth(l), m.width, l)
		}
		if found := clitest.UnsafeIn(l); found != nil {
			b.t.Errorf("%v in %q", found, l)
		}
	}
}

func (b *fixture) has(text string) {
	b.t.Helper()
	if joined := strings.Join(b.screen(), "\n"); !strings.Contains(joined, text) {
		b.t.Errorf("no %q on the screen:\n%s", text, joined)
	}
}

func (b *fixture) hasNot(text string) {
	b.t.Helper()
	if joined := strings.Join(b.screen(), "\n"); strings.Contains(joined, text) {
		b.t.Errorf("unexpected %q on the screen:\n%s", text, joined)
	}
}

// hostileText contains terminal escape sequences.
const hostileText = "\x1b]0;owned\a\x1b[2Jred\u009b31m\u202e\r\nnext"

func sampleSnapshot() *status.Snapshot {
	at := time.Date(2026, 3, 4, 5, 6, 7, 0, time.Local)
	receipt := func(q, id string) queue.Receipt {
		return queue.Receipt{Store: "s", Queue: q, ID: id, Generation: "0123456789abcdef.0", Attempt: 1}
	}
	return &status.Snapshot{
		At: at,
		Status: filestore.Inspection{Status: queue.Status{Revision: 41, Confirmed: true, Queues: map[string]queue.QueueStatus{
			"chat":                             {Pending: 7, Ready: 5, Scheduled: 1, Blocked: 1, Processing: 2, Overdue: 1, Failed: 1},
			"mail":                             {Paused: true, Failed: 1, Counters: queue.Counters{Enqueued: 1, Failed: 1}},
			"uploads/thumbnails-of-everything": {Pending: 1234567, Ready: 1234567},
		}}},
		Oldest: map[string]time.Time{"chat": at.Add(-time.Hour), "uploads/thumbnails-of-everything": at.Add(-3 * 24 * time.Hour)},
		Claims: []queue.Entry{
			{Queue: "chat", ID: "a", State: queue.Processing, Label: "worker-1", Receipt: receipt("chat", "a"), Attempts: 1, Deadline: at.Add(5 * time.Minute)},
			{Queue: "chat", ID: "b", State: queue.Processing, Label: hostileText, Receipt: receipt("chat", "b"), Attempts: 3, Deadline: at.Add(-time.Minute), Overdue: true, Error: hostileText},
		},
		Failed: []queue.Entry{
			{Queue: "chat", ID: "c", FailedName: "c", Generation: "g1", FailedAt: at.Add(-2 * time.Minute), Attempts: 5, Error: "no route to host"},
			{Queue: "mail", ID: "d", FailedName: "d~g2", Generation: "g2", FailedAt: at.Add(-4 * time.Hour), Attempts: 1, Error: hostileText},
		},
	}
}
