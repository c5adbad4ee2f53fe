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
	inspect.FilterFlags
	queue string
}

func (f *filterFlags) add(cmd *cobra.Command) {
	f.FilterFlags.Add(cmd)
	cmd.Flags().StringVar(&f.queue, "queue", "", "look only in this `QUEUE`")
}

// filter validates the flags and the optional queue operand.
func (f filterFlags) filter(cmd *cobra.Command, queues []string) (out ops.Filter, err error) {
	out = ops.Filter{State: queue.Failed, Queue: f.queue}
	// An unset shell variable must not widen the selection.
	if err := cmp.Or(session.NotEmpty(cmd.Flags(), "queue"), f.Apply(cmd, &out)); err != nil {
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
	return out, err
}
