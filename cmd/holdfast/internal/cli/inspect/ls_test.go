//go:build unix

package inspect_test

import (
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
)

func TestListFilters(t *testing.T) {
	s := clitest.NewStore(t)
	s.Claimed("chat", "held", "1h")
	for _, id := range []string{"a", "b", "c"} {
		s.Must("enqueue", "chat", "1", "--id", id, "--key", "k")
	}
	s.Must("enqueue", "chat", "1", "--id", "later", "--delay", "1h")
	for flags, want := range map[string]string{
		"--state processing": "held", "--state scheduled": "later", "--state ready": "a",
		"--key k": "a b c", "--key k --state blocked": "b c", "--key other": "",
		"--state pending": "a b c later",
	} {
		var ids []string
		for _, l := range clitest.Lines(s.Must(strings.Fields("ls chat --json " + flags)...)) {
			ids = append(ids, clitest.Decode[display.EntryLine](t, l).ID)
		}
		if got := strings.Join(ids, " "); got != want {
			t.Errorf("%s: got %q, want %q", flags, got, want)
		}
	}
	s.Refused(clierr.ExitUsage, "invalid", "ls", "chat", "--state", "bogus")
}
