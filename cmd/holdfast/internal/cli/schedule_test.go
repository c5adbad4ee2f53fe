//go:build unix

package cli

import (
	"strings"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
)

func TestScheduledMessagesAreListed(t *testing.T) {
	s := clitest.NewStore(t)
	at := time.Now().Add(48 * time.Hour).Truncate(time.Second)
	begun := time.Now()
	s.Must("enqueue", "chat", "1", "--id", "delayed", "--delay", "1h")
	s.Must("enqueue", "chat", "2", "--id", "dated", "--at", at.Format(time.RFC3339))
	s.Must("enqueue", "chat", "3", "--id", "past", "--at", "2001-01-31T08:00:00+01:00")
	s.MustFeed("4\n", "enqueue", "chat", "--ndjson", "--delay", "2h")
	from := map[string]time.Time{"delayed": begun.Add(time.Hour), "dated": at, "past": time.Date(2001, 1, 31, 7, 0, 0, 0, time.UTC), "": begun.Add(2 * time.Hour)}
	for _, row := range clitest.Lines(s.Listing("chat")) {
		e := clitest.Decode[display.EntryLine](t, row)
		id := e.ID
		if len(id) > 8 {
			id = "" // the NDJSON message
		}
		state := "scheduled"
		if id == "past" {
			state = "ready"
		}
		early, late := from[id].Truncate(time.Millisecond), from[id].Add(time.Since(begun)+time.Millisecond)
		if e.NotBefore == nil || e.NotBefore.Before(early) || e.NotBefore.After(late) || e.State != state {
			t.Errorf("%s: %s, not before %v; want %s, from %v to %v", e.ID, e.State, e.NotBefore, state, early, late)
		}
	}
	if got := s.Must("ls", "chat"); !strings.Contains(got, "dated    scheduled for "+display.Time(at)+" ") && !strings.Contains(got, "  scheduled for "+display.Time(at)+"  ") {
		t.Errorf("ls: %q", got)
	}
	if got := s.Must("show", "chat", "past"); !strings.Contains(got, "  not before  2001-01-31 ") {
		t.Errorf("show: %q", got)
	}
	if q := clitest.Decode[status.Line](t, s.Must("status", "--json")).Queues["chat"]; q.Scheduled != 3 || q.Ready != 1 {
		t.Errorf("status: %+v", q)
	}
	s.Must("ack", s.Claim("chat", "past").Receipt)
	s.Refused(clierr.ExitNothing, "empty", "claim", "chat")
}

// Messages of one key come in order and one at a time; other keys go on.
func TestKeysKeepTheirOrder(t *testing.T) {
	s := clitest.NewStore(t)
	for _, m := range []string{"a1", "a2", "b1", "a3", "n1"} {
		args := []string{"enqueue", "chat", "1", "--id", m}
		if m[0] != 'n' {
			args = append(args, "--key", m[:1])
		}
		s.Must(args...)
	}
	a1, b1 := s.Claim("chat", "a1"), s.Claim("chat", "b1")
	n1 := s.Claim("chat", "n1")
	s.Refused(clierr.ExitNothing, "empty", "claim", "chat") // a2 waits for a1
	if q := clitest.Decode[status.Line](t, s.Must("status", "--json")).Queues["chat"]; q.Blocked != 2 || q.Processing != 3 {
		t.Errorf("status: %+v", q)
	}
	if got := s.Must("show", "chat", "a2"); !strings.Contains(got, "  state       blocked\n  waiting for chat/a1, which has the same key\n  key         a\n") {
		t.Errorf("show: %q", got)
	}
	if rows := clitest.Lines(s.Must("ls", "chat")); !strings.HasPrefix(rows[0], "ID  STATE") || !strings.Contains(rows[0], "  KEY  ") || !strings.Contains(rows[2], "  blocked  ") || !strings.Contains(rows[2], "  a    0  ") {
		t.Errorf("ls: %q", rows)
	}
	s.Must("retry", a1.Receipt, "--delay", "1h") // the retried message still blocks its key
	s.Refused(clierr.ExitNothing, "empty", "claim", "chat")
	s.Must("ack", b1.Receipt, n1.Receipt)
	s.Must("ack", clitest.Decode[clitest.ClaimLine](t, s.Must("load", "chat", "a1", "--json")).Receipt)
	for _, id := range []string{"a2", "a3"} {
		c := s.Claim("chat", id)
		s.Refused(clierr.ExitNothing, "empty", "claim", "chat")
		s.Must("ack", c.Receipt)
	}
}
