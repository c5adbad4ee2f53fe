//go:build unix

package inspect_test

import (
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/enqueue"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// A user-chosen ID must not be taken as an abbreviation of a longer one.
func TestReadsAcceptAbbreviations(t *testing.T) {
	s := clitest.NewStore(t)
	for _, id := range []string{"order-1", "order-11", "parcel.7"} {
		s.Must("enqueue", "chat", `"`+id+`"`, "--id", id)
	}
	for given, want := range map[string]string{
		"order-1": "order-1", "order-11": "order-11", // the whole name beats a prefix
		"p": "parcel.7", "parcel.": "parcel.7", ".7": "parcel.7", "r-1": "order-1", "11": "order-11",
	} {
		got := s.Run("show", "chat", given, "--payload")
		if got.Code != 0 || got.Out != `"`+want+`"` || strings.Contains(got.Err, want) != (given != want) {
			t.Errorf("%q: exit %d, %q %q; want %s", given, got.Code, got.Out, got.Err, want)
		}
		if l := s.Must("show", "chat", given, "--json"); !strings.Contains(l, `"id":"`+want+`"`) {
			t.Errorf("%q: %s", given, l)
		}
	}
	got := s.Refused(clierr.ExitUsage, "usage", "show", "chat", "order")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); !strings.Contains(l.Error, "order-1 order-11") {
		t.Errorf("the candidates are missing: %s", l.Error)
	}
	s.Refused(clierr.ExitNothing, "not_found", "show", "chat", "rder")
	s.Refused(clierr.ExitUsage, "invalid", "show", "chat", "x.")
	s.Refused(clierr.ExitUsage, "invalid", "show", "chat", "")
}

func TestMutationsRequireFullNames(t *testing.T) {
	s := clitest.NewStore(t)
	generated := clitest.Decode[enqueue.EnqueuedLine](t, s.Must("enqueue", "chat", "1", "--json")).ID
	for _, id := range []string{"job10", "a-long-name-1", "x" + generated} {
		s.Must("enqueue", "chat", "2", "--id", id)
	}
	for _, given := range []string{"job1", "b10", "job", "a-long-name", "ong-name-1", "x" + generated[:30], generated[:7], generated[29:]} {
		s.Refused(clierr.ExitNothing, "not_found", "load", "chat", given)
	}
	s.Refused(clierr.ExitUsage, "usage", "load", "chat", generated[9:]) // x… ends so too
	for _, row := range clitest.Lines(s.Must("ls", "chat", "--json")) {
		if e := clitest.Decode[display.EntryLine](t, row); e.Receipt != "" {
			t.Errorf("%s was claimed", e.ID)
		}
	}
	got := s.Run("load", "chat", generated[:8], "--json")
	c := clitest.Decode[clitest.ClaimLine](t, got.Out)
	if c.ID != generated || got.Err != "" {
		t.Errorf("load by 8 characters of a generated ID: %+v", got)
	}
	s.Must("fail", c.Receipt, "--error", "x")
	for _, id := range []string{"job10", "a-long-name-1"} {
		c := clitest.Decode[clitest.ClaimLine](t, s.Must("load", "chat", id, "--json"))
		s.Must("fail", c.Receipt, "--error", "x")
	}
	for _, given := range []string{"job1", "10", "a-long-name", "ong-name-1", generated[:7]} {
		s.Refused(clierr.ExitNothing, "not_failed", "purge", "chat", given)
	}
	if got := s.Run("show", "chat", "job1"); got.Code != 0 || !strings.Contains(got.Err, "job10") {
		t.Errorf("show: %+v", got)
	}
	s.Must("enqueue", "chat", "1", "--id", "job11")
	s.Must("fail", clitest.Decode[clitest.ClaimLine](t, s.Must("load", "chat", "job11", "--json")).Receipt, "--error", "x")
	if l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitUsage, "usage", "show", "chat", "job1").Err); l.Run != "holdfast ls chat --dir "+s.Dir {
		t.Errorf("ambiguous: %+v", l)
	}
	if got := s.Must("purge", "chat", generated[len(generated)-8:]); got != "purged chat "+generated+"\n" {
		t.Errorf("purge by 8 characters of a generated ID: %q", got)
	}
	if got := clitest.Lines(s.Must("ls", "--state", "failed", "--json")); len(got) != 3 {
		t.Errorf("left: %q", got)
	}
}
