//go:build unix

package admin

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	holdfast "example.com/holdfast/v2"
)

// CollectCommand returns the collect command.
func CollectCommand(sess *session.Session) *cobra.Command {
	var o holdfast.CollectOptions
	cmd := &cobra.Command{
		Use:   "collect",
		Short: "Free the room of what nothing refers to any more",
		Long: `Free the room of what nothing refers to any more: the payloads of messages that were
acked, superseded, cleared or purged, what programs left that were killed, and leftover
temporary files. Nothing does this by itself. It takes no message and no evidence, and
works on a full disk.

Programs that use the store go on: the lock is held for a bounded number of objects at a
time. What is not certain stays, and is counted with its reason. While something reads
objects by their paths, as a backup does, nothing is removed, and the command says so.
It may be interrupted, and called again, at any time.

With --dry-run it only tells what it would free.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			in := sess.WithChange
			if o.DryRun {
				in = sess.WithReadOnly
			}
			return in(ctx, func(s session.Store) error { return collect(ctx, sess, s, o) })
		},
	}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "tell what would be freed, and change nothing")
	return cmd
}

func collect(ctx context.Context, sess *session.Session, s session.Store, o holdfast.CollectOptions) error {
	if !sess.JSON && sess.IsTerminal(sess.Stderr) {
		o.Progress = func(r holdfast.CollectReport) {
			fmt.Fprintf(sess.Stderr, "\r%d of %d examined, %d bytes to free so far\x1b[K", r.Examined, r.Total, r.Bytes+r.TempBytes)
		}
	}
	r, err := s.(session.FileStore).Collect(ctx, o)
	if o.Progress != nil {
		fmt.Fprint(sess.Stderr, "\r\x1b[K")
	}
	if r.Objects+r.Temps > 0 && !r.DryRun {
		sess.RecordChange("freed", display.Plural(r.Objects, "object"))
	}
	if err == nil || r.Examined > 0 || r.Deferred {
		printCollected(sess, r)
	}
	return err
}

func printCollected(sess *session.Session, r holdfast.CollectReport) {
	if sess.JSON {
		sess.PrintJSON(r)
		return
	}
	verb := "freed"
	if r.DryRun {
		verb = "would free"
	}
	sess.Printf("%s %s of %d bytes and %s of %d bytes", verb, display.Plural(r.Objects, "object"), r.Bytes, display.Plural(r.Temps, "leftover temp"), r.TempBytes)
	if r.Done {
		sess.Printf("; %s in use\n", display.Plural(r.LiveObjects, "object"))
	} else {
		sess.Printf("; %d of %d were not examined\n", r.Total-r.Examined, r.Total)
	}
	sess.Printf("on disk: %d bytes live, %d reclaimable, %d reserved; %d freed\n", r.LiveBytes, r.ReclaimableBytes, r.ReserveBytes, r.FreedBytes)
	if r.OutOfSpace {
		sess.Printf("the disk is too full to free everything; collect again after more messages are finished\n")
	}
	for _, k := range r.Kept {
		sess.Printf("kept %d, %s: %s", k.Count, k.Reason, k.First)
		if k.Error != "" {
			sess.Printf(": %s", display.Printable(k.Error))
		}
		sess.Printf("\n")
	}
}
