//go:build unix

package cli

import (
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
)

func TestWorkReportsFailureCount(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("fail", s.Claimed("chat", "before", "none").Receipt, "--error", "x")
	s.Must("enqueue", "chat", "1", "--id", "bad")
	s.Must("enqueue", "chat", "2", "--id", "good")
	s.RunWork("chat", "--", "/bin/sh", "-c", `test "$HOLDFAST_ID" = good || exit 65`)
	got := s.RunWork("chat", "--json", "--", "/bin/sh", "-c", "exit 0")
	if rows := clitest.Lines(got.Err); got.Code != 0 || !strings.HasSuffix(rows[len(rows)-1], `"msg":"complete","queue":"chat","failed":2}`) {
		t.Errorf("%+v", got)
	}
}

func TestPauseReportsNewQueues(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	s.Must("pause", "chat")
	got := s.Run("pause", "chat", "q3")
	if got.Code != 0 || got.Out != "paused chat\npaused q3\n" || !strings.Contains(got.Err, "q3") {
		t.Errorf("%+v", got)
	}
	if got := s.Must("pause", "q3", "q4", "--json"); got != `{"queue":"q3","result":"paused"}`+"\n"+`{"queue":"q4","result":"paused","new":true}`+"\n" {
		t.Errorf("%q", got)
	}
	s.Must("enqueue", "q3", "1")
	s.Refused(clierr.ExitNothing, "empty", "claim", "q3")
}
