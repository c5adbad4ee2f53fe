//go:build unix

package deadletter

import (
	"cmp"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// filterFlags selects failed messages.
type filterFlags struct {
	queue, namespace, match, errorGroup string
	damaged                             bool
	selected                            inspect.SelectFlags
}

func (f *filterFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.match, "match", "", "select by `TEXT` in the name, ID, key or error, ignoring case")
	cmd.Flags().StringVar(&f.errorGroup, "error-group", "", "select the error group with this `ID` from \"failed groups\"")
	cmd.Flags().BoolVar(&f.damaged, "damaged", false, "select the messages that failed because of a damaged payload or checkpoint")
	cmd.Flags().StringVar(&f.queue, "queue", "", "look only in this `QUEUE`")
	cmd.Flags().StringVar(&f.namespace, "namespace", "", "look only in this failed `NAMESPACE`")
	f.selected.Add(cmd)
}

// filter validates the flags and the optional queue operand.
func (f filterFlags) filter(cmd *cobra.Command, queues []string) (out ops.Filter, err error) {
	// An unset shell variable must not widen the selection.
	if err := session.NotEmpty(cmd.Flags(), "match", "error-group", "queue"); err != nil {
		return out, err
	}
	out = ops.Filter{State: queue.Failed, Queue: f.queue, Text: f.match, ErrorGroup: f.errorGroup, Damaged: f.damaged}
	if err := f.selected.Apply(cmd, &out); err != nil {
		return out, err
	}
	if len(queues) > 0 {
		if len(queues) > 1 || f.queue != "" {
			return out, clierr.Usagef("a filter takes at most one queue and no IDs")
		}
		out.Queue = queues[0]
	}
	if len(queues) > 0 || out.Queue != "" {
		err = rules.CheckQueue(out.Queue)
	}
	if cmd.Flags().Changed("namespace") {
		out.Namespace = &f.namespace
	}
	return out, cmp.Or(err, rules.CheckNamespace(f.namespace))
}
