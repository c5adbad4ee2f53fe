//go:build unix

package consume

import (
	"strings"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
)

// reapUntil repeats reap until a lease has expired.
func reapUntil(s *clitest.Runner, args ...string) []reapedLine {
	s.T.Helper()
	var got clitest.Result
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); {
		if got = s.Run(append([]string{"reap", "--json"}, args...)...); got.Code != clierr.ExitNothing {
			break
		}
	}
	if got.Code != clierr.ExitDone || got.Err != "" {
		s.T.Fatalf("reap %q: exit %d, %s", args, got.Code, got.Err)
	}
	var reaped []reapedLine
	for _, l := range clitest.Lines(got.Out) {
		reaped = append(reaped, clitest.Decode[reapedLine](s.T, l))
	}
	return reaped
}

// A reaped worker's receipt is valid until the next claim. After that, every
// command rejects it without affecting the new claim.
func TestLateReceiptIsStale(t *testing.T) {
	s := clitest.NewStore(t)
	a := s.Claimed("chat", "m", "1ms")
	s.Must("enqueue", "chat", `"other"`, "--id", "n")
	other := s.Claim("chat", "n", "--lease", "none")
	reaped := reapUntil(s, "chat")
	if want := (reapedLine{Queue: "chat", ID: "m", Result: "reaped", Cause: "deadline", Attempt: 1, Expiries: 1}); len(reaped) != 1 || reaped[0] != want {
		t.Fatalf("reaped %+v, want %+v", reaped, want)
	}
	b := s.Claim("chat", "m", "--lease", "none")
	if b.Attempt != 2 || b.Generation != a.Generation {
		t.Errorf("the next claim: %+v", b)
	}
	before := s.Listing("chat")
	for _, args := range [][]string{
		{"ack", a.Receipt}, {"retry", a.Receipt}, {"extend", a.Receipt}, {"release", a.Receipt},
		{"fail", a.Receipt, "--error", "late"}, {"reap", "--receipt", a.Receipt},
	} {
		got := s.Refused(clierr.ExitRefused, "stale", args...)
		if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Queue != "chat" || l.ID != "m" || l.Receipt != a.Receipt || l.Run != "holdfast show chat m --dir "+s.Dir {
			t.Errorf("%s: %+v", args[0], l)
		}
	}
	// The right attempt, with another ID.
	for _, receipt := range []string{strings.Replace(b.Receipt, ":m:", ":n:", 1), strings.Replace(b.Receipt, ":m:", ":nobody:", 1)} {
		for _, args := range [][]string{{"ack"}, {"retry"}, {"extend"}, {"fail", "--error", "x"}, {"reap", "--receipt"}} {
			s.Refused(clierr.ExitRefused, "gone", append(args, receipt)...)
		}
	}
	if after := s.Listing("chat"); after != before {
		t.Errorf("the new claim changed: got %s, want %s", after, before)
	}
	s.Must("ack", b.Receipt, other.Receipt)
}

// Covers each command that a worker may run after it was reaped.
func TestReapedReceiptIsValidUntilTheNextClaim(t *testing.T) {
	for name, try := range map[string]struct {
		args   []string // with the receipt
		result string
		left   string // the state afterwards; empty: gone
	}{
		"ack":     {[]string{"ack"}, "completed", ""},
		"retry":   {[]string{"retry", "--delay=0s", "--error", "late"}, "retried", "ready"},
		"release": {[]string{"release"}, "released", "ready"},
		"fail":    {[]string{"fail", "--error", "late"}, "failed", ""},
		"extend":  {[]string{"extend", "--lease", "none"}, "extended", "processing"},
	} {
		t.Run(name, func(t *testing.T) {
			s := clitest.NewStore(t)
			c := s.Claimed("chat", "m", "1ms")
			reapUntil(s)
			if e := s.Entry("chat"); e.State != "ready" || e.Returned != "reaped" || e.Expiries != 1 || e.Attempts != 1 || e.Receipt != "" {
				t.Errorf("after reap: %+v", e)
			}
			s.Refused(clierr.ExitUsage, "invalid_receipt", append(try.args, c.Receipt[len(c.Receipt)-12:])...) // not a current claim
			got := s.Must(append(try.args, c.Receipt, "--json")...)
			if l := clitest.Decode[map[string]any](t, got); l["result"] != try.result || l["receipt"] != c.Receipt {
				t.Errorf("%s", got)
			}
			state, late := "", "gone" // error code of a second settlement
			if left := s.Listing("chat"); left != "" {
				state, late = clitest.Decode[display.EntryLine](t, left).State, "stale"
			}
			if state != try.left {
				t.Errorf("state = %q, want %q", state, try.left)
			}
			if name == "extend" { // the claim is the worker's again
				if e := s.Entry("chat"); e.Expiries != 0 || e.Receipt != c.Receipt {
					t.Errorf("extended: %+v", e)
				}
				s.Must("ack", c.Receipt)
				return
			}
			s.Refused(clierr.ExitRefused, late, "ack", c.Receipt)
		})
	}
}

// The operator ends one named claim, whatever its deadline.
func TestReapOfANamedClaim(t *testing.T) {
	s := clitest.NewStore(t)
	long, none := s.Claimed("chat", "m", "1h"), s.Claimed("chat", "n", "none")
	if got := s.Refused(clierr.ExitNothing, "nothing", "reap"); got.Out != "" {
		t.Errorf("reaped: %s", got.Out)
	}
	got := s.Must("reap", "--receipt", long.Receipt, "--json")
	if l := clitest.Decode[reapedLine](t, got); l != (reapedLine{long.Receipt, "chat", "m", "reaped", "operator", 1, 1, ""}) {
		t.Errorf("%s", got)
	}
	s.Refused(clierr.ExitRefused, "stale", "reap", "--receipt", long.Receipt) // already returned
	both := s.Run("reap", "--receipt", long.Receipt, "--receipt", none.Receipt[len(none.Receipt)-12:])
	if both.Code != clierr.ExitRefused || len(clitest.Lines(both.Err)) != 1 || !strings.HasPrefix(both.Out, "reaped chat n:") {
		t.Errorf("%+v", both)
	}
	s.Must("ack", long.Receipt, none.Receipt)
	s.Refused(clierr.ExitRefused, "gone", "reap", "--receipt", none.Receipt)
}

// claim and load record no holder, so their exit does not end the lease.
func TestClaimsOutliveTheCommand(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m")
	s.Must("enqueue", "chat", "2", "--id", "n")
	ack := []string{"ack"}
	for _, args := range [][]string{{"claim", "chat", "--lease", "none"}, {"load", "chat", "n", "--lease", "1h"}} {
		out, err := clitest.Command(s.Dir, append(args, "--json")...).Output()
		if err != nil {
			t.Fatal(err)
		}
		ack = append(ack, clitest.Decode[clitest.ClaimLine](t, string(out)).Receipt)
	}
	s.Refused(clierr.ExitNothing, "nothing", "reap")
	s.Must(ack...)
}

func TestReapFailsAtMaxExpiries(t *testing.T) {
	s := clitest.NewStore(t)
	s.Claimed("chat", "m", "none")
	s.Must("fail", s.Entry("chat").Receipt, "--error", "the first of this name")
	c := s.Claimed("chat", "m", "1ms")
	reaped := reapUntil(s, "--max-expiries", "1")
	name := "m~" + c.Generation
	if want := (reapedLine{"", "chat", "m", "failed", "deadline", 1, 1, name}); len(reaped) != 1 || reaped[0] != want {
		t.Errorf("got %+v, want %+v", reaped, want)
	}
	if e := clitest.Decode[map[string]any](t, s.Must("ls", "--failed-name", name, "--json")); e["expiries"] != 1.0 || e["id"] != "m" {
		t.Errorf("%v", e)
	}
}

func TestReapLimitAndQueueFilter(t *testing.T) {
	s := clitest.NewStore(t)
	for _, q := range []string{"a", "b"} {
		for _, id := range []string{"m", "n"} {
			s.Claimed(q, id, "1ms")
		}
	}
	if got := reapUntil(s, "b"); got[0].Queue != "b" {
		t.Errorf("reap b: %+v", got)
	}
	for clitest.Decode[status.Line](t, s.Must("status", "a", "--json")).Queues["a"].Overdue < 2 {
		// the leases of 1 ms run out
	}
	if rows := clitest.Lines(s.Must("ls", "--overdue", "--json")); len(rows) < 2 || clitest.Decode[display.EntryLine](t, rows[0]).Queue != "a" {
		t.Errorf("ls --overdue: %q", rows)
	}
	rows := clitest.Lines(s.Must("ls", "a", "--overdue"))
	if len(rows) != 3 || !strings.HasPrefix(rows[0], "QUEUE  ID  STATE") || !strings.HasPrefix(rows[1], "a      m   processing, overdue since ") {
		t.Errorf("ls a --overdue: %q", rows)
	}
	if got := s.Refused(clierr.ExitNothing, "empty", "claim", "a"); clitest.Decode[session.ErrorLine](t, got.Err).Overdue != 2 {
		t.Errorf("claim: %s", got.Err)
	}
	got := s.Run("reap", "a", "--limit", "1")
	if got.Code != clierr.ExitDone || !strings.Contains(got.Err, "holdfast reap a ") || len(clitest.Lines(got.Out)) != 1 {
		t.Errorf("--limit 1: %+v", got)
	}
	s.Must("reap", "a")
	if got := s.Must("ls", "a", "--overdue", "--json"); got != "" {
		t.Errorf("left: %s", got)
	}
}
