//go:build unix

package main

import (
	"log"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

func TestMain(m *testing.M) {
	testrun.Main(m, map[string]func([]string) error{"main": func([]string) error {
		log.SetOutput(os.Stdout)
		main()
		return nil
	}})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReadmeShowsThisProgram(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	check(t, err)
	source, err := os.ReadFile("main.go")
	check(t, err)
	_, body, _ := strings.Cut(string(source), "\npackage main\n")
	if !strings.Contains(string(readme), "```go\npackage main\n"+body+"```") {
		t.Error("the program in README.md differs from main.go")
	}
}

// This follows the README's instructions. Package v2 tests kills inside commits.
func TestRestartSendsRemainingMail(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	t.Setenv("HOLDFAST_DIR", dir)
	var output string
	readUntilSent := func(p *testrun.Process, to string) {
		for !strings.Contains(output, "sent mail to "+to) {
			output += p.Line(t) + "\n"
		}
	}

	first := testrun.StartRole(t, "main", "ann", "bob")
	readUntilSent(first, "ann")
	check(t, first.Cmd.Process.Kill())
	rest, _ := first.Rest() // the error reports the kill
	output += strings.Join(rest, "\n")

	second := testrun.StartRole(t, "main", "eve")
	readUntilSent(second, "eve")
	store, err := holdfast.Open(t.Context(), dir, nil)
	check(t, err)
	defer store.Close()
	status, err := store.Wait(t.Context(), queue.WaitOptions{})
	check(t, err)
	check(t, second.Cmd.Process.Signal(syscall.SIGTERM))
	readUntilSent(second, "bob")
	_, err = second.Rest()
	check(t, err)
	if failed := status.Queues["mail"].Failed; failed != 0 {
		t.Errorf("%d mails failed:\n%s", failed, output)
	}
}
