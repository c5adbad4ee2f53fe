//go:build unix

package inspect

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
)

// SelectFlags selects messages by group, by kind and by the time at which they ended.
type SelectFlags struct {
	group, kind, since, until string
}

// Add defines the flags on cmd.
func (f *SelectFlags) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.group, "group", "", "only messages in this `GROUP`, such as a tenant")
	cmd.Flags().StringVar(&f.kind, "kind", "", "only messages of this `KIND`")
	cmd.Flags().StringVar(&f.since, "since", "", "only those that ended since `TIME`: 8h (ago) or RFC 3339")
	cmd.Flags().StringVar(&f.until, "until", "", "only those that ended before `TIME`")
}

// Apply validates the flags and sets their fields in filter.
func (f SelectFlags) Apply(cmd *cobra.Command, filter *ops.Filter) (err error) {
	// An unset shell variable must not widen the selection.
	if err := session.NotEmpty(cmd.Flags(), "group", "kind", "since", "until"); err != nil {
		return err
	}
	now := time.Now()
	filter.Group = f.group
	filter.Kind = f.kind
	filter.Since, err = parsePastTime("since", f.since, now)
	if err != nil {
		return err
	}
	filter.Until, err = parsePastTime("until", f.until, now)
	return err
}

// FilterFlags adds the flags that search messages or select failed ones.
type FilterFlags struct {
	SelectFlags
	Namespace      string
	match, pattern string
	damaged        bool
}

// Add defines the flags on cmd.
func (f *FilterFlags) Add(cmd *cobra.Command) {
	f.SelectFlags.Add(cmd)
	cmd.Flags().StringVar(&f.match, "match", "", "only messages with `TEXT` in the ID, failed name, key or error, ignoring case")
	cmd.Flags().StringVar(&f.pattern, "pattern", "", "only failed messages with the error pattern `ID` from \"holdfast failures\"")
	cmd.Flags().BoolVar(&f.damaged, "damaged", false, "only messages that failed because of a damaged payload or checkpoint")
	cmd.Flags().StringVar(&f.Namespace, "namespace", "", "only failed messages in this `NAMESPACE`")
}

// Filters reports whether a flag other than --namespace is set.
func (f FilterFlags) Filters() bool { return f != FilterFlags{Namespace: f.Namespace} }

// Apply validates the flags and sets their fields in filter.
func (f FilterFlags) Apply(cmd *cobra.Command, filter *ops.Filter) error {
	if err := session.NotEmpty(cmd.Flags(), "match", "pattern"); err != nil {
		return err
	}
	filter.Text = f.match
	filter.Pattern = f.pattern
	filter.Damaged = f.damaged
	if cmd.Flags().Changed("namespace") {
		filter.Namespace = &f.Namespace
	}
	return cmp.Or(f.SelectFlags.Apply(cmd, filter), rules.CheckNamespace(f.Namespace))
}

// parsePastTime parses a time, or a duration before now. Empty text is zero.
func parsePastTime(flag, text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if ago, err := session.ParseDuration(text); err == nil && ago >= 0 {
		return time.UnixMilli(max(0, now.Add(-ago).UnixMilli())), nil
	}
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return t, clierr.Usagef("--%s %q: must be a duration before now, such as 8h or 7d, or a time such as 2030-01-31T08:00:00Z", flag, text)
	}
	return t, nil
}
