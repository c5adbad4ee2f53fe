//go:build unix

package top

import (
	"errors"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/queue"
)

func TestTopScreens(t *testing.T) {
	for _, try := range []struct {
		name, keys string
		width      int
		height     int
	}{
		{"queues", "", 80, 24},
		{"processing", "2", 80, 24},
		{"failed", "3 down", 80, 24},
		{"failed-detail", "3 down enter", 80, 24},
		{"processing-detail", "2 down enter", 80, 24},
		{"keys", "?", 80, 24},
		{"phone-queues", "", 40, 20},
		{"phone-processing", "2 down", 40, 20},
		{"phone-failed", "3", 40, 20},
		{"phone-purge", "3 down d", 40, 20},
		{"phone-requeue", "2 down x", 40, 20},
		{"phone-queue-detail", "enter", 40, 20},
	} {
		t.Run(try.name, func(t *testing.T) {
			b := newFixture(t, &fakeBackend{view: sampleSnapshot()}, try.width, try.height)
			b.press(try.keys)
			golden(t, "top-"+try.name+".txt", strings.Join(b.screen(), "\n")+"\n")
		})
	}
}

// Every view fits every window size.
func TestTopFitsEveryWindow(t *testing.T) {
	for _, keys := range []string{"", "2", "3 end", "2 down x", "3 down d", "? tab", "enter", "2 down enter", "/ ö ö", "3 down r y"} {
		b := newFixture(t, &fakeBackend{view: sampleSnapshot(), doErr: errors.New("no " + hostileText + strings.Repeat("so long a story ", 60))}, 80, 24)
		b.press(keys)
		for width := 12; width < 130; width += 3 {
			b.send(tea.WindowSizeMsg{Width: width, Height: 6 + width%20}) // send checks each screen
		}
	}
}

// A long prompt wraps rather than being truncated, if the window is tall
// enough.
func TestTopWrapsLongPrompts(t *testing.T) {
	v := sampleSnapshot()
	id := strings.Repeat("x", 125) + "end"
	v.Claims[0].ID, v.Claims[0].Label = id, strings.Repeat("l", 128)
	b := newFixture(t, &fakeBackend{view: v}, 40, 20)
	b.press("2 x")
	b.has("xxend")
	b.has("[y/N]")
}

func TestTopKeepsTheEndOfNames(t *testing.T) {
	long := func(end string) string { return strings.Repeat("x", 80) + end }
	e := queue.Entry{Queue: long("-q1"), ID: long("-id000001"), FailedName: long("-f000001"), Key: strings.Repeat("漢", 40) + "-k1"}
	v := sampleSnapshot()
	v.Status.Queues[e.Queue] = queue.QueueStatus{}
	v.Claims, v.Failed = []queue.Entry{e}, []queue.Entry{e}
	for width := 40; width <= 120; width++ {
		b := newFixture(t, &fakeBackend{view: v}, width, 20)
		b.has("-q1")
		b.press("3")
		b.has("-id000001")
		b.press("2")
		b.has("-id000001")
		if width >= 60 {
			b.has("-k1")
		}
	}
}

func TestTopShowsProcessingBehindAScheduledBacklog(t *testing.T) {
	s := clitest.NewStore(t)
	s.MustFeed(strings.Repeat("1\n", 2*status.MaxListed), "enqueue", "chat", "--ndjson", "--delay", "24h")
	s.Claimed("chat", "running", "none")
	b := topOn(t, newSession(s.Dir, nil))
	b.press("2")
	b.has("running")
}

func TestNarrowTopShowsFailures(t *testing.T) {
	v := sampleSnapshot()
	v.Status.Queues["a-queue-with-a-long-name"] = queue.QueueStatus{Failed: 7531}
	v.Failed[0].Error = "exit status 65: boom"
	b := newFixture(t, &fakeBackend{view: v}, 30, 20)
	b.has("7531")
	b.press("3")
	b.has("[3:failed]")
	b.has("boom")
}
