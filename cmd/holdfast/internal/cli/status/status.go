//go:build unix

package status

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Command returns the status command.
func Command(sess *session.Session) *cobra.Command {
	var watch, orphans bool
	var interval time.Duration
	cmd := &cobra.Command{
		Use:   "status [QUEUE...]",
		Short: "Count the messages in each queue",
		Long: `Count the messages in the given queues, or in all queues. PENDING is the sum of
READY, SCHEDULED and BLOCKED. OVERDUE counts processing messages whose lease has
expired. A queue is COMPLETE when nothing is pending or processing, even if some
messages failed. To learn why messages are not running, use "holdfast health".

--watch adds the age of the oldest message and the number of messages entering
and leaving each queue per second.`,
		Example: `  holdfast status
  holdfast status mail --watch`,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, q := range args {
				if err := rules.CheckQueue(q); err != nil {
					return err
				}
			}
			switch {
			case cmd.Flags().Changed("interval") && !watch:
				return clierr.Usagef("--interval requires --watch")
			case interval < MinInterval:
				return clierr.Usagef("--interval %s: must be at least %s", interval, MinInterval)
			case orphans && watch:
				return clierr.Usagef("use --orphans or --watch, not both")
			case watch:
				return watchStatus(cmd.Context(), sess, args, interval)
			}
			return sess.WithReadOnly(cmd.Context(), func(s session.Store) error {
				st, err := session.Inspect(cmd.Context(), s, filestore.InspectOptions{Queues: args, Orphans: orphans})
				if err != nil {
					return err
				}
				Print(cmd.Context(), sess, st)
				sess.WarnMisspelled(cmd.Context(), s, args...)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&orphans, "orphans", false, "also count the unused objects that collect would free")
	cmd.Flags().BoolVar(&watch, "watch", false, "refresh until interrupted")
	cmd.Flags().DurationVar(&interval, "interval", DefaultInterval, "time between refreshes, with --watch")
	return cmd
}

// Line is the JSON output of status.
type Line struct {
	Revision  uint64                `json:"revision"`
	Confirmed bool                  `json:"confirmed"`
	Queues    map[string]wire.Queue `json:"queues"`
	Orphans   int64                 `json:"orphans"` // -1: not counted
	Bytes     int64                 `json:"orphan_bytes"`
	Owner     *holdfast.Owner       `json:"owner"`
	Damage    []filestore.Fault     `json:"damage,omitempty"`
}

func lineOf(st filestore.Inspection) Line {
	l := Line{Revision: st.Revision, Confirmed: st.Confirmed, Queues: map[string]wire.Queue{}, Orphans: st.Orphans, Bytes: st.OrphanBytes, Owner: st.Owner, Damage: st.Damage}
	for name, q := range st.Queues {
		l.Queues[name] = wire.QueueOf(q, st.Confirmed)
	}
	return l
}

// Print writes st as a table or as JSON.
func Print(ctx context.Context, sess *session.Session, st filestore.Inspection) {
	sess.WarnUnconfirmed(ctx, st.Confirmed, st.Owner)
	if sess.JSON {
		sess.PrintJSON(lineOf(st))
		return
	}
	if len(st.Queues) == 0 {
		sess.Printf("no queues\n")
	} else {
		t := tabwriter.NewWriter(sess.Out, 0, 8, 2, ' ', 0)
		fmt.Fprintln(t, "QUEUE\tPENDING\tREADY\tSCHEDULED\tBLOCKED\tPROCESSING\tOVERDUE\tFAILED\tCOMPLETE")
		for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
			q := st.Queues[name]
			complete := "no"
			switch {
			case st.Confirmed && q == queue.QueueStatus{}:
				complete = "never used"
			case st.Confirmed && q.Complete() && q.Failed > 0:
				complete = "with failures"
			case st.Confirmed && q.Complete():
				complete = "yes"
			case !st.Confirmed:
				complete = "unconfirmed"
			}
			fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%s\n", name, q.Pending, q.Ready, q.Scheduled,
				q.Blocked, q.Processing, q.Overdue, q.Failed, complete)
		}
		t.Flush()
		for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
			if st.Queues[name].Paused {
				sess.Printf("%s is %s\n", name, pauseNote(st.Queues[name]))
			}
			if notes := featureNotes(st.Queues[name]); notes != nil {
				sess.Printf("%s has %s\n", name, strings.Join(notes, ", "))
			}
			if st.Queues[name].Importing {
				sess.Printf("%s\n", sess.DescribeImport(name))
			}
			if space := st.Queues[name].FailedNamespace; space != "" {
				sess.Printf("%s keeps failed messages in namespace %s\n", name, space)
			}
		}
	}
	for _, f := range st.Damage {
		sess.Printf("%s; %s\n", damageText(f), clierr.Salvage)
	}
	if st.Orphans == 0 {
		sess.Printf("0 unused objects\n") // only with --orphans
	}
	PrintOrphans(sess, st.Orphans, st.OrphanBytes, -1)
}

func damageText(f filestore.Fault) string {
	return fmt.Sprintf("the store is damaged: %s: %s", f.File, display.Printable(f.Reason))
}
