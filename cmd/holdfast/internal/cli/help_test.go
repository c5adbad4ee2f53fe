//go:build unix

package cli

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/wire"
)

func testRoot() *cobra.Command { return newRoot(session.New(nil, io.Discard, io.Discard)) }

func visibleCommands() []*cobra.Command {
	return slices.DeleteFunc(allCommands(testRoot()), func(c *cobra.Command) bool { return !c.IsAvailableCommand() })
}

// invocation matches a holdfast command up to any redirection, pipe or comment.
var invocation = regexp.MustCompile(`(?m)(?:^  |\| )holdfast ((?:'[^']*'|"[^"]*"|\\\n|[^|<>#&;\n])*?)(?:2>|[|<>#&;]|$)`)

// checkExamples lets sh split each command in text, and parses its arguments.
func checkExamples(text string) error {
	matches := invocation.FindAllStringSubmatch(text, -1)
	if len(matches) == 0 {
		return errors.New("no examples")
	}
	for _, m := range matches {
		out, err := exec.Command("sh", "-c", `printf '%s\0' `+m[1]).Output()
		cmd, args, findErr := testRoot().Find(strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"))
		err = errors.Join(err, findErr, cmd.ParseFlags(args), cmd.ValidateArgs(cmd.Flags().Args()), cmd.ValidateFlagGroups())
		if err != nil || cmd.HasSubCommands() {
			return fmt.Errorf("invalid example %q: %v", m[1], err)
		}
	}
	return nil
}

func TestHelp(t *testing.T) {
	testrun.StartsProcess(t)
	if err := checkExamples(quickStart); err != nil {
		t.Error(err)
	}
	for _, c := range visibleCommands() {
		if err := checkExamples(c.Example); err != nil || c.Short == "" || c.Long == "" {
			t.Errorf("%s needs a summary, a description and valid examples: %v", c.CommandPath(), err)
		}
	}
	for _, bad := range []string{"nosuch", "periodic nosuch", "ls q --nosuch", "show q a b", "work q --attempt-timeout soon -- true"} {
		if checkExamples("  holdfast "+bad) == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

// helpText returns what the arguments print.
func helpText(t *testing.T, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if code := Run(t.Context(), session.New(nil, &out, &out), args); code != 0 {
		t.Fatalf("%q exited with %d: %s", args, code, &out)
	}
	return out.String()
}

func TestMainHelpFitsOnOneScreen(t *testing.T) {
	main := helpText(t, "--help")
	lines := slices.Collect(strings.Lines(main))
	if len(lines) > 24 || slices.ContainsFunc(lines, func(l string) bool { return len(l) > helpWidth+1 }) {
		t.Errorf("the main help exceeds 24 lines of %d columns:\n%s", helpWidth, main)
	}
	for _, e := range everyday {
		if c, _, err := testRoot().Find([]string{e.command}); err != nil || !c.IsAvailableCommand() {
			t.Errorf("the main help lists %s, which is not a command", e.command)
		}
	}
	all := helpText(t, "help", "commands")
	for _, c := range testRoot().Commands() {
		if !c.Hidden && !strings.Contains(all, "\n  "+c.Name()+" ") {
			t.Errorf("help commands omits %s", c.Name())
		}
	}
}

func TestTopicsListEveryJSONField(t *testing.T) {
	for topic, value := range map[string]any{"envelopes": wire.Flow{}, "output": session.ErrorLine{}} {
		text := helpText(t, "help", topic)
		for _, f := range wire.Fields(reflect.TypeOf(value)) {
			if !regexp.MustCompile(`(?m)^  ` + f.JSON + ` +\S`).MatchString(text) {
				t.Errorf("help %s does not describe %s; does it have a doc tag?", topic, f.JSON)
			}
		}
		if left := regexp.MustCompile(`\{\w+ fields\}`).FindString(text); left != "" {
			t.Errorf("help %s has the placeholder %s", topic, left)
		}
	}
}

var update = flag.Bool("update", false, "rewrite the command list in docs/reference/cli.md")

func TestReference(t *testing.T) {
	const path, marker = "../../../../docs/reference/cli.md", " -update -->\n"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	intro, _, _ := strings.Cut(string(page), marker)
	want, group := []byte(intro+marker), ""
	for _, c := range visibleCommands() {
		if c.GroupID != "" && c.GroupID != group {
			group = c.GroupID
			want = fmt.Appendf(want, "\n### %s\n\n|Command|Purpose|Flags|\n|---|---|---|\n", group)
		}
		var flags []string
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				flags = append(flags, "`--"+f.Name+"`")
			}
		})
		if use := commandName(c) + strings.TrimPrefix(c.Use, c.Name()); !c.HasSubCommands() {
			want = fmt.Appendf(want, "|`%s`|%s|%s|\n", strings.ReplaceAll(use, "|", `\|`), c.Short, strings.Join(flags, " "))
		}
	}
	want = append(want, "\n## Help topics\n\n"...)
	for _, c := range testRoot().Commands() {
		if c.IsAdditionalHelpTopicCommand() {
			want = fmt.Appendf(want, "- `holdfast help %s`: %s\n", c.Name(), c.Short)
		}
	}
	if *update {
		err = os.WriteFile(path, want, 0o644)
	} else if !bytes.Equal(page, want) {
		err = errors.New("the page is out of date; run this test with -update")
	}
	if err != nil {
		t.Fatal(err)
	}
}
