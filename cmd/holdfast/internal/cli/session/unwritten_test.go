//go:build unix

package session_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/crashtest/testrun"
)

// If stdout fails, committed changes are reported on stderr.
func TestChangeIsReportedWhenStdoutFails(t *testing.T) {
	s := clitest.NewStore(t)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		testrun.Skip(t, err.Error())
	}
	defer full.Close()
	run := func(stdin string, args ...string) clitest.Result {
		t.Helper()
		var errs bytes.Buffer
		sess := session.New(strings.NewReader(stdin), full, &errs)
		sess.Env, sess.IsTerminal = func(string) string { return "" }, func(any) bool { return false }
		code := clitest.Run(t.Context(), sess, append([]string{"--dir", s.Dir}, args...))
		if code != clierr.ExitIO || strings.Contains(errs.String(), "; run: ") {
			t.Errorf("%q: exit %d, %q", args, code, errs.String())
		}
		return clitest.Result{Code: code, Err: errs.String()}
	}
	wantReport := func(got clitest.Result, want string) {
		t.Helper()
		if !strings.HasPrefix(got.Err, want) || !strings.Contains(got.Err, "no space left on device") {
			t.Errorf("got %q, want it to begin %q", got.Err, want)
		}
	}
	wantReport(run("", "enqueue", "mail", "1", "--id", "m"), "holdfast: accepted mail m, but")
	wantReport(run("", "ls", "mail"), "holdfast: write ")

	got := run("", "claim", "mail", "--lease", "none")
	wantReport(got, "holdfast: claimed mail m, but")
	rows := clitest.Lines(got.Err)
	if len(rows) != 2 {
		t.Fatalf("no receipt: %q", got.Err)
	}
	s.Must("release", rows[1])
	got = run("", "claim", "mail", "--lease", "none", "--json")
	l := clitest.Decode[session.ErrorLine](t, got.Err)
	if len(l.Receipts) != 1 || l.Code != "io" {
		t.Fatalf("no receipt: %+v", l)
	}
	got = run("", "load", "mail", "m", "--lease", "none")
	receipt := clitest.Lines(got.Err)[1]
	wantReport(got, "holdfast: claimed mail m, but")
	got = run("", "load", "mail", "m", "--lease", "none", "--payload")
	if rows := clitest.Lines(got.Err); len(rows) != 2 || rows[0] == receipt {
		t.Errorf("--payload: %q", got.Err)
	} else {
		receipt = rows[0]
	}
	wantReport(run("", "extend", receipt, "--lease", "none"), "holdfast: extended mail m, but")
	wantReport(run("", "reap", "--receipt", receipt), "holdfast: reaped mail m, but")
	wantReport(run("", "retry", "--delay=0s", receipt), "holdfast: retried mail m, but")
	wantReport(run("", "fail", s.Claim("mail", "m").Receipt, "--error", "x"), "holdfast: failed mail m, but")
	wantReport(run("", "reprocess", "mail", "m"), "holdfast: reprocessed mail m, but")
	wantReport(run("", "retry", "--delay=0s", s.Claim("mail", "m").Receipt, "--max-failures", "1"), "holdfast: failed mail m, but")
	wantReport(run("", "purge", "mail", "m"), "holdfast: purged mail m, but")
	wantReport(run("", "pause", "mail"), "holdfast: paused mail, but")
	wantReport(run("", "resume", "mail"), "holdfast: resumed mail, but")
	wantReport(run("", "cursor", "mail", "--set", "7"), "holdfast: set the cursor of mail, but")
	wantReport(run("", "set", "--queue", "mail", "failed_namespace=x"), "holdfast: set failed_namespace=x of mail, but")
	wantReport(run("", "status", "--watch"), "holdfast: write ")
	wantReport(run("1\n2\n3\n", "enqueue", "mail", "--ndjson"), "holdfast: accepted 3 messages")
	wantReport(run("", "clear", "mail"), "holdfast: removed the messages of mail, but")
	wantReport(run("", "set", "on_dead_owner=recover"), "holdfast: set on_dead_owner=recover, but")

	var receipts []string
	s.MustFeed(strings.Repeat("1\n", 40), "enqueue", "mail", "--ndjson")
	got = run("", "claim", "mail", "-n", "40")
	if receipts = clitest.Lines(got.Err)[1:]; len(receipts) != 40 {
		t.Fatalf("%d receipts", len(receipts))
	}
	wantReport(run("", append([]string{"ack"}, receipts...)...), fmt.Sprintf("holdfast: completed %d messages", 40))
	if st := clitest.Decode[status.Line](t, s.Must("status", "--json")); !st.Queues["mail"].Complete {
		t.Errorf("%+v", st)
	}
	other := t.TempDir() + "/other"
	s2 := s.Dir
	s.Dir = other
	wantReport(run("", "init"), "holdfast: created a store in "+other+", but")
	s.Dir = s2
}
