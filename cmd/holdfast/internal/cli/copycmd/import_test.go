//go:build unix

package copycmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/migrate"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

func importFiles(t *testing.T, dir string) string {
	t.Helper()
	listed, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range listed {
		names = append(names, e.Name())
	}
	return strings.Join(names, " ")
}

const stopped = "--all-stopped"

// Runs a complete import with text output.
func TestImport(t *testing.T) {
	s := clitest.NewStore(t)
	from, failed := clitest.ImportDirs(t, map[string]string{
		"q/a.json": `{"n":1}`, "q/b.processing": `{"n":2}`, "q/both.json": `"new"`, "q/both.processing": `"old"`, "f/bad.json": `"bad"`,
		"q/half.processing": "1", "q/.fs-safe-retirements/half.json/entry": "2", "q/done.delivered": "1", "q/x.1.2.tmp": "{", "q/README": "x",
		"q/" + clitest.ImportLock: clitest.ImportOldLock,
	})
	flags := []string{"import-v1", "--from", from, "--failed", failed, "--queue", "mail", "--remove-lock", filepath.Join(from, clitest.ImportLock)}
	dry := s.Must(append(flags, "--dry-run")...)
	for _, line := range []string{
		"would import 6 messages into mail: 3 claimed, 2 pending, 1 failed; 30 bytes",
		"half",
		clitest.ImportLock + ", owner me, ",
		"done.delivered",
		"x.1.2.tmp",
		"README",
	} {
		if !strings.Contains(dry, line) {
			t.Errorf("the dry run lacks %q:\n%s", line, dry)
		}
	}
	if got := s.Must("status"); !strings.Contains(got, "no queues") {
		t.Errorf("the dry run left\n%s", got)
	}
	remove := "holdfast import-v1 --from " + from + " --failed " + failed + " --queue mail --remove-source --dir " + s.Dir
	got := s.Must(append(flags, stopped)...)
	for _, line := range []string{
		"imported 7 messages into mail: 3 claimed, 3 pending, 1 failed; 31 bytes\n",
		"half\n", clitest.ImportLock,
		remove + "\n",
	} {
		if !strings.Contains(got, line) {
			t.Errorf("the output lacks %q:\n%s", line, got)
		}
	}
	var ids []string
	for i, row := range clitest.Lines(s.Must("claim", "mail", "-n", "9", "--json")) {
		c := clitest.Decode[clitest.ClaimLine](t, row)
		if ids = append(ids, c.ID); i < 3 && c.Attempt != 2 {
			t.Errorf("a claimed entry has attempt %d, want 2", c.Attempt)
		}
	}
	if len(ids) != 4 { // the newer ones of half and both wait
		t.Errorf("claimed %v", ids)
	}
	if got := s.Must("show", "mail", "bad", "--payload"); got != `"bad"` {
		t.Errorf("failed: %q", got)
	}
	s.Refused(clierr.ExitRefused, "closed_source", append(flags, stopped)...)

	// The suggested --remove-source command works and asks for confirmation.
	args := strings.Fields(remove)[1:]
	interactive := &clitest.Runner{T: t, TTY: true}
	if got := interactive.Feed("n\n", args...); got.Code != clierr.ExitRefused || !strings.Contains(got.Err, "remove the imported files from "+from) {
		t.Errorf("declined: %+v", got)
	}
	s.Refused(clierr.ExitUsage, "usage", args...) // no terminal
	done := (&clitest.Runner{T: t}).Must(append(args, "--yes")...)
	if !strings.HasPrefix(done, "removed 7 files") || !strings.Contains(done, "done.delivered, x.1.2.tmp, README\n") {
		t.Errorf("removed: %q", done)
	}
	if got := importFiles(t, from); got != ".fs-safe-retirements .holdfast-import README done.delivered x.1.2.tmp" {
		t.Errorf("left %q", got)
	}
}

func TestImportJSON(t *testing.T) {
	s := clitest.NewStore(t)
	from, failed := clitest.ImportDirs(t, map[string]string{
		"q/a.json": "1", "q/b.processing": "2", "q/no..json": "3", "f/bad.json": "4", "q/t.tmp": "", "q/d.delivered": "", "q/other": "",
		"q/" + clitest.ImportLock: clitest.ImportOldLock,
	})
	got := s.Must("import-v1", "--from", from, "--failed", failed, "--queue", "mail", stopped, "--skip-invalid", "--remove-lock", clitest.ImportLock, "--json")
	l := clitest.Decode[importLine](t, got)
	age := l.LocksRemoved[0].Age
	if l.Store == "" || age < 1 {
		t.Errorf("store %q, age %v", l.Store, age)
	}
	seconds, _ := json.Marshal(age)
	want := fmt.Sprintf(`{"queue":"mail","store":"%s","failed_dir":"%s","import":"%s","dry_run":false,"resumed":false,"finished":true,"claimed":1,"pending":1,"failed":1,"bytes":3,"added":3,`+
		`"recovered":[],"locks_removed":[{"file":"%s","id":"","owner":"me","age_seconds":%s}],"locks_missing":[],`+
		`"skipped":[{"file":"no..json","reason":%q}],"delivered":["d.delivered"],"temporary":["t.tmp"],"other":["other"]}`+"\n",
		l.Store, failed, l.Import, clitest.ImportLock, seconds, l.Skipped[0].Reason)
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	gone := s.Must("import-v1", "--from", from, "--remove-source", "--yes", "--json")
	if want := `{"queue":"mail","import":"` + l.Import + `","removed":3,"already_missing":0,"changed":[],"not_imported":["no..json","d.delivered","t.tmp","other"]}` + "\n"; gone != want {
		t.Errorf("got %s, want %s", gone, want)
	}
}

// Each refusal has an error code and a suggested command.
func TestImportRefusals(t *testing.T) {
	for name, try := range map[string]struct {
		files map[string]string
		flags []string
		exit  int
		code  string
		run   string // {cmd}: import-v1 with the same directory and queue
		out   string // what stdout begins with
	}{
		"not confirmed": {map[string]string{"q/a.json": "1"}, []string{}, clierr.ExitUsage, "usage", "{cmd} --dry-run --dir {dir}", ""},
		"no directory":  {nil, []string{stopped, "--failed", "/nonexistent"}, clierr.ExitOperator, "v1_no_directory", "ls -la /", ""},
		"a lock": {map[string]string{"q/" + clitest.ImportLock: clitest.ImportOldLock}, []string{stopped}, clierr.ExitOperator, "v1_locked",
			"{cmd} " + stopped + " --remove-lock " + clitest.ImportLock + " --dir {dir}", clitest.ImportLock + ", owner me, "},
		"a record": {map[string]string{"q/.fs-safe-retirements/x.json/entry": "1"}, []string{stopped}, clierr.ExitOperator, "v1_path_mismatch",
			"ls -laR {from}/.fs-safe-retirements", ".fs-safe-retirements/x.json:"},
		"a bad entry": {map[string]string{"q/x.json": "{", "q/y.json": ""}, []string{stopped}, clierr.ExitUsage, "unimportable",
			"{cmd} " + stopped + " --skip-invalid --dir {dir}", "x.json: JSON value is truncated"},
		"a bad entry in a dry run": {map[string]string{"q/x.json": "{"}, []string{"--dry-run"}, clierr.ExitUsage, "unimportable",
			"{cmd} --dry-run --skip-invalid --dir {dir}", "x.json: "},
		"duplicate ID":       {map[string]string{"q/mine.json": "1"}, []string{stopped}, clierr.ExitRefused, "duplicate", "holdfast ls mail --dir {dir}", "mine.json: duplicate message\n"},
		"a marker":           {map[string]string{"q/.holdfast-import": "{"}, []string{stopped}, clierr.ExitOperator, "needs_operator", "ls -l {from}/.holdfast-import", ""},
		"nothing to abandon": {nil, []string{"--abandon"}, clierr.ExitNothing, "nothing", "holdfast status --dir {dir}", ""},
		"nothing to remove":  {nil, []string{"--remove-source", "--yes"}, clierr.ExitNothing, "nothing", "holdfast status --dir {dir}", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := clitest.NewStore(t)
			s.Must("enqueue", "mail", "1", "--id", "mine")
			from, _ := clitest.ImportDirs(t, try.files)
			args := append([]string{"import-v1", "--from", from, "--queue", "mail"}, try.flags...)
			want := strings.NewReplacer("{cmd}", "holdfast import-v1 --from "+from+" --queue mail", "{dir}", s.Dir, "{from}", from).Replace(try.run)
			got := s.Run(args...)
			if got.Code != try.exit || !strings.HasSuffix(got.Err, "; run: "+want+"\n") || strings.Count(got.Err, "\n") != 1 || !strings.HasPrefix(got.Out, try.out) {
				t.Errorf("exit %d, stdout %q, stderr %q; want %d, %q, and to run %q", got.Code, got.Out, got.Err, try.exit, try.out, want)
			}
			if l := clitest.Decode[session.ErrorLine](t, s.Refused(try.exit, try.code, args...).Err); l.Run != want || l.Queue != "mail" {
				t.Errorf("--json: %+v", l)
			}
			if strings.HasPrefix(want, "holdfast import-v1 --from") {
				(&clitest.Runner{T: t}).Must(strings.Fields(want)[1:]...)
			}
		})
	}
}

func TestImportUsage(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: "/nonexistent"}
	for _, args := range [][]string{
		{}, {"--from", "x"}, {"--queue", "q"}, {"--from", "x", "--queue", "q", "--abandon", "--dry-run"}, {"--from", "x", "--remove-source", "--dry-run"},
		{"--abandon"}, {"--abandon", "--queue", "q", "--skip-invalid"}, {"--remove-source"}, {"--from", "x", "--remove-source", "--remove-lock", clitest.ImportLock},
		{"--from", "x", "--queue", "q", stopped, "--yes"}, {"--from", "x", "--queue", "q", stopped, "--claim-by", "copy"},
		{"--from", "x", "--queue", "q", stopped, "--failed", ""}, {"--from", "x", "--queue", "q", stopped, "--remove-lock", "/elsewhere/" + clitest.ImportLock},
		{"x"}, {"--from", "x", "--queue", "q", stopped, "--remove-lock", "a.json"}, {"--from", "x", "--queue", "q", "--remove-source"},
	} {
		s.Refused(clierr.ExitUsage, "usage", append([]string{"import-v1"}, args...)...)
	}
	s.Refused(clierr.ExitUsage, "invalid", "import-v1", "--from", "x", "--queue", "a/ack", stopped)
	s.Refused(clierr.ExitUsage, "usage", "import-v1", "--from", "x", "--queue", "q")
}

// Status reports an open import. It can be resumed, or abandoned with or
// without its directory.
func TestImportIsOpen(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, s *clitest.Runner, from string){
		"resumed": func(t *testing.T, s *clitest.Runner, from string) {
			got := s.Must("import-v1", "--from", from, "--queue", "mail", stopped)
			if !strings.Contains(got, "2 messages") {
				t.Errorf("%q", got)
			}
			s.Must("claim", "mail")
		},
		"abandoned": func(t *testing.T, s *clitest.Runner, from string) {
			s.Must("import-v1", "--abandon", "--from", from, "--queue", "mail")
			s.Refused(clierr.ExitNothing, "empty", "claim", "mail")
			if got := importFiles(t, from); got != "a.json b.processing" {
				t.Errorf("left %q", got)
			}
		},
		"abandoned without its directory": func(t *testing.T, s *clitest.Runner, from string) {
			got := s.Must("import-v1", "--abandon", "--queue", "mail", "--json")
			l := clitest.Decode[struct{ Queue, Import, Result string }](t, got)
			if l.Queue != "mail" || l.Import == "" || l.Result != "abandoned" {
				t.Errorf("%q", got)
			}
			s.Refused(clierr.ExitNothing, "empty", "claim", "mail")
			if got := importFiles(t, from); got != ".holdfast-import a.json b.processing" {
				t.Errorf("left %q", got)
			}
			s.Must("import-v1", "--from", from, "--queue", "mail", stopped)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := clitest.NewStore(t)
			from, _ := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "q/b.processing": "2"})
			got := interruptImport(s, "importing: ", "import-v1", "--from", from, "--queue", "mail", stopped)
			again := "holdfast import-v1 --from " + from + " --queue mail " + stopped + " --dir " + s.Dir
			if got.Code != clierr.ExitIO || !strings.HasSuffix(got.Err, "; run: "+again+"\n") {
				t.Fatalf("interrupted import: %+v", got)
			}
			for _, args := range [][]string{{"enqueue", "mail", "1"}, {"pause", "mail"}, {"clear", "mail"}} {
				got := s.Run(args...)
				if got.Code != clierr.ExitRefused || !strings.HasSuffix(got.Err, "; run: holdfast status mail --dir "+s.Dir+"\n") {
					t.Errorf("%q: %+v", args, got)
				}
				s.Refused(clierr.ExitRefused, "importing", args...)
			}
			s.Must("status", "mail")
			other := filepath.Join(t.TempDir(), "other")
			(&clitest.Runner{T: t, Dir: other}).Must("init")
			elsewhere := (&clitest.Runner{T: t, Dir: other}).Refused(clierr.ExitRefused, "other_import", "import-v1", "--from", from, "--queue", "mail", stopped)
			if l := clitest.Decode[session.ErrorLine](t, elsewhere.Err); !strings.HasPrefix(l.Error, from+": ") {
				t.Errorf("import into another store: %+v", l)
			}
			end(t, s, from)
		})
	}
}

// interruptImport interrupts an import when its progress output contains the given
// text. At "importing: ", the import is open but has added no messages.
func interruptImport(s *clitest.Runner, at string, args ...string) clitest.Result {
	s.T.Helper()
	ctx, cut := context.WithCancel(context.Background())
	defer cut()
	var out bytes.Buffer
	errs := &cancelWriter{at: at, cut: cut}
	sess := session.New(strings.NewReader(""), &out, errs)
	sess.Env = func(string) string { return "" }
	sess.IsTerminal = func(stream any) bool { return stream == sess.Stderr }
	code := clitest.Run(ctx, sess, append([]string{"--dir", s.Dir}, args...))
	return clitest.Result{Code: code, Out: out.String(), Err: errs.text.String()}
}

// A cancelWriter records its input and cancels when it sees a given word.
type cancelWriter struct {
	text bytes.Buffer
	at   string
	cut  func()
}

func (c *cancelWriter) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(c.at)) {
		c.cut()
	}
	return c.text.Write(p)
}

// A transient error suggests the same command. An unsupported claim method
// suggests the other one.
func TestImportHints(t *testing.T) {
	sess := session.New(strings.NewReader(""), io.Discard, io.Discard)
	sess.Dir, sess.Command = "/s", "holdfast import-v1"
	c := &options{from: "/q", failed: "/f", queue: "mail", sourceStopped: true, claimBy: "rename", locks: []string{"l"}}
	const same = "holdfast import-v1 --from /q --failed /f --queue mail " + stopped
	for _, try := range []struct {
		err       error
		run, text string
	}{
		{stoppedImport(migrate.Report{Token: "t"}, queue.ErrFull), same + " --remove-lock l --dir /s", "full"},
		{&v1.Error{File: "/q", What: v1.ErrUncertain}, same + " --remove-lock l --dir /s", "repeat the call"},
		{&v1.LinkError{Route: v1.RenameNoReplace, Errno: syscall.EINVAL}, same + " --claim-by link --remove-lock l --dir /s", "helper-unavailable"},
		{&migrate.MarkerError{What: migrate.ErrNotClosed, Queue: "other"}, "holdfast import-v1 --from /q --queue other " + stopped + " --dir /s", "other"},
		{&v1.Error{File: "x", What: v1.ErrPathMismatch}, "ls -la /q", "x: path-mismatch"},
	} {
		err := explainError(sess, c, try.err)
		if got := sess.NextCommand(clierr.KindOf(err), clierr.DetailsOf(err)); got != try.run || !strings.Contains(err.Error(), try.text) {
			t.Errorf("%v: run %q, want %q", err, got, try.run)
		}
	}
}

// Progress is for terminals only.
func TestImportProgress(t *testing.T) {
	for _, try := range []struct {
		tty  bool
		json bool
		want bool
	}{{true, false, true}, {false, false, false}, {true, true, false}} {
		s := clitest.NewStore(t)
		from, _ := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "q/b.json": "2"})
		args := []string{"import-v1", "--from", from, "--queue", "mail", stopped}
		if try.json {
			args = append(args, "--json")
		}
		s.TTY = try.tty
		got := s.Run(args...)
		s.TTY = false
		if got.Code != clierr.ExitDone || strings.Contains(got.Err, "\rimporting: 2 of 2") != try.want || (got.Err == "") == try.want {
			t.Errorf("%+v: %+v", try, got)
		}
		if try.want && !strings.HasSuffix(got.Err, "\r\x1b[K") {
			t.Errorf("the progress line was not erased: %q", got.Err)
		}
	}
}
