//go:build unix

package cli

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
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
func usageFromCobra(sess *session.Session, root *cobra.Command, err error) error {
	first, _, _ := strings.Cut(err.Error(), "\n")
	if rest, ok := strings.CutPrefix(first, `unknown command "`); ok {
		name, _, _ := strings.Cut(rest, `" for `)
		text := `unknown command "` + name + `"`
		if name == "failed" {
			return clierr.Usagef(`%s; list failed messages with "holdfast ls --state failed", or count them with "holdfast failures"`, text)
		}
		near := root.SuggestionsFor(name)
		begun := slices.DeleteFunc(slices.Clone(near), func(s string) bool { return !strings.HasPrefix(s, name) && !slices.Contains(synonyms[s], name) })
		if len(begun) > 0 {
			near = begun
		}
		slices.Sort(near)
		if len(near) > 0 {
			text += "; did you mean " + strings.Join(slices.Compact(near), " or ") + "?"
		}
		return clierr.UsageError(text)
	}
	if _, word, ok := strings.Cut(first, "' in "); ok && strings.HasPrefix(first, "unknown shorthand flag") {
		err := clierr.Usagef("unknown flag %s; put -- before an argument that starts with a dash", word)
		if i := slices.Index(sess.Args, word); i >= 0 && json.Valid([]byte(word)) { // a negative payload
			others := slices.Delete(slices.Clone(sess.Args), i, i+1)
			return clierr.With(err, clierr.Details{Run: "holdfast " + display.ShellJoin(append(others, "--", word))})
		}
		return err
	}
	if before, _, ok := strings.Cut(first, ": strconv."); ok {
		first = before + ": must be a whole number in range"
		if strings.Contains(err.Error(), "ParseBool") {
			first = before + ": must be true or false"
		}
	}
	return clierr.UsageError(first)
}

// fieldFlags maps the fields that a queue.FieldError can name to their flags.
var fieldFlags = map[string]string{
	"Cron": "cron", "Every": "every", "Group": "group", "Headers": "header", "Kind": "kind", "Priority": "priority", "Progress": "progress",
	"Result": "result", "Retention": "retention", "Unique": "unique", "UniqueFor": "unique-for", "Zone": "zone",
	"Delay": "delay", "NotAfter": "not-after", "NotBefore": "at", "TTL": "ttl",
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
