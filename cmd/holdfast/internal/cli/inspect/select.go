//go:build unix

package inspect

import (
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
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
