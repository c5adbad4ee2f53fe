//go:build unix

package pages

import (
	"encoding/json"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A command is a node in the output of "holdfast tree".
type command struct {
	Name     string
	Flags    []option
	Commands []command
}

type option struct{ Name, Short, Type string }

func commandTree(t *testing.T) (tree command) {
	out, err := exec.CommandContext(t.Context(), "go", "run", "-buildvcs=false", "example.com/holdfast/cmd/holdfast", "tree").Output()
	check(t, err)
	check(t, json.Unmarshal(out, &tree))
	tree.Flags = append(tree.Flags, option{"help", "h", "bool"})
	tree.Commands = append(tree.Commands, command{Name: "help"}, command{Name: "tree"})
	return tree
}

// unknownWord returns the first argument that names no command or flag, or "".
func (c command) unknownWord(args []string) string {
	flags := c.Flags
	for i := 0; i < len(args); i++ {
		arg := args[i]
		switch {
		case strings.HasPrefix(arg, "-") && arg != "-":
			name, _, hasValue := strings.Cut(arg, "=")
			n := slices.IndexFunc(flags, func(o option) bool { return name == "--"+o.Name || name == "-"+o.Short })
			if n < 0 {
				return name
			}
			if !hasValue && flags[n].Type != "bool" {
				i++
			}
		case len(c.Commands) > 0 && arg != strings.ToUpper(arg): // not a placeholder
			n := slices.IndexFunc(c.Commands, func(sub command) bool { return sub.Name == arg })
			if n < 0 {
				return arg
			}
			c = c.Commands[n]
			flags = slices.Concat(flags, c.Flags)
		}
	}
	return ""
}

var (
	quotedOrComment = regexp.MustCompile(`'[^']*'|"[^"]*"|\B#.*`)
	separator       = regexp.MustCompile(`[\n|;&()<>]| -- `)
	invocation      = regexp.MustCompile(`^\s*(?:(?:\$|\w+=\S*|exec|if|do|then|until|while|go run) +)*(?:\S*/)?holdfast (.*)`)
)

// unknownWords checks each holdfast command line of a page.
func (c command) unknownWords(p page) (unknown []string) {
	var scripts []string
	for _, b := range p.blocks {
		if slices.Contains([]string{"", "sh", "sh test", "bash", "console"}, b.info) {
			scripts = append(scripts, strings.ReplaceAll(b.code, "\\\n", " "))
		}
	}
	for _, m := range inlineCode.FindAllStringSubmatch(p.prose, -1) {
		scripts = append(scripts, strings.ReplaceAll(m[1], "\n", " "))
	}
	for _, script := range scripts {
		for _, line := range separator.Split(quotedOrComment.ReplaceAllString(script, "TEXT"), -1) {
			if m := invocation.FindStringSubmatch(line); m != nil {
				if word := c.unknownWord(strings.Fields(m[1])); word != "" {
					unknown = append(unknown, word)
				}
			}
		}
	}
	return unknown
}

func TestCommandsExist(t *testing.T) {
	tree := commandTree(t)
	for _, p := range readPages(t, ".") {
		if unknown := tree.unknownWords(p); unknown != nil {
			t.Errorf("%s: unknown commands or flags: %q", p.name, unknown)
		}
	}
}

func TestUnknownCommandsAreCaught(t *testing.T) {
	p := pageWith("sh", `holdfast --store x work q -c 2 -- grep --color  # don't --check
echo 1 | holdfast push q
id=$(holdfast periodic frob)
holdfast enqueue q '"a; --b"' \
  --later
holdfast work q -- holdfast status --delay=1s`)
	p.prose = "Run `holdfast COMMAND --help` or `holdfast\nrepair`."
	got, want := commandTree(t).unknownWords(p), []string{"push", "frob", "--later", "--delay", "repair"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
