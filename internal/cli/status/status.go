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

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Command returns the status command.
func Command(sess *session.Session) *cobra.Command {
	var watch, orphans bool
	var interval time.Duration
	cmd := &cobra.Command{
		Use:   "status [QUEUE...]",
		Short: "Show where the queues stand, in one snapshot",
		Long: `Show the gauges of the queues named, or of all, in one snapshot. Complete means
that nothing is pending and nothing processing; it says nothing about success. A
look that could not be taken under the store's lock, or that found a dead owner's
unfinished work, is marked as unsettled and is never complete.

With --watch it looks again and again until it is interrupted. On a terminal it shows a
table in one place; elsewhere a line for each queue, and with --json one line in all, each
time that something is new. IN/S and OUT/S are how many messages a second came into a
queue and left it, settled, failed or removed, between the last two looks; - means not
known: at the first look, and where a counter went back. OLDEST is how long ago the oldest
live message was enqueued, BLOCK what waits for its key, its ID or its children.
A lock that another process holds is not waited for long: the last committed state is
shown, and who holds it.

With --orphans it counts the objects that nothing refers to, and their bytes, for which it
reads the whole index and looks at each such object; collect frees them. In JSON
orphans is their number and orphan_bytes their size; -1 means not counted.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, q := range args {
				if err := queue.CheckQueue(q); err != nil {
					return err
				}
			}
			switch {
			case cmd.Flags().Changed("interval") && !watch:
				return clierr.Usagef("--interval goes with --watch")
			case interval < MinInterval:
				return clierr.Usagef("--interval %s: want at least %s", interval, MinInterval)
			case orphans && watch:
				return clierr.Usagef("--orphans does not go with --watch")
			case watch:
				return watchStatus(cmd.Context(), sess, args, interval)
			}
			return sess.WithReadOnly(cmd.Context(), func(s session.Store) error {
				st, err := session.Inspect(cmd.Context(), s, holdfast.InspectOptions{Queues: args, Orphans: orphans})
				if err != nil {
					return err
				}
				Print(cmd.Context(), sess, st)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&orphans, "orphans", false, "count the objects that nothing refers to")
	cmd.Flags().BoolVar(&watch, "watch", false, "look again and again, and show what is new")
	cmd.Flags().DurationVar(&interval, "interval", DefaultInterval, "how often --watch looks")
	return cmd
}

// Line is the JSON output of status.
type Line struct {
	Revision  uint64                 `json:"revision"`
	Confirmed bool                   `json:"confirmed"`
	Queues    map[string]forms.Queue `json:"queues"`
	Orphans   int64                  `json:"orphans"` // -1: not counted
	Bytes     int64                  `json:"orphan_bytes"`
	Owner     *holdfast.Owner        `json:"owner"`
}

func lineOf(st holdfast.Inspection) Line {
	l := Line{Revision: st.Revision, Confirmed: st.Confirmed, Queues: map[string]forms.Queue{}, Orphans: st.Orphans, Bytes: st.OrphanBytes, Owner: st.Owner}
	for name, q := range st.Queues {
		l.Queues[name] = forms.QueueOf(q, st.Confirmed)
	}
	return l
}

// Print writes st as a table or as JSON.
func Print(ctx context.Context, sess *session.Session, st holdfast.Inspection) {
	if sess.JSON {
		sess.PrintJSON(lineOf(st))
		return
	}
	sess.WarnUnconfirmed(ctx, st.Confirmed, st.Owner)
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
				complete = "unknown (empty)" // a known queue has nonzero counters
			case st.Confirmed && q.Complete():
				complete = "yes"
			case !st.Confirmed:
				complete = "unsettled"
			}
			fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%s\n", name, q.Pending, q.Ready, q.Scheduled,
				q.Blocked, q.Processing, q.Overdue, q.Failed, complete)
		}
		t.Flush()
		for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
			if st.Queues[name].Paused {
				sess.Printf("%s is paused\n", name)
			}
			if notes := featureNotes(st.Queues[name]); notes != nil {
				sess.Printf("%s has %s\n", name, strings.Join(notes, ", "))
			}
			if st.Queues[name].Importing {
				sess.Printf("%s takes nothing else while the import of your v1 directory is open: run that import again; to take it back: holdfast import-v1 --abandon --queue %s --dir %s\n",
					name, display.ShellQuote(name), display.ShellQuote(sess.Dir))
			}
			if space := st.Queues[name].FailedNamespace; space != "" {
				sess.Printf("%s keeps what fails in the namespace %s\n", name, space)
			}
		}
	}
	if st.Orphans == 0 {
		sess.Printf("0 objects that nothing refers to\n") // only with --orphans
	}
	PrintOrphans(sess, st.Orphans, st.OrphanBytes, -1)
}
