//go:build unix

package top

import (
	"fmt"
	"strings"
	"testing"

	"example.com/holdfast/queue"
)

func TestTopKeys(t *testing.T) {
	view := sampleSnapshot()
	for i := range 50 {
		view.Failed = append(view.Failed, queue.Entry{Queue: "chat", ID: fmt.Sprintf("m%02d", i), FailedName: fmt.Sprintf("m%02d", i), FailedAt: view.At, Error: "timeout"})
	}
	b := newFixture(t, &fakeBackend{view: view}, 80, 24)
	for _, try := range []struct{ keys, has, hasNot string }{
		{"tab", "[2:processing]", "[1"},
		{"tab", "[3:failed]", "[2:"},
		{"tab", "[1:queues]", "[3"},
		{"shift+tab", "[3:failed]", "[1"},
		{"end", "> m49", "> c "},
		{"k", "> m48", "> m49"},
		{"home", "> c ", "> m"},
		{"pgdown", "> m", "> c "},
		{"/ N O T space", "no match", "> m"},
		{"ctrl+u r o u t e enter", "> c ", "m49"},
		{"enter", "last error no route to host", "> c "},
		{"esc", "> c ", "last error no route"},
		{"esc", "m00", "/route"},
		{"x", "tab 2", "[y/N]"},
		{"?", "delete", "> c "},
		{"1 ?", "resume", "purge"},
		{"?", "> chat", "resume"},
		{"/ z z z enter p", "nothing to pause", "[y/N]"},
		{"esc / a backspace esc", "chat", "/a"},
	} {
		b.press(strings.ReplaceAll(try.keys, "space", "-"))
		b.has(try.has)
		b.hasNot(try.hasNot)
	}
	b.press("q")
	if !b.quit {
		t.Error("q does not quit")
	}
}
