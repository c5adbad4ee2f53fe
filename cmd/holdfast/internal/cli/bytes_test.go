//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/enqueue"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/testrun"
)

// awkward is a payload that decoding and re-encoding would alter in many ways.
const (
	awkward    = "{ \"b\":9007199254740993, \"a\":1.0,\r\n\t\"z\":-0, \"e\":1e400, \"s\":\"<a&b>\u2028\", \"q\": \" \\\" \\\\\", \"u\":\"\\u00e9\\/\", \"a\":[ ] } "
	awkwardRow = "{\"b\":9007199254740993,\"a\":1.0,\"z\":-0,\"e\":1e400,\"s\":\"<a&b>\u2028\",\"q\":\" \\\" \\\\\",\"u\":\"\\u00e9\\/\",\"a\":[]}"
)

func TestBytesAreUnchangedAtEveryStage(t *testing.T) {
	inputs := map[string]func(s *clitest.Runner, file string){
		"argument": func(s *clitest.Runner, _ string) { s.Must("enqueue", "chat", awkward, "--id", "m") },
		"stdin":    func(s *clitest.Runner, _ string) { s.MustFeed(awkward, "enqueue", "chat", "--id", "m") },
		"dash":     func(s *clitest.Runner, _ string) { s.MustFeed(awkward, "enqueue", "chat", "--id", "m", "--file", "-") },
		"file":     func(s *clitest.Runner, file string) { s.Must("enqueue", "chat", "--id", "m", "--file", file) },
	}
	for name, enqueue := range inputs {
		t.Run(name, func(t *testing.T) {
			s := clitest.NewStore(t)
			file := filepath.Join(t.TempDir(), "payload.json")
			if err := os.WriteFile(file, []byte(awkward), 0o600); err != nil {
				t.Fatal(err)
			}
			enqueue(s, file)
			same := func(stage, got string) {
				t.Helper()
				if got != awkward {
					t.Errorf("%s: got %q, want %q", stage, got, awkward)
				}
			}
			row := func(stage, got string) {
				t.Helper()
				if !strings.HasSuffix(got, `,"payload":`+awkwardRow+"}\n") || strings.Count(got, "\n") != 1 {
					t.Errorf("%s: %q does not end with the payload on one line", stage, got)
				}
			}
			same("show", s.Must("show", "chat", "m", "--payload"))
			row("show", s.Must("show", "chat", "m", "--json"))
			row("peek", s.Must("peek", "chat", "--json"))

			claim := s.Run("claim", "chat", "--payload", "--lease", "none")
			same("claim", claim.Out)
			receipt := strings.TrimSuffix(claim.Err, "\n")
			same("show while processing", s.Must("show", "chat", "m", "--payload"))

			s.Must("release", receipt)
			row("claim again", s.Must("claim", "chat", "--json", "--lease", "none"))
			load := s.Run("load", "chat", "m", "--payload")
			same("load", load.Out)
			s.Must("fail", strings.TrimSuffix(load.Err, "\n"), "--error", "T01")
			same("failed", s.Must("show", "chat", "m", "--payload"))
			row("failed", s.Must("show", "chat", "m", "--json"))

			s.Must("reprocess", "chat", "m")
			same("reprocessed", s.Must("show", "chat", "m", "--payload"))
			for _, cap := range []string{"2", "1"} { // returned, then failed at the cap
				claim = s.Run("claim", "chat", "--payload", "--lease", "none")
				same("claim after requeue", claim.Out)
				s.Must("retry", "--delay=0s", strings.TrimSuffix(claim.Err, "\n"), "--max-failures", cap)
			}
			same("failed at the cap", s.Must("show", "chat", "m", "--payload"))
			s.Must("reprocess", "--all")
			claim = s.Run("claim", "chat", "--payload", "--lease", "none")
			s.Must("reap", "--receipt", strings.TrimSuffix(claim.Err, "\n"))
			row("reaped", s.Must("claim", "chat", "--json"))
		})
	}
	t.Run("ndjson", func(t *testing.T) {
		s := clitest.NewStore(t)
		line := strings.NewReplacer("\r", " ", "\n", " ").Replace(awkward)
		s.MustFeed("\r\n"+line+"\r\n", "enqueue", "chat", "--ndjson")
		if got := s.Run("claim", "chat", "--payload"); got.Out != line {
			t.Errorf("got %q, want %q", got.Out, line)
		}
	})
}

func TestOneLineOnlyDropsSpaceBetweenTokens(t *testing.T) {
	for in, want := range map[string]string{
		awkward:              awkwardRow,
		" \t\r\n1.50 ":       "1.50",
		`"a \" b \\" `:       `"a \" b \\"`,
		"[ \"\u2029 \" , 2]": "[\"\u2029 \",2]",
	} {
		if got := string(display.AppendCompact(nil, []byte(in))); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

func TestPayloadIsNeverReadWithoutBound(t *testing.T) {
	s := clitest.NewStore(t)
	got := s.Feed(`"`+strings.Repeat("x", enqueue.MaxPayload)+`"`, "enqueue", "chat", "--json")
	if got.Code != clierr.ExitUsage || clitest.Decode[session.ErrorLine](t, got.Err).Code != "too_large" {
		t.Errorf("exit %d, %s", got.Code, got.Err)
	}
	endless, err := os.Open("/dev/zero")
	if err != nil {
		testrun.Skip(t, err.Error())
	}
	defer endless.Close()
	if got := s.FeedFrom(t.Context(), endless, "enqueue", "chat"); got.Code != clierr.ExitUsage {
		t.Errorf("endless input: exit %d, %s", got.Code, got.Err)
	}
}

func TestTextOutputEscapesControlCharacters(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "\"\u009b2J\"", "--id", "m")
	claim := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "chat", "--json"))
	s.Must("fail", claim.Receipt, "--error", "\x1b[2J\ngone")
	for _, out := range []string{s.Must("ls", "--state", "failed"), s.Must("show", "chat", "m")} {
		if strings.ContainsAny(out, "\x1b\u009b") {
			t.Errorf("%q carries a control sequence", out)
		}
	}
}
