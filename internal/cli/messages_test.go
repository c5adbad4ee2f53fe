//go:build unix

package cli

import (
	"strings"
	"testing"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/clitest"
)

func TestWorkSaysHowManyFailed(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("fail", s.Claimed("chat", "before", "none").Receipt, "--cause", "x")
	s.Must("enqueue", "chat", "1", "--id", "bad")
	s.Must("enqueue", "chat", "2", "--id", "good")
	got := s.RunWork("chat", "--", "/bin/sh", "-c", `test "$HOLDFAST_ID" = good || exit 65`)
	if rows := clitest.Lines(got.Err); got.Code != 0 || rows[len(rows)-1] != "holdfast: complete; 2 failed in all" {
		t.Errorf("%+v", got)
	}
	got = s.RunWork("chat", "--json", "--", "/bin/sh", "-c", "exit 0")
	if rows := clitest.Lines(got.Err); got.Code != 0 || !strings.HasSuffix(rows[len(rows)-1], `"msg":"complete","queue":"chat","failed":2}`) {
		t.Errorf("%+v", got)
	}
}

func TestPauseReportsNewQueues(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	s.Must("pause", "chat")
	got := s.Run("pause", "chat", "q3")
	if got.Code != 0 || got.Out != "paused chat\npaused q3\n" || got.Err != "holdfast: q3 is new: it will be paused when messages come\n" {
		t.Errorf("%+v", got)
	}
	if got := s.Must("pause", "q3", "q4", "--json"); got != `{"queue":"q3","result":"paused"}`+"\n"+`{"queue":"q4","result":"paused","new":true}`+"\n" {
		t.Errorf("%q", got)
	}
	s.Must("enqueue", "q3", "1")
	s.Refused(clierr.ExitNothing, "empty", "claim", "q3")
}

// The error for an unknown failed name points to a namespace that has it.
func TestFailedNamesElsewhere(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("fail", s.Claimed("chat", "common", "none").Receipt, "--cause", "x")
	s.Must("set", "--queue", "bot", "failed_namespace=bot/dead")
	s.Must("fail", s.Claimed("bot", "m", "none").Receipt, "--cause", "x")
	const there, common = "; there is one in the namespace bot/dead; run: ", "; there is one in the store's common namespace; run: "
	for _, try := range []struct{ args, want string }{
		{"failed show m", there + "holdfast failed show m --namespace bot/dead --dir " + s.Dir},
		{"reprocess m", there + "holdfast reprocess m --namespace bot/dead --dir " + s.Dir},
		{"failed purge m", there + "holdfast failed show m --namespace bot/dead --dir " + s.Dir},
		{"failed show common --namespace bot/dead", common + "holdfast failed show common --dir " + s.Dir},
		{"failed show nowhere", "; run: holdfast failed ls --dir " + s.Dir},
	} {
		got := s.Run(strings.Fields(try.args)...)
		if got.Code != clierr.ExitNothing || !strings.HasSuffix(got.Err, try.want+"\n") || strings.Contains(got.Err, "there is one") != strings.Contains(try.want, "there is one") {
			t.Errorf("%s: %+v, want %q", try.args, got, try.want)
		}
	}
	s.Must("reprocess", "m", "--namespace", "bot/dead")
}
