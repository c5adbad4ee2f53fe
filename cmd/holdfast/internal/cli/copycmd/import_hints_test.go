//go:build unix

package copycmd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/migrate"
	v1 "example.com/holdfast/v1"
)

// wantHint checks the exit code and the suggested command, or another
// fact, of a one-line error.
func wantHint(s *clitest.Runner, want string, exit int, args ...string) clitest.Result {
	s.T.Helper()
	if strings.HasPrefix(want, "; run: ") {
		want += "\n"
	}
	got := s.Run(args...)
	if got.Code != exit || !strings.Contains(got.Err, want) || strings.Count(got.Err, "\n") != 1 {
		s.T.Errorf("%q: exit %d, %q; want %d, and %q", args, got.Code, got.Err, exit, want)
	}
	return got
}

// A swapped or shared directory yields a suggested command that works.
func TestImportRoles(t *testing.T) {
	s := clitest.NewStore(t)
	from, failed := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "q/c.processing": "2", "f/x.json": "3"})
	second, _ := clitest.ImportDirs(t, map[string]string{"q/b.json": "1"})
	cmd := func(from, failed, queue string) []string {
		return []string{"import-v1", "--from", from, "--failed", failed, "--queue", queue}
	}
	suggested := func(args []string, more string) string {
		return "holdfast " + strings.Join(args, " ") + " " + more + " --dir " + s.Dir
	}
	swapped := cmd(failed, from, "mail")
	got := wantHint(s, "; run: "+suggested(cmd(from, failed, "mail"), "--dry-run"),
		clierr.ExitUsage, append(swapped, stopped)...)
	if got.Out != "" {
		t.Errorf("stdout %q", got.Out)
	}
	s.Must(append(cmd(from, failed, "mail"), stopped)...)

	shared := append(cmd(second, failed, "news"), stopped)
	withoutFailed := []string{"import-v1", "--from", second, "--queue", "news", "--dry-run"}
	wantHint(s, "; run: "+suggested(withoutFailed[:5], "--dry-run"), clierr.ExitRefused, shared...)
	s.Refused(clierr.ExitRefused, "other_import", shared...)
	if got := s.Must(withoutFailed...); !strings.Contains(got, "--failed") {
		t.Errorf("no warning about failed entries: %q", got)
	}
	wantHint(s, "--failed",
		clierr.ExitRefused, "import-v1", "--from", failed, "--queue", "news", stopped)
	s.Refused(clierr.ExitRefused, "other_import", append(cmd(second, from, "news"), stopped)...)
	s.Refused(clierr.ExitRefused, "refused", append(cmd(s.Dir, failed, "news"), stopped)...)

	above := filepath.Join(t.TempDir(), "above")
	inner := &clitest.Runner{T: t, Dir: filepath.Join(above, "deep", "er", "store")}
	if err := os.MkdirAll(filepath.Dir(inner.Dir), 0o700); err != nil {
		t.Fatal(err)
	}
	inner.Must("init")
	wantHint(inner, "; run: holdfast import-v1 --help",
		clierr.ExitRefused, "import-v1", "--from", above, "--queue", "mail", stopped)
	empty := t.TempDir()
	wantHint(s, "; run: ls -la "+empty, clierr.ExitNothing, "import-v1", "--from", empty, "--queue", "news", stopped)
	if got := importFiles(t, empty); got != "" {
		t.Errorf("left %q", got)
	}
}

// Errors never suggest creating a store in a v1 directory.
func TestV1DirectoryHints(t *testing.T) {
	for name, try := range map[string]struct {
		files []string
		v1    bool
	}{
		"a claim":         {[]string{"a.processing", "README"}, true},
		"a marker":        {[]string{".holdfast-import"}, true},
		"only pending":    {[]string{"a.json", "b.1.2.tmp"}, true},
		"unrelated files": {[]string{"package.json", "main.js"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := &clitest.Runner{T: t, Dir: t.TempDir()}
			for _, file := range try.files {
				if err := os.WriteFile(filepath.Join(s.Dir, file), []byte("1"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			const next = "; run: holdfast import-v1 --help\n"
			for _, args := range [][]string{{"status"}, {"enqueue", "mail", "1"}, {"claim", "mail"}, {"init"}} {
				got := s.Run(args...)
				if strings.HasSuffix(got.Err, next) != try.v1 || got.Code == clierr.ExitDone {
					t.Errorf("%q: exit %d, %q", args, got.Code, got.Err)
				}
				l := clitest.Decode[session.ErrorLine](t, s.Run(append(args, "--json")...).Err)
				if (l.Run == "holdfast import-v1 --help") != try.v1 {
					t.Errorf("%q --json: %+v", args, l)
				}
			}
		})
	}
}

// A hint names the marker's queue, unless the marker belongs to another store.
func TestImportMarkerHints(t *testing.T) {
	for _, open := range []bool{true, false} {
		t.Run(fmt.Sprintf("open %v", open), func(t *testing.T) {
			s, other := clitest.NewStore(t), clitest.NewStore(t)
			from, failed := clitest.ImportDirs(t, map[string]string{"q/a.json": "1"})
			wrong := t.TempDir()
			args := []string{"import-v1", "--from", from, "--failed", failed, "--queue", "mail", stopped}
			if open {
				interruptImport(s, "importing: ", args...)
			} else {
				s.Must(args...)
			}
			into := []string{"import-v1", "--from", from, "--queue", "news", stopped}
			abandon := []string{"import-v1", "--from", from, "--queue", "mail", "--abandon"}
			remove := []string{"import-v1", "--from", from, "--queue", "news", "--remove-source", "--yes"}
			base := "holdfast import-v1 --from " + from + " --queue mail "
			if !open {
				wantHint(s, "; run: holdfast status mail --dir "+s.Dir, clierr.ExitRefused, into...)
				wantHint(s, "; run: "+base+"--remove-source --dir "+s.Dir, clierr.ExitRefused, remove...)
				wantHint(other, "--dir", clierr.ExitRefused, into...)
				wantHint(other, "--dir", clierr.ExitRefused, abandon...)
				wantHint(other, "--dir", clierr.ExitRefused, remove...)
				return
			}
			wantHint(other, "--dir", clierr.ExitRefused, into...)
			wantHint(other, "--dir", clierr.ExitRefused, abandon...)
			wantHint(s, "; run: "+base+stopped+" --dir "+s.Dir,
				clierr.ExitRefused, "import-v1", "--from", from, "--failed", wrong, "--queue", "mail", stopped)
			if got := s.Must("import-v1", "--from", from, "--queue", "mail", "--dry-run"); !strings.Contains(got, "would import 1 message") ||
				!strings.Contains(got, "resume") {
				t.Errorf("dry run: %q", got)
			}
			wantHint(s, "; run: "+base+"--abandon --dir "+s.Dir, clierr.ExitRefused, "import-v1", "--from", from, "--queue", "news", "--abandon")
			wantHint(s, "; run: "+base+stopped+" --dir "+s.Dir, clierr.ExitRefused, into...)
			(&clitest.Runner{T: t}).Must(strings.Fields(base + stopped + " --dir " + s.Dir)[1:]...)
		})
	}
}

// During an import, messages are shown as importing and commands explain how to
// finish it.
func TestImportingIsShown(t *testing.T) {
	s := clitest.NewStore(t)
	from, _ := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "q/c.processing": "1"})
	for i := range 600 {
		if err := os.WriteFile(filepath.Join(from, fmt.Sprintf("m%03d.json", i)), []byte("1"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	interruptImport(s, "importing: 576 ", "import-v1", "--from", from, "--queue", "mail", stopped)
	back := "holdfast import-v1 --abandon --queue mail --dir " + s.Dir
	if got := s.Must("status"); !strings.Contains(got, back+"\n") {
		t.Errorf("status: %q", got)
	}
	if got := s.Must("ls", "mail"); !strings.Contains(got, "c     importing") || strings.Contains(got, "ready") {
		t.Errorf("ls: %.300q", got)
	}
	if got := s.Must("peek", "mail"); !strings.Contains(got, "state       importing") {
		t.Errorf("peek: %q", got)
	}
	if l := clitest.Decode[display.EntryLine](t, clitest.Lines(s.Must("ls", "mail", "--json"))[0]); l.State != "ready" {
		t.Errorf("--json: %+v", l) // JSON uses only the standard states
	}

	ctx, cut := context.WithCancel(context.Background())
	defer cut()
	errs := &cancelWriter{at: "--abandon", cut: cut}
	sess := session.New(strings.NewReader(""), io.Discard, errs)
	sess.Env, sess.IsTerminal = os.Getenv, func(any) bool { return false }
	clitest.Run(ctx, sess, []string{"--dir", s.Dir, "work", "mail", "--", "true"})
	if first, _, _ := strings.Cut(errs.text.String(), "\n"); !strings.HasSuffix(first, back) {
		t.Errorf("work: %q", errs.text.String())
	}

	// The directory is lost.
	if err := os.Rename(from, from+".lost"); err != nil {
		t.Fatal(err)
	}
	wantHint(s, "; run: ls -la "+filepath.Dir(from), clierr.ExitOperator, "import-v1", "--from", from, "--queue", "mail", stopped)
	wantHint(s, "; run: holdfast import-v1 --queue mail --abandon --dir "+s.Dir, clierr.ExitOperator, "import-v1", "--from", from, "--queue", "mail", "--abandon")
	s.Must(strings.Fields(back)[1:]...)
	wantHint(s, "; run: ls -la "+from+".lost", clierr.ExitOperator, "import-v1", "--from", from+".lost/a.json", "--queue", "mail", stopped)
}

func TestImportDuplicateIDHints(t *testing.T) {
	s := clitest.NewStore(t)
	from, failed := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "f/x.json": "2"})
	s.Must("enqueue", "mail", "1", "--id", "x")
	c := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "mail", "--json"))
	s.Must("fail", c.Receipt, "--error", "x")
	args := []string{"import-v1", "--from", from, "--failed", failed, "--queue", "mail", stopped}
	wantHint(s, "; run: holdfast ls --state failed --dir "+s.Dir, clierr.ExitRefused, args...)
	s.Must("enqueue", "mail", "1", "--id", "a")
	wantHint(s, "; run: holdfast ls mail --dir "+s.Dir, clierr.ExitRefused, args...)
}

// Hints do not suggest removing a recent lock or one that no longer exists.
func TestImportLocksHints(t *testing.T) {
	const gone = ".fs-safe-transfer-00000000000000000000000000000000.lock"
	s := clitest.NewStore(t)
	future := time.Now().Add(time.Hour).UTC().Format("2006-01-02T15:04:05.000Z") // never stale
	from, _ := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "q/" + clitest.ImportLock: `{"ownerToken":"me","createdAt":"` + future + `"}`})
	base := "import-v1 --from " + from + " --queue mail"
	args := append(strings.Fields(base), stopped)
	got := wantHint(s, "; run: holdfast "+base+" --dry-run --dir "+s.Dir, clierr.ExitOperator, append(args, "--remove-lock", gone)...)
	if !strings.Contains(got.Out, gone+"\n"+clitest.ImportLock+", owner me, ") {
		t.Errorf("stdout %q", got.Out)
	}
	if err := os.WriteFile(filepath.Join(from, clitest.ImportLock), []byte(clitest.ImportOldLock), 0o600); err != nil {
		t.Fatal(err)
	}
	wantHint(s, "; run: holdfast "+base+" "+stopped+" --remove-lock "+clitest.ImportLock+" --dir "+s.Dir, clierr.ExitOperator, append(args, "--remove-lock", gone)...)
	if got := s.Must(append(args, "--remove-lock", gone, "--remove-lock", clitest.ImportLock)...); !strings.Contains(got, gone+"\n") {
		t.Errorf("%q", got)
	}
}

// An import interrupted during its checks reports that nothing was started.
func TestImportIsStoppedWhileChecking(t *testing.T) {
	s := clitest.NewStore(t)
	from, _ := clitest.ImportDirs(t, nil)
	for i := range 100 {
		if err := os.WriteFile(filepath.Join(from, fmt.Sprintf("m%d.json", i)), []byte("1"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	before := importFiles(t, from)
	for _, flag := range []string{stopped, "--dry-run"} {
		got := interruptImport(s, "checking: 64 ", "import-v1", "--from", from, "--queue", "mail", flag)
		want := "; run: holdfast import-v1 --from " + from + " --queue mail " + flag + " --dir " + s.Dir + "\n"
		if got.Code != clierr.ExitIO || !strings.HasSuffix(got.Err, want) || importFiles(t, from) != before {
			t.Errorf("%s: %+v", flag, got)
		}
	}
}

// Changes made before an error are printed. A dry run has none.
func TestImportReportsChangesBeforeAnError(t *testing.T) {
	rep := migrate.Report{Recovered: []string{"a", "b"}, LocksRemoved: []v1.HeldLock{{Lock: v1.Lock{File: "l"}, ID: "a"}}, LocksMissing: []string{"m"}}
	for _, try := range []struct {
		dry   bool
		lines int
	}{
		{false, 3},
		{true, 1},
	} {
		var out, errs bytes.Buffer
		sess := session.New(strings.NewReader(""), &out, &errs)
		rep.DryRun = try.dry
		printUnfinished(sess, rep)
		if sess.Flush(); len(clitest.Lines(out.String())) != try.lines {
			t.Errorf("dry run %v: %q, want %d lines", try.dry, out.String(), try.lines)
		}
		out.Reset()
		sess.JSON = true
		printUnfinished(sess, rep)
		sess.Flush()
		if l := clitest.Decode[importLine](t, out.String()); len(l.LocksMissing) != 1 || l.DryRun != try.dry || l.Closed {
			t.Errorf("--json: %+v", l)
		}
		out.Reset()
		printUnfinished(sess, migrate.Report{Token: "t"})
		if sess.Flush(); out.Len() > 0 {
			t.Errorf("nothing was done: %q", out.String())
		}
	}
}
