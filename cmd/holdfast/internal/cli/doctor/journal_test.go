//go:build unix

package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/fsguard"
)

// The journal must be on a separate, persistent, non-stacked filesystem.
func TestPowerTestsJournal(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	journal := filepath.Join(t.TempDir(), "journal")
	on := func(kind string) fsguard.FS {
		return fakeTypeFS{FS: fsguard.OS(), kinds: map[string]string{filepath.Dir(journal): kind}}
	}
	f := doctorFlags{steps: 7, journal: journal}
	for kind, wantText := range map[string]string{
		"":         "same filesystem",
		"tmpfs":    "reboot",
		"ramfs":    "reboot",
		"fuse":     "share",
		"macfuse":  "share",
		"sdcardfs": "share",
		"overlay":  "share",
	} {
		l := refusedOn(s, on(kind), f, clierr.ExitRefused, "refused")
		if !strings.Contains(l.Error, wantText) || !strings.Contains(l.Error, "ssh") || l.Run != "df "+filepath.Dir(journal)+" "+s.Dir {
			t.Errorf("%s: %+v, want %q", kind, l, wantText)
		}
	}
	got := prepareOn(t.Context(), s, on("vfat"), f, false)
	if got.Code != clierr.ExitDone || !strings.Contains(got.Err, "check --dir "+s.Dir+" --journal "+journal+"\n") {
		t.Fatalf("%+v", got)
	}
	if r := checked(s, verdictWithoutReboot(), "--journal", journal); *r.Steps != 7 || *r.Acknowledged != 7 {
		t.Errorf("%+v", r)
	}
	text, err := os.ReadFile(journal)
	if err != nil {
		t.Fatal(err)
	}
	if all := clitest.Lines(string(text)); len(all) != 10 || all[1] != fmt.Sprintf("dir %q", powerDir(s)) || all[2] != "acknowledged 0" || all[9] != "acknowledged 7" {
		t.Errorf("%q", all)
	}
	again := &clitest.Runner{T: t, Dir: t.TempDir()}
	if l := refusedOn(again, on("vfat"), f, clierr.ExitRefused, "refused"); !strings.Contains(l.Error, "exists") || l.Run != "ls -l "+journal {
		t.Errorf("%+v", l)
	}
}

// An invalid journal, or one from another test, is rejected with a hint.
func TestInvalidJournals(t *testing.T) {
	s := prepared(t, 3, 4)
	dir := t.TempDir()
	for name, c := range map[string]struct {
		text     string
		wantText string
		run      string
	}{
		"no journal":      {"acknowledged 1\n", "journal", "ls -l "},
		"of another test": {powerOrigin{4, anotherBoot}.String() + "\ndir \"/x\"\nacknowledged 0\n", "seed 4", "holdfast doctor --power-test check --dir " + s.Dir},
	} {
		path := filepath.Join(dir, "journal")
		writeFile(t, path, c.text)
		if c.run == "ls -l " {
			c.run += path
		}
		if l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitRefused, "refused", "doctor", "--power-test", "check", "--journal", path).Err); !strings.Contains(l.Error, c.wantText) || l.Run != c.run {
			t.Errorf("%s: %+v", name, l)
		}
	}
	if l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitIO, "io", "doctor", "--power-test", "check", "--journal", filepath.Join(dir, "no", "j")).Err); !strings.Contains(l.Error, "no such file") || l.Run != "ls -ld "+dir {
		t.Errorf("%+v", l)
	}
	empty := &clitest.Runner{T: t, Dir: t.TempDir()}
	for _, l := range []session.ErrorLine{
		clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitRefused, "refused", "doctor", "--power-test", "check", "--journal", dir).Err),
		refusedOn(empty, onDisk, doctorFlags{journal: dir}, clierr.ExitRefused, "refused"),
	} {
		if !strings.Contains(l.Error, "directory") || l.Run != "ls -ld "+dir {
			t.Errorf("%+v", l)
		}
	}
}

// A journal is read up to where it is torn.
func TestTornJournals(t *testing.T) {
	s := prepared(t, 3, 4)
	origin := powerOrigin{3, anotherBoot}.String() + "\n"
	dir := fmt.Sprintf("dir %q\n", powerDir(s))
	path := filepath.Join(t.TempDir(), "journal")
	const whole = "acknowledged 0\nacknowledged 1\nacknowledged 2\n"
	for _, c := range []struct{ text, verdict, want string }{
		{dir + whole, powerPass, "2"},
		{dir + whole + "acknowledged 3", powerPass, "2"},
		{dir + whole + "acknow\nacknowledged 9\n", powerPass, "2"},
		{dir + whole + "\x00\x00\x00\n", powerPass, "2"},
		{dir + whole + "acknowledged 9\n", powerPass, "2"}, // numbers must be consecutive
		{dir + "acknowledged 1\n", powerConsistent, "unknown"},
		{dir, powerConsistent, "unknown"},
		{"", powerConsistent, "unknown"},
		{whole, powerConsistent, "unknown"}, // misplaced lines are ignored
		{dir + whole + "acknowledged 3\nacknowledged 4\nacknowledged 5\n", powerFail, "5"},
	} {
		writeFile(t, path, origin+c.text)
		r := checked(s, c.verdict, "--journal", path)
		got := "unknown"
		if r.Acknowledged != nil {
			got = fmt.Sprint(*r.Acknowledged)
		}
		if got != c.want {
			t.Errorf("%q: acknowledged %s, want %s", c.text, got, c.want)
		}
	}
}

func TestPowerOrigins(t *testing.T) {
	for _, o := range []powerOrigin{{1, ""}, {1<<64 - 1, "5f1c"}} {
		if got, ok := parseOrigin(o.String()); !ok || got != o {
			t.Errorf("%v: %v, %v", o, got, ok)
		}
	}
	for _, text := range []string{"", "holdfast-power-test-2 seed 1 boot x", "holdfast-power-test-1 seed -1 boot x", "holdfast-power-test-1 seed 1 boot", "holdfast-power-test-1 seed 1 boot x y"} {
		if got, ok := parseOrigin(text); ok {
			t.Errorf("%q: %v", text, got)
		}
	}
}
