//go:build unix

package importv1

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

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/migrate"
	v1 "example.com/holdfast/v1"
)

// importNext checks the exit code and the suffix of a one-line error.
func importNext(s *clitest.Runner, want string, exit int, args ...string) clitest.Result {
	s.T.Helper()
	got := s.Run(args...)
	if got.Code != exit || !strings.HasSuffix(got.Err, want+"\n") || strings.Count(got.Err, "\n") != 1 {
		s.T.Errorf("%q: exit %d, %q; want %d, and at its end %q", args, got.Code, got.Err, exit, want)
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
	spelled := func(args []string, more string) string {
		return "holdfast " + strings.Join(args, " ") + " " + more + " --dir " + s.Dir
	}
	swapped := cmd(failed, from, "mail")
	got := importNext(s, "looks like a queue directory: are --from and --failed swapped?: c.processing is in it; run: "+spelled(cmd(from, failed, "mail"), "--dry-run"),
		clierr.ExitUsage, append(swapped, stopped)...)
	if got.Out != "" {
		t.Errorf("stdout %q", got.Out)
	}
	s.Must(append(cmd(from, failed, "mail"), stopped)...)

	shared := append(cmd(second, failed, "news"), stopped)
	alone := []string{"import-v1", "--from", second, "--queue", "news", "--dry-run"}
	importNext(s, "it was imported with "+from+": leave --failed out; run: "+spelled(alone[:5], "--dry-run"), clierr.ExitRefused, shared...)
	s.Refused(clierr.ExitRefused, "failed_taken", shared...)
	if got := s.Must(alone...); !strings.Contains(got, "no --failed was given: what is set aside is not imported\n") {
		t.Errorf("it is silent about what failed: %q", got)
	}
	importNext(s, "it is the failed directory of "+from+"; name the directory of the queue with --from, and its failed directory with --failed",
		clierr.ExitRefused, "import-v1", "--from", failed, "--queue", "news", stopped)
	s.Refused(clierr.ExitRefused, "other_role", append(cmd(second, from, "news"), stopped)...)
	s.Refused(clierr.ExitRefused, "in_store", append(cmd(s.Dir, failed, "news"), stopped)...)

	above := filepath.Join(t.TempDir(), "above")
	inner := &clitest.Runner{T: t, Dir: filepath.Join(above, "deep", "er", "store")}
	if err := os.MkdirAll(filepath.Dir(inner.Dir), 0o700); err != nil {
		t.Fatal(err)
	}
	inner.Must("init")
	importNext(inner, above+": a v1 directory and a v2 store must not contain each other: the store "+inner.Dir+" is in it; run: holdfast import-v1 --help",
		clierr.ExitRefused, "import-v1", "--from", above, "--queue", "mail", stopped)
	empty := t.TempDir()
	importNext(s, "; run: ls -la "+empty, clierr.ExitNothing, "import-v1", "--from", empty, "--queue", "news", stopped)
	if got := importFiles(t, empty); got != "" {
		t.Errorf("left %q", got)
	}
}

// Errors never suggest creating a store in a v1 directory.
func TestNoStoreButV1(t *testing.T) {
	for name, try := range map[string]struct {
		files []string
		v1    bool
	}{
		"a claim":        {[]string{"a.processing", "README"}, true},
		"a marker":       {[]string{".holdfast-import"}, true},
		"only pending":   {[]string{"a.json", "b.1.2.tmp"}, true},
		"something else": {[]string{"package.json", "main.js"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := &clitest.Runner{T: t, Dir: t.TempDir()}
			for _, file := range try.files {
				if err := os.WriteFile(filepath.Join(s.Dir, file), []byte("1"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			const next = "; this is a v1 queue directory: make a store elsewhere, and import this into it; run: holdfast import-v1 --help\n"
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
func TestImportMarkerNext(t *testing.T) {
	for _, open := range []bool{true, false} {
		t.Run(fmt.Sprintf("open %v", open), func(t *testing.T) {
			s, other := clitest.NewStore(t), clitest.NewStore(t)
			from, failed := clitest.ImportDirs(t, map[string]string{"q/a.json": "1"})
			wrong := t.TempDir()
			args := []string{"import-v1", "--from", from, "--failed", failed, "--queue", "mail", stopped}
			if open {
				importCut(s, "importing: ", args...)
			} else {
				s.Must(args...)
			}
			into := []string{"import-v1", "--from", from, "--queue", "news", stopped}
			abandon := []string{"import-v1", "--from", from, "--queue", "mail", "--abandon"}
			remove := []string{"import-v1", "--from", from, "--queue", "news", "--remove-source", "--yes"}
			base := "holdfast import-v1 --from " + from + " --queue mail "
			if !open {
				importNext(s, "; run: holdfast status mail --dir "+s.Dir, clierr.ExitRefused, into...)
				importNext(s, "; run: "+base+"--remove-source --dir "+s.Dir, clierr.ExitRefused, remove...)
				importNext(other, "; that store has it; nothing of it goes into this one", clierr.ExitRefused, into...)
				importNext(other, "; that store has it; nothing of it goes into this one", clierr.ExitRefused, abandon...)
				importNext(other, "; name that store (--dir): only it can tell that everything came over", clierr.ExitRefused, remove...)
				return
			}
			there := "; go on with it there (--dir), or take it back there; if that store is lost for good, docs/guides/from-v1.md says what to do"
			importNext(other, there, clierr.ExitRefused, into...)
			importNext(other, there, clierr.ExitRefused, abandon...)
			importNext(s, "it was started with the failed directory "+failed+", and not with "+wrong+": pass the former, or leave --failed out; run: "+base+stopped+" --dir "+s.Dir,
				clierr.ExitRefused, "import-v1", "--from", from, "--failed", wrong, "--queue", "mail", stopped)
			if got := s.Must("import-v1", "--from", from, "--queue", "mail", "--dry-run"); !strings.Contains(got, "would import 1 message") ||
				!strings.Contains(got, "would go on with an import that was begun\n") {
				t.Errorf("dry run: %q", got)
			}
			importNext(s, "; run: "+base+"--abandon --dir "+s.Dir, clierr.ExitRefused, "import-v1", "--from", from, "--queue", "news", "--abandon")
			importNext(s, "; run: "+base+stopped+" --dir "+s.Dir, clierr.ExitRefused, into...)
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
	importCut(s, "importing: 576 ", "import-v1", "--from", from, "--queue", "mail", stopped)
	back := "holdfast import-v1 --abandon --queue mail --dir " + s.Dir
	if got := s.Must("status"); !strings.Contains(got, "mail takes nothing else while the import of your v1 directory is open: run that import again; to take it back: "+back+"\n") {
		t.Errorf("status: %q", got)
	}
	if got := s.Must("ls", "mail"); !strings.Contains(got, "c     importing, returned: released") || strings.Contains(got, "ready") {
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
	errs := &cutter{at: "an import into mail is open: nothing can be claimed until it ends", cut: cut}
	sess := session.New(strings.NewReader(""), io.Discard, errs)
	sess.Env, sess.IsTerminal = os.Getenv, func(any) bool { return false }
	clitest.Run(ctx, sess, []string{"--dir", s.Dir, "work", "mail", "--", "true"})
	if first, _, _ := strings.Cut(errs.text.String(), "\n"); !strings.HasSuffix(first, "; run the import of your v1 directory again, or take it back: "+back) {
		t.Errorf("work: %q", errs.text.String())
	}

	// The directory is lost.
	if err := os.Rename(from, from+".lost"); err != nil {
		t.Fatal(err)
	}
	importNext(s, "--from "+from+": no such directory; run: ls -la "+filepath.Dir(from), clierr.ExitOperator, "import-v1", "--from", from, "--queue", "mail", stopped)
	importNext(s, "--from "+from+": no such directory; if it is lost, leave --from out; run: holdfast import-v1 --queue mail --abandon --dir "+s.Dir, clierr.ExitOperator, "import-v1", "--from", from, "--queue", "mail", "--abandon")
	s.Must(strings.Fields(back)[1:]...)
	importNext(s, "--from "+from+".lost/a.json: not a directory; run: ls -la "+from+".lost", clierr.ExitOperator, "import-v1", "--from", from+".lost/a.json", "--queue", "mail", stopped)
}

func TestImportTakenNext(t *testing.T) {
	s := clitest.NewStore(t)
	from, failed := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "f/x.json": "2"})
	s.Must("enqueue", "mail", "1", "--id", "x")
	c := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "mail", "--json"))
	s.Must("fail", c.Receipt, "--cause", "x")
	args := []string{"import-v1", "--from", from, "--failed", failed, "--queue", "mail", stopped}
	const shared = "if those failed messages came from the same shared failed directory, with another queue, leave --failed out; else reprocess or purge them first"
	importNext(s, "; "+shared+"; run: holdfast failed ls --dir "+s.Dir, clierr.ExitRefused, args...)
	s.Must("enqueue", "mail", "1", "--id", "a")
	importNext(s, "; take another queue, or let those messages be settled first; "+shared+"; run: holdfast ls mail --dir "+s.Dir, clierr.ExitRefused, args...)
}

// Hints do not suggest removing a recent lock or one that no longer exists.
func TestImportLocksNext(t *testing.T) {
	const gone = ".fs-safe-transfer-00000000000000000000000000000000.lock"
	s := clitest.NewStore(t)
	future := time.Now().Add(time.Hour).UTC().Format("2006-01-02T15:04:05.000Z") // never stale
	from, _ := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "q/" + clitest.ImportLock: `{"ownerToken":"me","createdAt":"` + future + `"}`})
	base := "import-v1 --from " + from + " --queue mail"
	args := append(strings.Fields(base), stopped)
	got := importNext(s, "; run: holdfast "+base+" --dry-run --dir "+s.Dir, clierr.ExitOperator, append(args, "--remove-lock", gone)...)
	if !strings.HasPrefix(got.Out, "no lock of that name stands: "+gone+"\n"+clitest.ImportLock+", owner me, ") {
		t.Errorf("stdout %q", got.Out)
	}
	if err := os.WriteFile(filepath.Join(from, clitest.ImportLock), []byte(clitest.ImportOldLock), 0o600); err != nil {
		t.Fatal(err)
	}
	importNext(s, "; run: holdfast "+base+" "+stopped+" --remove-lock "+clitest.ImportLock+" --dir "+s.Dir, clierr.ExitOperator, append(args, "--remove-lock", gone)...)
	if got := s.Must(append(args, "--remove-lock", gone, "--remove-lock", clitest.ImportLock)...); !strings.Contains(got, "no lock of that name stands: "+gone+"\n") {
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
		got := importCut(s, "checking: 64 ", "import-v1", "--from", from, "--queue", "mail", flag)
		want := "stopped while checking; nothing was begun; run: holdfast import-v1 --from " + from + " --queue mail " + flag + " --dir " + s.Dir + "\n"
		if got.Code != clierr.ExitIO || !strings.HasSuffix(got.Err, want) || importFiles(t, from) != before {
			t.Errorf("%s: %+v", flag, got)
		}
	}
}

// Changes made before an error are printed. A dry run has none.
func TestImportReportsChangesBeforeAnError(t *testing.T) {
	rep := migrate.Report{Recovered: []string{"a", "b"}, LocksRemoved: []v1.HeldLock{{Lock: v1.Lock{File: "l"}, ID: "a"}}, LocksMissing: []string{"m"}}
	for _, try := range []struct {
		dry  bool
		want string
	}{
		{false, "finished what was interrupted of: a, b\nremoved the lock l of a, 0s old\nno lock of that name stands: m\n"},
		{true, "no lock of that name stands: m\n"},
	} {
		var out, errs bytes.Buffer
		sess := session.New(strings.NewReader(""), &out, &errs)
		rep.DryRun = try.dry
		printUnfinished(sess, rep)
		if sess.Flush(); out.String() != try.want {
			t.Errorf("dry run %v: %q, want %q", try.dry, out.String(), try.want)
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

func TestImportHelp(t *testing.T) {
	s := clitest.NewStore(t)
	if got := s.Must("import-v1", "--help"); !strings.Contains(got, "Examples:\n  holdfast import-v1 --from outbox --failed outbox-failed --queue mail --dir store --dry-run\n") {
		t.Errorf("%q", got)
	}
	importNext(s, `unexpected argument "x": the directories come with --from and --failed; run: holdfast import-v1 --help`, clierr.ExitUsage, "import-v1", "x")
}
