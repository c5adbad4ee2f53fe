//go:build unix

package copycmd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
)

// RestoreCommand returns the restore command.
func RestoreCommand(sess *session.Session) *cobra.Command {
	var o transfer.Options
	cmd := &cobra.Command{
		Use:   "restore FILE|-",
		Short: "Create a store from a backup",
		Long: `Create and verify a store of any engine from a backup, or with - from one on
stdin. The store must be missing or empty, and cannot be used until the restore
has finished. After an interruption or an error, run the command again.

Messages enqueued after the backup are not restored. Messages that were pending
or processing at the time are delivered again, and old receipts do not work.`,
		Example: `  holdfast restore /mnt/backups/monday.backup --store ./restored
  gunzip < monday.backup.gz | holdfast restore - --store sqlite:jobs.db`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "-" {
				if sess.IsTerminal(sess.In) {
					return clierr.Usagef("refusing to read a backup from a terminal; redirect stdin or name a file")
				}
				return explainRestoreError(restore(cmd.Context(), sess, sess.In, o), "stdin")
			}
			file, err := os.Open(args[0])
			if err != nil {
				return clierr.With(err, clierr.Details{Path: args[0], Advice: "check the path of the backup"})
			}
			defer file.Close() // only read
			return explainRestoreError(restore(cmd.Context(), sess, file, o), args[0])
		},
	}
	skipDamagedFlag(cmd, &o.SkipDamaged)
	return cmd
}

func restore(ctx context.Context, sess *session.Session, from io.Reader, o transfer.Options) error {
	// Create no store for something that is not a backup at all.
	var begin bytes.Buffer
	if err := transfer.CheckBackupHeader(io.TeeReader(from, &begin)); err != nil {
		return err
	}
	if err := checkNotDatabaseFile(sess, from); err != nil {
		return err
	}
	if err := salvage.CheckNotInFileStore("--store", sess.URL.Path()); err != nil {
		return err
	}
	target, err := openOrCreate(ctx, sess, true)
	if err != nil {
		return sess.ExplainMissingParent(err)
	}
	defer target.Close() // every commit is durable already

	var finish func()
	o.Progress, finish = terminalProgress(sess)
	r, err := transfer.Restore(ctx, io.MultiReader(&begin, from), target, o)
	finish()
	if err != nil {
		return err
	}
	sess.RecordChange("restored", "a store in "+sess.URL.String())
	printRestored(ctx, sess, target, r)
	return nil
}

func explainRestoreError(err error, from string) error {
	const again = "run the same command again"
	_, inBackup := errors.AsType[*transfer.SourceError](err)
	var d clierr.Details
	switch {
	case errors.Is(err, queue.ErrNotEmpty):
		d.Advice = "choose a new location with --store"
	case errors.Is(err, queue.ErrImporting):
		d.Advice = "restore into a file store, abandon the import there, then use holdfast copy"
	case errors.Is(err, queue.ErrFull), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		d.Advice = "free some space, then " + again
	case errors.Is(err, queue.ErrUncertain), errors.Is(err, queue.ErrUnavailable), clierr.Interrupted(err):
		d.Advice = again
	case errors.Is(err, queue.ErrDamaged):
		d = clierr.Details{Path: from, Advice: skipAdvice}
	case inBackup:
		d = clierr.Details{Path: from, Advice: "give a complete, uncompressed file from holdfast backup"}
	default:
		return err
	}
	return clierr.With(err, d)
}

func printRestored(ctx context.Context, sess *session.Session, s session.Store, r transfer.BackupReport) {
	if sess.JSON {
		sess.PrintJSON(r)
		return
	}
	sess.Printf("restored and verified %s from the backup of %s: %d pending, %d failed\n",
		display.Plural(r.Queues, "queue"), display.Time(r.Taken), r.Pending, r.Failed)
	listSkipped(sess.Out, r.Skipped)
	if r.Released > 0 {
		sess.Printf("%s in processing at the time of the backup will be delivered again\n", display.Plural(r.Released, "message"))
	}
	status, _ := s.Status(ctx, queue.StatusOptions{}) // only for a hint
	for _, q := range status.Queues {
		if q.Importing {
			sess.Printf("an import is unfinished; run: %s\n", sess.Suggest("holdfast status {store}"))
			break
		}
	}
}
