//go:build unix

package demo

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/crashtest/testrun"
	holdfast "example.com/holdfast/v2"
)

func TestDemo(t *testing.T) {
	t.Setenv(clitest.AsCommand, "1") // its workers are this test binary
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	r := clitest.Decode[demoResult](t, s.Must("demo", "--json"))
	if !r.OK || r.Messages < 200 || r.Completed != uint64(r.Messages) || r.verdict != (verdict{}) || r.Faults != 0 ||
		r.KilledInCommit == 0 || r.KilledInMessage == "" || r.Requeued != 2 || r.Upload.Kills == 0 {
		t.Errorf("%+v", r)
	}
	if left, err := os.ReadDir(s.Dir); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v %v", left, err)
	}
}

// run checks that every chunk was sent, and at most one repeated for each kill.
func TestUploadOf200ChunksThrough50Kills(t *testing.T) {
	testrun.NeedFull(t, "starts more than 50 processes")
	t.Setenv(clitest.AsCommand, "1")
	dir := filepath.Join(t.TempDir(), "store")
	s, err := holdfast.Create(t.Context(), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	u := upload{Chunks: 200, Kills: 50}
	if err := u.run(t.Context(), s, dir); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d chunks repeated", u.Repeated)
}

func TestDemoSuggestsCommandsThatRun(t *testing.T) {
	t.Setenv(clitest.AsCommand, "1")
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	script := `set -e; holdfast() { "$0" "$@"; }` + "\n"
	for line := range strings.Lines(s.Must("demo", "--keep")) {
		if strings.HasPrefix(line, "  holdfast ") && !strings.HasPrefix(line, "  holdfast serve") { // serve never exits
			script += line
		}
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	sh := exec.Command("sh", "-c", script, self)
	sh.Dir = t.TempDir()
	out, err := sh.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte(demoQueue)) || !bytes.Contains(out, []byte(`{"hello":"world"}`)) {
		t.Errorf("%s\ngot %v and %q, want the kept store's status and the new payload", script, err, out)
	}
}

// The ledger must detect violations.
func TestDemoLedgerDetectsViolations(t *testing.T) {
	check := func(steps ...string) (verdict, error) {
		l := newLedger()
		l.sent["a"], l.sent["b"] = "ha", "hb"
		for _, step := range steps {
			l.record("w", step)
		}
		return l.check(2)
	}
	const a, b = "claimed a 1 ha s:q:a:g:1", "claimed b 1 hb s:q:b:g:1"
	if v, err := check(a, "acked a", b, "acked b"); err != nil || v != (verdict{}) {
		t.Errorf("no violation: %+v, %v", v, err)
	}
	for name, try := range map[string]struct {
		steps []string
		want  verdict
	}{
		"lost":    {[]string{a, "acked a", b}, verdict{Lost: 1}},
		"altered": {[]string{a, "acked a", "claimed b 1 other s:q:b:g:1", "acked b"}, verdict{Altered: 1}},
		"twice":   {[]string{a, "acked a", "acked a", b, "acked b"}, verdict{CompletedTwice: 1}},
		"foreign": {[]string{a, "acked a", b, "acked b", "acked c"}, verdict{}},
	} {
		if v, err := check(try.steps...); !errors.Is(err, clierr.ErrDemo) || v != try.want {
			t.Errorf("%s: %+v, %v", name, v, err)
		}
	}
}

// The sample data must keep its hard cases.
func TestDemoUpdates(t *testing.T) {
	n, deep, large := 0, 0, 0
	for text := range bytes.Lines(demoUpdates) {
		n++
		if !json.Valid(text) {
			t.Errorf("line %d is not valid JSON", n)
		}
		if bytes.Count(text, []byte(`"reply_to_message"`)) > 3 {
			deep++
		}
		if len(text) > 64<<10 {
			large++
		}
	}
	if n < 200 || deep == 0 || large == 0 {
		t.Errorf("%d updates, %d deep, %d large", n, deep, large)
	}
	for _, part := range []string{"9007199254740993", "-9223372036854775808", "1e400", `\u00e9`, `\/`, `\ud83d\ude00`, "🎂", "\u2028", `\n`, "\t", " :  "} {
		if !bytes.Contains(demoUpdates, []byte(part)) {
			t.Errorf("no %q in the updates", part)
		}
	}
}
