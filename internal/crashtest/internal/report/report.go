//go:build unix

package report

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// An Error describes a failed check.
type Error struct {
	Text string // the full report
	Err  error  // the cause
}

func (e *Error) Error() string { return e.Text }
func (e *Error) Unwrap() error { return e.Err }

// Section writes indented text under a title, unless text is empty.
func Section(b *strings.Builder, title, text string) {
	if text != "" {
		fmt.Fprintf(b, "%s:\n  %s\n", title, strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n  "))
	}
}

// Tail returns the last lines of text.
func Tail(text string, lines int) string {
	all := strings.SplitAfter(text, "\n")
	if len(all) > lines {
		all = append([]string{"  …\n"}, all[len(all)-lines:]...)
	}
	return strings.Join(all, "")
}

// ReplayCommand returns a shell command that repeats one path of a scenario.
func ReplayCommand(t testing.TB, scenario string, path ...string) string {
	dir, err := os.Getwd()
	if err != nil {
		dir = "."
	}
	var names []string
	for name := range strings.SplitSeq(t.Name(), "/") {
		names = append(names, "^"+regexp.QuoteMeta(name)+"$")
	}
	return fmt.Sprintf("cd %s && CRASHTEST_REPLAY='%s %s' go test -run '%s' .",
		dir, scenario, strings.Join(path, " "), strings.Join(names, "/"))
}
