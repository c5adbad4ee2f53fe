package cli

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/sandbox"
)

// Commands work under a filter that kills on hard links and on calls that
// Android forbids.
func TestCommandsUnderTheAndroidFilter(t *testing.T) {
	sandbox.Need(t)
	everyCommand(t, func(args ...string) *exec.Cmd {
		cmd := exec.Command(os.Args[0], args...)
		cmd.Env = append(os.Environ(), clitest.AsCommand+"="+clitest.Confined)
		return cmd
	})
}

// everyCommand runs each command that starts no subprocess and checks its exit
// code.
func everyCommand(t *testing.T, command func(args ...string) *exec.Cmd) {
	dir := filepath.Join(t.TempDir(), "store")
	seen := map[string]bool{}
	run := func(stdin string, wantCode int, args ...string) string {
		t.Helper()
		seen[args[0]] = true
		cmd := command(append([]string{"--dir", dir}, args...)...)
		cmd.Stdin = strings.NewReader(stdin)
		var out, errs bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &errs
		err := cmd.Run()
		if call := sandbox.Trapped(errs.String(), err); call != "" {
			t.Fatalf("holdfast %q: %s is not admitted\n%s", args, call, errs.String())
		}
		if exit := (&exec.ExitError{}); err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
		if got := cmd.ProcessState.ExitCode(); got != wantCode {
			t.Fatalf("holdfast %q: exit %d, want %d\n%s%s", args, got, wantCode, out.String(), errs.String())
		}
		return out.String()
	}
	receipt := func(id string) string {
		t.Helper()
		line := run("", 0, "load", "mail", id, "--json")
		_, rest, _ := strings.Cut(line, `"receipt":"`)
		text, _, ok := strings.Cut(rest, `"`)
		if !ok {
			t.Fatalf("no receipt in %q", line)
		}
		return text
	}
	run("", 0, "init")
	run("", 0, "enqueue", "mail", `{"n":1}`, "--id", "a")
	run(`{"n":2}`, 0, "enqueue", "mail", "--file", "-", "--id", "b")
	run("1\n2\n3\n", 0, "enqueue", "mail", "--ndjson")
	run("", 0, "peek", "mail")
	run("", 0, "claim", "mail", "-n", "2", "--lease", "none")
	run("", 0, "ls", "mail")
	run("", 0, "show", "mail", "a", "--payload")
	run("", 0, "ack", receipt("a"))
	held := receipt("b")
	run("", 0, "checkpoint", held, "1")
	run("", 0, "release", held)
	run("", 0, "retry", "--delay=0s", receipt("b"), "--error", "later")
	run("", 0, "extend", receipt("b"), "--lease", "none")
	run("", 1, "reap", "mail")
	run("", 0, "fail", receipt("b"), "--error", "no")
	run("", 0, "reprocess", "mail", "b")
	run("", 0, "fail", receipt("b"), "--error", "no")
	run("", 0, "pause", "mail")
	run("", 0, "resume", "mail")
	run("", 0, "cursor", "mail", "--set", "7")
	run("", 0, "failures")
	run("", 0, "show", "mail", "b", "--payload")
	run("", 0, "purge", "mail", "b")
	run("", 0, "clear", "mail")
	run("", 0, "delete-queue", "mail")
	run("", 0, "wait", "mail")
	run("", 0, "enqueue", "mail", "1", "--key", "k", "--delay", "1h")
	run("", 1, "wait", "mail", "--timeout", "10ms") // blocks before it times out
	run("", 0, "wait", "mail", "--ignore-scheduled")
	run("", 1, "enqueue", "mail", "1", "--id", "c", "--wait", "--timeout", "10ms")
	run("", 0, "run-now", "mail", "c")
	run("", 0, "children", "mail", "c")
	run("", 0, "cancel", "mail", "c")
	run("", 7, "outcome", "mail", "c")
	run("", 0, "forget", "mail", "c")
	run("", 1, "free-unique", "mail", "u")
	run("", 0, "periodic", "set", "cron", "p", "1", "--cron", "@yearly", "--zone", "Europe/Oslo")
	run("", 0, "periodic", "run", "cron", "p")
	run("", 0, "status", "--json")
	run("", 0, "health")
	run("", 2, "top") // without a terminal: TestTopUnderTheAndroidFilter has one
	run("", 0, "verify")
	run("", 0, "status", "--orphans")
	run("", 0, "collect", "--dry-run")
	run("", 0, "collect", "--json")
	run("", 0, "backup", dir+"-copy")
	tape := run("", 0, "backup", "-")
	run("", 5, "restore", dir+"-copy")
	for at, from := range []string{dir + "-copy", "-"} { // the last --dir wins
		run(tape, 0, "restore", from, "--dir", dir+"-restored"+string(rune('0'+at)))
	}
	run("", 0, "copy", "--dir=", "--from", dir, "--to", "sqlite:"+dir+".db", "--all-stopped")
	run("", 0, "salvage", "--dir=", "--from", dir, "--to", dir+"-salvaged")
	run("", 0, "recover")
	run("", 0, "set", "on_dead_owner=recover")
	from, failed := clitest.ImportDirs(t, map[string]string{
		"q/a.json": "1", "q/b.processing": "2", "f/c.json": "3", "q/" + clitest.ImportLock: "{",
		"q/d.processing": "4", "q/.fs-safe-retirements/d.json/entry": "5",
	})
	run("", 3, "import-v1", "--from", from, "--failed", failed, "--queue", "old", "--all-stopped")
	run("", 0, "import-v1", "--from", from, "--failed", failed, "--queue", "old", "--dry-run", "--remove-lock", clitest.ImportLock)
	run("", 0, "import-v1", "--from", from, "--failed", failed, "--queue", "old", "--all-stopped", "--remove-lock", clitest.ImportLock)
	run("", 1, "import-v1", "--abandon", "--queue", "old")
	run("", 0, "import-v1", "--from", from, "--remove-source", "--yes")
	run("", 0, "doctor", "--skip", "hard_link", "--skip", "rename_no_replace") // under Termux the second is left out anyway
	run("", 0, "version")
	run("", 0, "completion", "bash")
	run("", 0, "tree")
	run("", 0, "__complete", "show", "mail", "")
	run("", 1, "claim", "mail")
	run("", 0, "groups", "mail")
	run("", 2, "enqueue", "a/ack", "1")

	var out, errs bytes.Buffer
	for _, c := range newRoot(session.New(strings.NewReader(""), &out, &errs)).Commands() {
		switch name := c.Name(); {
		case !c.IsAvailableCommand(), name == "demo", name == "work", name == "step", name == "help": // the first three start processes
		case name == "serve", name == "login": // see serveAsProcess
		case !seen[name]:
			t.Errorf("%s was not run under the filter", name)
		}
	}
}
