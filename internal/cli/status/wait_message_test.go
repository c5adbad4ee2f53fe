//go:build unix

package status

import (
	"context"
	"strings"
	"testing"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/cli/session"
)

// wait --message reports the message's outcome.
func TestWaitSaysWhatBecameOfTheMessage(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("set", "--queue", "bot", "failed_namespace=dead")
	for _, q := range []string{"chat", "bot"} {
		s.Must("fail", s.Claimed(q, "bad", "none").Receipt, "--cause", "x")
	}
	s.Must("fail", s.Claimed("chat", "other", "none").Receipt, "--cause", "x")
	s.Must("ack", s.Claimed("chat", "good", "none").Receipt)
	s.Must("enqueue", "chat", "1", "--id", "later", "--delay", "1h")
	for _, try := range []struct{ queue, id, text, json string }{
		{"chat", "bad", "not live: failed as bad", `"live":false,"failed_name":"bad"}`},
		{"bot", "bad", "not live: failed as bad", `"live":false,"failed_name":"bad","namespace":"dead"}`},
		{"chat", "good", "not live: settled, or never seen", `"live":false}`},
		{"chat", "later", "live, not due yet", `"live":true}`},
	} {
		for _, timeout := range []string{"0s", "60s"} {
			args := []string{"wait", try.queue, "--message", try.id, "--ignore-scheduled", "--timeout", timeout}
			if got := s.Must(args...); !strings.HasSuffix(got, "\n"+try.queue+" "+try.id+": "+try.text+"\n") {
				t.Errorf("%s %s: %q", try.queue, try.id, got)
			}
			if got, want := s.Must(append(args, "--json")...), `"message":{"queue":"`+try.queue+`","id":"`+try.id+`",`+try.json+"}\n"; !strings.HasSuffix(got, want) {
				t.Errorf("%s %s: %q, want %q", try.queue, try.id, got, want)
			}
		}
	}
	if got := s.Must("wait", "bot", "--json"); strings.Contains(got, `"message"`) {
		t.Errorf("a whole queue: %s", got)
	}
}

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
		{"chat --message m", clierr.ExitNothing}, {"chat --message m --ignore-scheduled", clierr.ExitNothing}, {"chat --message other", clierr.ExitDone},
		{"mail --message later", clierr.ExitNothing}, {"mail --message later --ignore-scheduled", clierr.ExitDone},
	} {
		got := s.Run(append([]string{"wait", "--timeout", "0s"}, strings.Fields(try.args)...)...)
		if got.Code != try.want || !strings.HasPrefix(got.Out, "QUEUE ") || strings.Contains(got.Err, "not complete after 0s: timed out") != (try.want != clierr.ExitDone) {
			t.Errorf("wait %s: %+v", try.args, got)
		}
	}
}

func TestAnInterruptedWaitNamesNoCommand(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	got := s.FeedFrom(ctx, strings.NewReader(""), "wait", "--json")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Code != "cancelled" || strings.Contains(got.Err, `"run"`) {
		t.Errorf("%+v", got)
	}
}
