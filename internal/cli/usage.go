//go:build unix

package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/queue"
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

// fieldFlags maps the fields that a queue.FieldError can name to their flags.
var fieldFlags = map[string]string{
	"Cron": "cron", "Every": "every", "Headers": "header", "Kind": "kind", "Priority": "priority", "Progress": "progress",
	"Result": "result", "Retention": "retention", "Unique": "unique", "UniqueFor": "unique-for", "Zone": "zone",
}

// nameFlag rewrites a queue.FieldError in terms of the flags of cmd.
func nameFlag(cmd *cobra.Command, err error) error {
	bad, ok := errors.AsType[*queue.FieldError](err)
	if !ok || cmd.Flags().Lookup(fieldFlags[bad.Field]) == nil {
		return err
	}
	words := strings.Split(bad.Field+" "+bad.Reason, " ")
	for i, word := range words {
		if flag, ok := fieldFlags[word]; ok {
			words[i] = "--" + flag
		}
	}
	return &queue.FieldError{Field: words[0], Reason: strings.Join(words[1:], " "), Err: bad.Err}
}
