//go:build unix

package admin

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
)

// CollectCommand returns the collect command.
func CollectCommand(sess *session.Session) *cobra.Command {
	var o filestore.CollectOptions
	cmd := &cobra.Command{
		Use:   "collect",
		Short: "Free the disk space of finished messages",
		Long: `Delete unused files, such as the payloads of completed messages. The file engine
never does this on its own, so run collect regularly or pass --collect-every to
"holdfast work".

Pending, processing and failed messages are kept. It is safe to collect while
workers run, on a full disk, or after an interruption. Nothing is deleted while
a backup or verify is running.`,
		Example: `  holdfast collect
  holdfast collect --dry-run`,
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
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "report what would be freed without deleting it")
	return cmd
}

func collect(ctx context.Context, sess *session.Session, s session.Store, o filestore.CollectOptions) error {
	if !sess.JSON && sess.IsTerminal(sess.Stderr) {
		o.Progress = func(r filestore.CollectReport) {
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

func printCollected(sess *session.Session, r filestore.CollectReport) {
	if sess.JSON {
		sess.PrintJSON(r)
		return
	}
	verb := "freed"
	if r.DryRun {
		verb = "would free"
	}
	sess.Printf("%s %s (%d bytes) and %s (%d bytes)", verb, display.Plural(r.Objects, "object"), r.Bytes, display.Plural(r.Temps, "temporary file"), r.TempBytes)
	if r.Done {
		sess.Printf("; %s in use\n", display.Plural(r.LiveObjects, "object"))
	} else {
		sess.Printf("; %d of %d were not examined\n", r.Total-r.Examined, r.Total)
	}
	sess.Printf("on disk: %d bytes in use, %d reclaimable, %d reserved; %d freed\n", r.LiveBytes, r.ReclaimableBytes, r.ReserveBytes, r.FreedBytes)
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
