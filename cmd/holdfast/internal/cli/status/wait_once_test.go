//go:build unix

package status

import (
	"context"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// A zero timeout checks once.
func TestWaitWithZeroTimeout(t *testing.T) {
	s := clitest.NewStore(t)
	s.Claimed("chat", "m", "none")
	s.Must("enqueue", "mail", "1", "--id", "later", "--delay", "1h")
	for _, try := range []struct {
		args string
		want int
	}{
		{"", clierr.ExitNothing}, {"chat", clierr.ExitNothing}, {"mail", clierr.ExitNothing}, {"none", clierr.ExitDone},
		{"chat --ignore-scheduled", clierr.ExitNothing}, {"mail --ignore-scheduled", clierr.ExitDone},
	} {
		got := s.Run(append([]string{"wait", "--timeout", "0s"}, strings.Fields(try.args)...)...)
		if got.Code != try.want || !strings.HasPrefix(got.Out, "QUEUE ") || strings.Contains(got.Err, "timed out") != (try.want != clierr.ExitDone) {
			t.Errorf("wait %s: %+v", try.args, got)
		}
	}
}

func TestInterruptedWaitSuggestsNoCommand(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	got := s.FeedFrom(ctx, strings.NewReader(""), "wait", "--json")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Code != "cancelled" || strings.Contains(got.Err, `"run"`) {
		t.Errorf("%+v", got)
	}
}
