//go:build unix

package inspect_test

import (
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
)

// An empty claim or peek reports the queue's counts in text and JSON.
func TestNothingDueReportsCounts(t *testing.T) {
	s := clitest.NewStore(t)
	for range 2 {
		s.Must("enqueue", "chat", "1", "--key", "k")
	}
	s.Must("claim", "chat", "--lease", "none")
	s.Must("enqueue", "chat", "1", "--delay", "1h")
	s.Must("enqueue", "mail", "1", "--delay", "1h")
	s.Must("enqueue", "held", "1")
	s.Must("pause", "held")
	for _, try := range []struct{ queue, run string }{
		{"chat", "holdfast reap chat"},
		{"mail", "holdfast status mail"},
		{"held", "holdfast resume held"},
		{"none", "holdfast status none"},
	} {
		for _, command := range []string{"claim", "peek"} {
			got := s.Run(command, try.queue)
			if want := try.run + " --dir " + s.Dir + "\n"; got.Code != clierr.ExitNothing || !strings.HasSuffix(got.Err, want) {
				t.Errorf("%s %s: exit %d, %q, want %q", command, try.queue, got.Code, got.Err, want)
			}
		}
	}
	for _, try := range []struct{ queue, want string }{
		{"chat", `"processing":1,"blocked":1,"scheduled":1,"run"`},
		{"held", `"queue":"held","ready":1,"run"`},
		{"none", `"queue":"none","run"`},
	} {
		if got := s.Refused(clierr.ExitNothing, "empty", "peek", try.queue).Err; !strings.Contains(got, try.want) {
			t.Errorf("%s: %s lacks %s", try.queue, got, try.want)
		}
	}
}
