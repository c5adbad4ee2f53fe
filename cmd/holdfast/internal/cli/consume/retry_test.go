//go:build unix

package consume

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
)

// Retries to the limit, fails under a free name, and reprocesses.
func TestRetryToTheCapAndReprocess(t *testing.T) {
	s := clitest.NewStore(t)
	s.Claimed("chat", "m", "none")
	s.Must("fail", s.Entry("chat").Receipt, "--error", "another m")
	s.Must("enqueue", "chat", "1", "--id", "m")
	for attempt := uint64(1); attempt <= 3; attempt++ {
		c := s.Claim("chat", "m")
		flag := []string{"--error", "--error"}[attempt%2] // aliases
		got := clitest.Decode[SettledLine](t, s.Must("retry", "--delay=0s", c.Receipt, "--max-failures", "3", flag, fmt.Sprint("no answer ", attempt), "--json"))
		want := SettledLine{Receipt: c.Receipt, Queue: "chat", ID: "m", Result: "retried"}
		if attempt == 3 {
			want.Result, want.FailedName = "failed", "m~"+c.Generation
		}
		if c.Attempt != attempt || got != want {
			t.Errorf("attempt %d: got %+v, want %+v", c.Attempt, got, want)
		}
		if attempt < 3 {
			if e := s.Entry("chat"); e.State != "ready" || e.Returned != "retried" || e.Error != fmt.Sprint("no answer ", attempt) || e.Attempts != attempt {
				t.Errorf("after %d: %+v", attempt, e)
			}
			s.Refused(clierr.ExitRefused, "stale", "ack", c.Receipt)
		} else {
			s.Refused(clierr.ExitRefused, "gone", "ack", c.Receipt)
		}
	}
	rows := clitest.Lines(s.Must("ls", "--state", "failed", "--json"))
	if len(rows) != 2 {
		t.Fatalf("failed: %q", rows)
	}
	name := clitest.Decode[display.EntryLine](t, rows[0]).FailedName // newest first
	if got := s.Must("reprocess", "--failed-name", name, "--json"); got != fmt.Sprintf(`{"failed_name":"%s","queue":"chat","id":"m","result":"reprocessed"}`+"\n", name) {
		t.Errorf("reprocess: %s", got)
	}
	if e := s.Entry("chat"); e.Uncounted != 3 || e.Attempts != 3 || e.Error != "no answer 3" || e.Returned != "reprocessed" || e.State != "ready" {
		t.Errorf("reprocessed: %+v", e)
	}
	if text := s.Must("show", "chat", "m"); !strings.Contains(text, "3 released or reprocessed") {
		t.Errorf("show: %q", text)
	}
	// The other m stays failed while this one is live.
	got := s.Refused(clierr.ExitRefused, "in_flight", "reprocess", "chat", "m")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Run != "holdfast show chat m --dir "+s.Dir || l.Name != "m" {
		t.Errorf("processing: %+v", l)
	}
	c := s.Claim("chat", "m")
	if text := s.Must("retry", "--delay=0s", c.Receipt, "--max-failures", "3"); text != "retried chat m\n" { // a first failure again
		t.Errorf("retry after reprocess: %q", text)
	}
}

func TestRetryAndReleaseWithADelay(t *testing.T) {
	for _, command := range []string{"retry", "release"} {
		t.Run(command, func(t *testing.T) {
			s := clitest.NewStore(t)
			c := s.Claimed("chat", "m", "none")
			begun := time.Now()
			line := clitest.Decode[SettledLine](t, s.Must(command, c.Receipt, "--delay", "1h", "--json"))
			e := s.Entry("chat")
			if e.State != "scheduled" || e.NotBefore == nil || e.NotBefore.Before(begun.Add(time.Hour).Truncate(time.Millisecond)) || e.NotBefore.After(time.Now().Add(time.Hour+time.Second)) {
				t.Errorf("%+v", e)
			}
			if command == "retry" && (line.NotBefore == nil || !line.NotBefore.Equal(*e.NotBefore)) {
				t.Errorf("%s printed %v, but the store has %v", command, line.NotBefore, e.NotBefore)
			}
			if command == "release" && (e.Uncounted != 1 || e.Returned != "released") {
				t.Errorf("want the snooze to be uncounted: %+v", e)
			}
			if q := clitest.Decode[status.Line](t, s.Must("status", "--json")).Queues["chat"]; q.Scheduled != 1 || q.Ready != 0 || q.Complete {
				t.Errorf("status: %+v", q)
			}
			got := s.Run("claim", "chat")
			if got.Code != clierr.ExitNothing || !strings.Contains(got.Err, "1 scheduled") {
				t.Errorf("claim: %+v", got)
			}
			s.Must("load", "chat", "m") // whatever its schedule
		})
	}
}

func TestExtendMovesTheDeadline(t *testing.T) {
	s := clitest.NewStore(t)
	c := s.Claimed("chat", "m", "1h")
	got := s.Must("extend", c.Receipt[len(c.Receipt)-12:], "--lease", "3h", "--json")
	l := clitest.Decode[extendedLine](t, got)
	if l.Deadline == nil || l.Deadline.Sub(*c.Deadline) < time.Hour || l.Result != "extended" || l.Receipt != c.Receipt {
		t.Errorf("%s", got)
	}
	if e := s.Entry("chat"); e.Deadline == nil || !e.Deadline.Equal(*l.Deadline) {
		t.Errorf("the store has %v, but extend printed %v", e.Deadline, l.Deadline)
	}
	if got := s.Must("extend", c.Receipt, "--lease", "none", "--json"); got != fmt.Sprintf(`{"receipt":"%s","queue":"chat","id":"m","result":"extended","deadline":null}`+"\n", c.Receipt) {
		t.Errorf("none: %s", got)
	}
	if got := s.Must("extend", c.Receipt); !strings.HasPrefix(got, "extended chat m until ") {
		t.Errorf("text output: %q", got)
	}
	s.Must("ack", c.Receipt)
	s.Refused(clierr.ExitRefused, "gone", "extend", c.Receipt)
}

func TestRetryBacksOffByDefault(t *testing.T) {
	s := clitest.NewStore(t)
	c := s.Claimed("chat", "m", "none")
	if got := clitest.Decode[SettledLine](t, s.Must("retry", c.Receipt, "--json")); got.NotBefore == nil {
		t.Errorf("got %+v, want a delay", got)
	}
}
