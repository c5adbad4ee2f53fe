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
	"example.com/holdfast/queue"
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
	Namespace         string
	queue, failedName string
	match, pattern    string
	damaged           bool
}

// Add defines the flags on cmd.
func (f *FilterFlags) Add(cmd *cobra.Command) {
	f.SelectFlags.Add(cmd)
	cmd.Flags().StringVar(&f.match, "match", "", "only messages with `TEXT` in the ID, failed name, key or error, ignoring case")
	cmd.Flags().StringVar(&f.pattern, "pattern", "", "only failed messages with the error pattern `ID` from \"holdfast failures\"")
	cmd.Flags().BoolVar(&f.damaged, "damaged", false, "only messages that failed because of a damaged payload or checkpoint")
	cmd.Flags().StringVar(&f.failedName, "failed-name", "", "only failed messages that are kept under this `NAME`")
	cmd.Flags().StringVar(&f.Namespace, "namespace", "", "only failed messages in this `NAMESPACE`")
}

// AddQueue defines --queue, which may take the place of the queue operand.
func (f *FilterFlags) AddQueue(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.queue, "queue", "", "look only in this `QUEUE`")
}

// Filters reports whether a flag other than --queue and --namespace is set.
func (f FilterFlags) Filters() bool { return f != FilterFlags{Namespace: f.Namespace, queue: f.queue} }

// Filter validates the flags and the optional queue operand, and returns the filter
// for the messages in a state.
func (f FilterFlags) Filter(cmd *cobra.Command, state queue.State, operands []string) (ops.Filter, error) {
	filter := ops.Filter{State: state, Queue: f.queue, Text: f.match, Pattern: f.pattern, Damaged: f.damaged, FailedName: f.failedName}
	if cmd.Flags().Changed("namespace") {
		filter.Namespace = &f.Namespace
	}
	err := cmp.Or(session.NotEmpty(cmd.Flags(), "queue", "match", "pattern", "failed-name"), f.Apply(cmd, &filter), rules.CheckNamespace(f.Namespace))
	switch {
	case err != nil:
		return filter, err
	case len(operands) > 1, len(operands) == 1 && f.queue != "":
		return filter, clierr.Usagef("a filter takes at most one queue and no IDs")
	case len(operands) == 1:
		filter.Queue = operands[0]
	case f.queue == "":
		return filter, nil
	}
	return filter, rules.CheckQueue(filter.Queue)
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
