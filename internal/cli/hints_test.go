//go:build unix

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/cli/session"
)

// An error suggests a command only if that command helps.
func TestHints(t *testing.T) {
	s := clitest.NewStore(t)
	open := &clitest.Runner{T: t, Dir: t.TempDir()}
	if err := os.Chmod(open.Dir, 0o777); err != nil {
		t.Fatal(err)
	}
	orphan := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "a", "b")}
	empty, other := &clitest.Runner{T: t, Dir: t.TempDir()}, &clitest.Runner{T: t, Dir: t.TempDir()}
	if err := os.WriteFile(filepath.Join(other.Dir, "notes"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	backup := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "copy")}
	if got := s.Run("backup", backup.Dir); got.Code != 0 {
		t.Fatalf("backup: %+v", got)
	}
	for _, try := range []struct {
		s    *clitest.Runner
		args []string
		exit int
		want string
	}{
		{s, []string{"enqueue", "mail", "--file", "nosuch.json"}, clierr.ExitIO, "holdfast: nosuch.json: no such file\n"},
		{s, []string{"enqueue", "mail", "--ndjson", "--file", "nosuch.json"}, clierr.ExitIO, "holdfast: nosuch.json: no such file\n"},
		{s, []string{"enqueue", "mail", "--file", "/"}, clierr.ExitIO, "holdfast: /: is a directory\n"},
		{open, []string{"init"}, clierr.ExitOperator, "; run: chmod 700 " + open.Dir + "\n"},
		{orphan, []string{"init"}, clierr.ExitIO, "holdfast: " + orphan.Dir + ": the parent directory " + filepath.Dir(orphan.Dir) +
			" does not exist; make it first; run: mkdir -p " + filepath.Dir(orphan.Dir) + "\n"},
		{orphan, []string{"status"}, clierr.ExitOperator, "; if a disk belongs there, mount it first; run: holdfast init --dir " + orphan.Dir + "\n"},
		{empty, []string{"claim", "mail"}, clierr.ExitOperator, "; if a disk belongs there, mount it first; run: holdfast init --dir " + empty.Dir + "\n"},
		{other, []string{"status"}, clierr.ExitOperator, "; there is something else; run: ls -la " + other.Dir + "\n"},
		{backup, []string{"status"}, clierr.ExitOperator, "; this is a backup: restore it into another directory; run: holdfast restore " + backup.Dir + " --dir NEW_DIRECTORY\n"},
		{empty, []string{"restore", s.Dir}, clierr.ExitRefused, "; this is a store: holdfast backup makes a copy of it\n"},
		{s, []string{"enqueue", "a/b c", "1"}, clierr.ExitUsage, "invalid name; run: holdfast enqueue --help\n"},
		{s, []string{"ack", "x"}, clierr.ExitUsage, "; run: holdfast status --dir " + s.Dir + "\n"},
		{s, []string{"ack", "zzzzzzzz.0:1"}, clierr.ExitUsage, "; run: holdfast status --dir " + s.Dir + "\n"},
		{s, []string{"ack", "other:mail:m:g.0:1"}, clierr.ExitUsage, "; run: holdfast ls mail --dir " + s.Dir + "\n"},
		{s, []string{"enqueue", "mail", "1", "--id", ""}, clierr.ExitUsage, "--id is empty: give a value or leave the flag out; run: holdfast enqueue --help\n"},
		{s, []string{"enqueue", "mail", "-"}, clierr.ExitUsage, "--file - reads stdin; run: holdfast enqueue --help\n"},
		{s, []string{"enqueue", "mail", "-5"}, clierr.ExitUsage, "holdfast: -5 reads as a flag: a payload that begins with a minus goes after --; run: holdfast enqueue QUEUE -- -5\n"},
		{s, []string{"enqueue", "mail", "-x"}, clierr.ExitUsage, "holdfast: unknown shorthand flag: 'x' in -x; run: holdfast enqueue --help\n"},
		{s, []string{"claim", "mail", "--lease", "876001h"}, clierr.ExitUsage, "from 1ms to 876000h, or none; run: holdfast claim --help\n"},
		{s, []string{"claim", "mail", "--lease", "1us"}, clierr.ExitUsage, "from 1ms to 876000h, or none; run: holdfast claim --help\n"},
		{s, []string{"claim", "mail", "-n", "x"}, clierr.ExitUsage, "holdfast: invalid argument \"x\" for \"-n, --number\" flag; run: holdfast claim --help\n"},
		{s, []string{"ack"}, clierr.ExitUsage, "holdfast: usage: holdfast ack RECEIPT...; run: holdfast ack --help\n"},
		{s, []string{"init", "here"}, clierr.ExitUsage, "holdfast: usage: holdfast init; run: holdfast init --help\n"},
		{s, []string{"failed", "show"}, clierr.ExitUsage, "holdfast: usage: holdfast failed show NAME; run: holdfast failed show --help\n"},
		{s, []string{"reap", "s:mail:m:g.0:1"}, clierr.ExitUsage, "holdfast: to end one named claim: reap --receipt RECEIPT; run: holdfast reap --help\n"},
		{s, []string{"reap", "mail", "--receipt", "r"}, clierr.ExitUsage, "not both; each receipt has a --receipt of its own; run: holdfast reap --help\n"},
		{s, []string{"reap"}, clierr.ExitNothing, ": no lease is over; run: holdfast status --dir " + s.Dir + "\n"},
		{s, []string{"reap", "mail", "chat"}, clierr.ExitNothing, ": no lease is over in mail, chat; run: holdfast status --dir " + s.Dir + "\n"},
		{s, []string{"reap", "--receipt", "x"}, clierr.ExitUsage, "; run: holdfast status --dir " + s.Dir + "\n"},
		{s, []string{"reprocess", "m"}, clierr.ExitNothing, "; run: holdfast failed ls --dir " + s.Dir + "\n"},
		{s, []string{"reprocess", "m", "--namespace", "x"}, clierr.ExitNothing, "; run: holdfast failed ls --namespace x --dir " + s.Dir + "\n"},
		{s, []string{"reprocess", "--all"}, clierr.ExitNothing, "; run: holdfast failed ls --dir " + s.Dir + "\n"},
		{s, []string{"reprocess", "--match", "x"}, clierr.ExitNothing, "; run: holdfast failed ls --dir " + s.Dir + "\n"},
		{s, []string{"reprocess"}, clierr.ExitUsage, "; run: holdfast reprocess --help\n"},
		{s, []string{"cursor", "mail"}, clierr.ExitNothing, ": queue mail has no cursor; run: holdfast status --dir " + s.Dir + "\n"},
		{s, []string{"set", "failed_namespace=x"}, clierr.ExitUsage, "holdfast: failed_namespace is a setting of a queue: add --queue QUEUE; run: holdfast set --help\n"},
		{s, []string{"ls"}, clierr.ExitUsage, "holdfast: usage: holdfast ls QUEUE; run: holdfast ls --help\n"},
		{s, []string{"pause"}, clierr.ExitUsage, "holdfast: usage: holdfast pause QUEUE...; run: holdfast pause --help\n"},
		{s, []string{"enqueue", "mail", "1", "--delay", "1m", "--at", "2026-01-31T08:00:00Z"}, clierr.ExitUsage, "holdfast: give --delay or --at, not both; run: holdfast enqueue --help\n"},
		{s, []string{"enqueue", "mail", "1", "--key", ""}, clierr.ExitUsage, "--key is empty: give a value or leave the flag out; run: holdfast enqueue --help\n"},
		{s, []string{"stat"}, clierr.ExitUsage, "holdfast: unknown command \"stat\"; did you mean status? Run: holdfast --help\n"},
		{s, []string{"xyzzy"}, clierr.ExitUsage, "holdfast: unknown command \"xyzzy\"; run: holdfast --help\n"},
		{s, []string{"enqueue", "mail", "--ndjson", "--id", "m"}, clierr.ExitUsage, "; run: holdfast enqueue --help\n"},
		{s, []string{"enqueue", "mail", "--ndjson", "--if-exists", "keep"}, clierr.ExitUsage, "; run: holdfast enqueue --help\n"},
		{s, []string{"enqueue", "mail", "--ndjson", "--if-exists", "replace"}, clierr.ExitUsage, "; run: holdfast enqueue --help\n"},
	} {
		got := try.s.Run(try.args...)
		if got.Code != try.exit || !strings.HasSuffix(got.Err, try.want) || strings.Count(got.Err, "\n") != 1 {
			t.Errorf("%q: exit %d, %q; want %d, %q", try.args, got.Code, got.Err, try.exit, try.want)
		}
	}
	s.Must("claim", "--help")
	if got := s.Run("claim", "mail", "--lease", "876000h"); got.Code != clierr.ExitNothing {
		t.Errorf("the longest lease: %+v", got)
	}
}

func TestPermissionDeniedReadsAtTheDirectory(t *testing.T) {
	sess := session.New(strings.NewReader(""), os.Stdout, os.Stderr)
	sess.Dir = "/a b"
	if got := sess.NextCommand(clierr.KindOf(fmt.Errorf("open: %w", os.ErrPermission)), clierr.Details{}); got != "ls -ld '/a b'" {
		t.Errorf("got %q", got)
	}
	sess.Command = "holdfast verify"
	if got := sess.NextCommand(clierr.IOKind, clierr.Details{}); got != "" {
		t.Errorf("verify names itself: %q", got)
	}
}

func TestACorruptStoreHasNoCommand(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
	s.Must("init")
	s.Must("enqueue", "mail", "1")
	state := filepath.Join(s.Dir, ".fs-safe-queue-v2", "state.json")
	if err := os.WriteFile(state, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	const advice = "; no command repairs this; restore a copy, into another directory (holdfast restore)\n"
	for _, args := range [][]string{{"verify"}, {"claim", "mail"}, {"status"}} {
		got := s.Run(args...)
		if got.Code != clierr.ExitOperator || !strings.HasSuffix(got.Err, advice) || strings.Contains(got.Err, "run: ") {
			t.Errorf("%q: %+v", args, got)
		}
		if l := clitest.Decode[session.ErrorLine](t, s.Run(append(args, "--json")...).Err); l.Run != "" {
			t.Errorf("%q: the next command is %q", args, l.Run)
		}
	}
	got := s.Run("verify").Out
	if !strings.HasSuffix(got, "\nnothing was counted: the store cannot be read\n") || strings.Contains(got, "0 messages") ||
		!strings.HasPrefix(got, "fault state: state.json: ") {
		t.Errorf("verify: %q", got)
	}
}

func TestClaimNamesTheOverdue(t *testing.T) {
	f := &clitest.OverdueStore{}
	s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(f)}
	if got := s.Run("claim", "mail"); got.Code != clierr.ExitNothing || got.Err !=
		"holdfast: /fake: queue mail: nothing is due; 3 processing, 2 overdue; reap returns what is overdue or whose process is gone; run: holdfast reap mail --dir /fake\n" {
		t.Errorf("%+v", got)
	}
	got := s.Refused(clierr.ExitNothing, "empty", "claim", "mail")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Overdue != 2 || l.Run != "holdfast reap mail --dir /fake" || !strings.Contains(got.Err, `"overdue":2`) {
		t.Errorf("%+v", l)
	}
	if help := s.Must("claim", "--help"); !strings.Contains(strings.Join(strings.Fields(help), " "),
		`it ends when it is settled, or by "holdfast reap" once it is past its deadline. Until then it shows as overdue, its receipt still settles it, and claim does not give the message out again.`) {
		t.Errorf("help: %s", help)
	}
	if rows := clitest.Lines(s.Must("ls", "--overdue")); len(rows) != 3 || !strings.Contains(rows[1], "x") || !strings.Contains(rows[2], "y") {
		t.Errorf("ls --overdue: %q", rows)
	}
}

func TestStatusOfAnUnknownQueue(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "mail", "1")
	s.Must("clear", "mail")
	rows := clitest.Lines(s.Must("status", "--orphans", "mail", "mial"))
	if len(rows) != 4 || !strings.HasSuffix(rows[1], " yes") || !strings.HasSuffix(rows[2], " unknown (empty)") {
		t.Errorf("%q", rows)
	}
}

func TestStreamLinesAreNumbered(t *testing.T) {
	s := clitest.NewStore(t)
	for i, l := range clitest.Lines(s.MustFeed("\n1\n\n2\n", "enqueue", "mail", "--ndjson", "--json")) {
		if want := fmt.Sprintf(`,"line":%d}`, 2*i+2); !strings.HasSuffix(l, want) {
			t.Errorf("%q does not end with %s", l, want)
		}
	}
	if got := s.Must("enqueue", "mail", "1", "--json"); strings.Contains(got, "line") {
		t.Errorf("one message: %q", got)
	}
}

func TestErrorsEndWithTheNextCommand(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "it's here")}
	quoted := `'` + strings.ReplaceAll(s.Dir, `'`, `'\''`) + `'`
	got := s.Run("status")
	if got.Code != clierr.ExitOperator || !strings.HasSuffix(got.Err, "; run: holdfast init --dir "+quoted+"\n") {
		t.Errorf("exit %d, %q", got.Code, got.Err)
	}
	if !strings.Contains(got.Err, s.Dir+": ") {
		t.Errorf("%q does not say where", got.Err)
	}
	s.Must("init")
	for _, try := range []struct {
		args []string
		exit int
		run  string
	}{
		{[]string{"init"}, clierr.ExitRefused, "holdfast status --dir " + quoted},
		{[]string{"claim"}, clierr.ExitUsage, "holdfast claim --help"},
		{[]string{"claim", "chat", "--bogus"}, clierr.ExitUsage, "holdfast claim --help"},
		{[]string{"claim", "chat"}, clierr.ExitNothing, "holdfast status chat --dir " + quoted},
		{[]string{"load", "chat", "m"}, clierr.ExitNothing, "holdfast ls chat --dir " + quoted},
		{[]string{"failed", "show", "m"}, clierr.ExitNothing, "holdfast failed ls --dir " + quoted},
		{[]string{"failed", "bogus"}, clierr.ExitUsage, "holdfast failed --help"},
		{[]string{"failed"}, clierr.ExitUsage, "holdfast failed --help"},
		{[]string{"bogus"}, clierr.ExitUsage, "holdfast --help"},
		{[]string{"set", "on_dead_owner=guess"}, clierr.ExitUsage, "holdfast set --help"},
	} {
		got := s.Run(try.args...)
		if got.Code != try.exit || !strings.HasSuffix(got.Err, "; run: "+try.run+"\n") || strings.Count(got.Err, "\n") != 1 {
			t.Errorf("%q: exit %d, %q; want %d, and to run %q", try.args, got.Code, got.Err, try.exit, try.run)
		}
		if got := s.Run(append(try.args, "--json")...); clitest.Decode[session.ErrorLine](t, got.Err).Run != try.run || got.Code != try.exit {
			t.Errorf("%q --json: exit %d, %q", try.args, got.Code, got.Err)
		}
	}
}
