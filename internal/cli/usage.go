//go:build unix

package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
)

// usageOnBadArgs replaces cobra's argument count errors with the usage line.
func usageOnBadArgs(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		if check := c.Args; check != nil {
			c.Args = func(cmd *cobra.Command, args []string) error {
				if check(cmd, args) != nil {
					return clierr.Usagef("usage: %s", strings.TrimSuffix(cmd.UseLine(), " [flags]"))
				}
				return nil
			}
		}
		usageOnBadArgs(c)
	}
}

// usageFromCobra shortens a cobra error to one line.
func usageFromCobra(root *cobra.Command, err error) error {
	first, _, _ := strings.Cut(err.Error(), "\n")
	if rest, ok := strings.CutPrefix(first, `unknown command "`); ok {
		name, _, _ := strings.Cut(rest, `" for `)
		text := `unknown command "` + name + `"`
		near := root.SuggestionsFor(name)
		begun := slices.DeleteFunc(slices.Clone(near), func(s string) bool { return !strings.HasPrefix(s, name) })
		if len(begun) > 0 {
			near = begun
		}
		if slices.Sort(near); len(near) > 0 {
			text += "; did you mean " + strings.Join(near, " or ") + "?"
		}
		return clierr.UsageError(text)
	}
	first, _, _ = strings.Cut(first, ": strconv.")
	return clierr.UsageError(first)
}
