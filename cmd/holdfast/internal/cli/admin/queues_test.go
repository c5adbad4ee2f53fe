//go:build unix

package admin

import (
	"fmt"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
)

func TestDeleteQueue(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("fail", s.Claimed("chat", "bad", "1h").Receipt, "--error", "x")
	held := s.Claimed("chat", "held", "1h")
	s.Must("enqueue", "other", "1")
	s.TTY = true
	if got := s.Feed("n\n", "delete-queue", "chat"); got.Code != clierr.ExitRefused {
		t.Errorf("declined: %+v", got)
	}
	s.TTY = false
	if got := s.Must("delete-queue", "chat", "--json"); got != `{"queue":"chat","deleted":2}`+"\n" {
		t.Errorf("got %q", got)
	}
	s.Refused(clierr.ExitRefused, "gone", "ack", held.Receipt)
	if got := clitest.Decode[status.Line](t, s.Must("status", "--json")).Queues; len(got) != 1 || got["other"].Ready != 1 {
		t.Errorf("remaining queues: %+v", got)
	}
}

func TestPauseAndResume(t *testing.T) {
	s := clitest.NewStore(t)
	held := s.Claimed("chat", "held", "none")
	s.Must("enqueue", "chat", "1", "--id", "m")
	got := s.Run("pause", "chat", "a/ack", "mail", "--json")
	if want := `{"queue":"chat","result":"paused"}` + "\n" + `{"queue":"mail","result":"paused","new":true}` + "\n"; got.Code != clierr.ExitUsage || got.Out != want || len(clitest.Lines(got.Err)) != 1 {
		t.Errorf("pause: %+v", got)
	}
	if l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitNothing, "empty", "claim", "chat").Err); l.Run != "holdfast resume chat --dir "+s.Dir || !strings.HasSuffix(l.Error, ": it is paused; 1 ready, 1 processing") || l.Ready != 1 || l.Processing != 1 {
		t.Errorf("claim: %+v", l)
	}
	if got := s.Must("status"); !strings.Contains(got, "\nchat is paused\n") {
		t.Errorf("status: %q", got)
	}
	if q := clitest.Decode[status.Line](t, s.Must("status", "--json")).Queues["chat"]; !q.Paused || q.Pending != 1 {
		t.Errorf("status: %+v", q)
	}
	s.Must("enqueue", "chat", "2") // enqueue and settling go on
	s.Must("ack", held.Receipt)
	s.Must("pause", "chat")
	if got := s.Must("resume", "chat", "mail"); got != "resumed chat\nresumed mail\n" {
		t.Errorf("resume: %q", got)
	}
	s.Claim("chat", "m")
	s.Must("resume", "chat")
}

func TestCursor(t *testing.T) {
	s := clitest.NewStore(t)
	s.Refused(clierr.ExitNothing, "nothing", "cursor", "chat")
	const text = "offset 9007199254740993 <&>\u2028é"
	if got := s.Must("cursor", "chat", "--set", text, "--json"); got != fmt.Sprintf(`{"queue":"chat","cursor":"%s"}`+"\n", strings.ReplaceAll(text, "\u2028", `\u2028`)) {
		t.Errorf("set: %s", got)
	}
	if got := clitest.Decode[cursorLine](t, s.Must("cursor", "chat", "--json")); got.Cursor != text {
		t.Errorf("got %q", got.Cursor)
	}
	s.Must("cursor", "chat", "--set", "42")
	if got := s.Must("cursor", "chat"); got != "42\n" {
		t.Errorf("text output: %q", got)
	}
	s.Refused(clierr.ExitNothing, "nothing", "cursor", "mail") // each queue has its own
	if got := s.Must("cursor", "chat", "--set", ""); got != "removed the cursor of chat\n" {
		t.Errorf("remove: %q", got)
	}
	s.Refused(clierr.ExitNothing, "nothing", "cursor", "chat")
}
