//go:build unix

package display

import (
	"os/exec"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

func TestShellQuote(t *testing.T) {
	testrun.StartsProcess(t)
	words := []string{"", "~", "~/a", "a=~/b", "a:~", "-n", "$(id)", "a\nb\n\n", "é\u00a0'\u202e1", "\x1b[2J%s\\c"}
	for c := range byte(255) {
		words = append(words, string([]byte{c + 1}))
	}
	line := ShellJoin(words)
	if text := strings.ReplaceAll(line, "\n", ""); Printable(text) != text {
		t.Errorf("unsafe to print: %q", line)
	}
	out, err := exec.Command("sh", "-c", `printf '%s\0' `+line).Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(out) != want {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}
