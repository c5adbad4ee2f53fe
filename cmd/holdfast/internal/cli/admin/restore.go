//go:build unix

package admin

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// RestoreCommand returns the restore command.
func RestoreCommand(sess *session.Session) *cobra.Command {
	var r filestore.VerifyOptions
	cmd := &cobra.Command{
		Use:   "restore BACKUP|-",
		Short: "Create a store from a backup",
		Long: `Create and verify a store from a backup directory, a tar archive, or with - an
archive on stdin. The store's directory must be empty or missing.

Messages enqueued after the backup are not restored. Messages that were pending
or processing at the time are delivered again, and old receipts do not work.`,
		Example: `  holdfast restore /mnt/backups/monday --store ./restored
  gunzip < queue.tar.gz | holdfast restore - --store ./restored`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o := sess.Options()
			var finish func()
			r.Progress, finish = sess.Progress()
			out, err := restoreFrom(cmd.Context(), sess, args[0], o, r)
			finish()
			switch {
			case errors.Is(err, queue.ErrNotEmpty), errors.Is(err, queue.ErrExists):
				return clierr.With(err, clierr.Details{Advice: "choose a new directory with --store"})
			case errors.Is(err, holdfast.ErrBackup) && args[0] != "-":
				return clierr.With(err, clierr.Details{Path: args[0], Advice: notBackupAdvice(args[0])})
			case err != nil:
				return sess.ExplainMissingParent(err)
			}
			sess.RecordChange("restored", "a store in "+sess.Dir)
			printRestored(sess, out)
			return nil
		},
	}
	cmd.Flags().IntVar(&r.Workers, "workers", 0, "check `N` payloads at once, 1 to 64 (default: one per CPU, up to 8)")
	return cmd
}

// notBackupAdvice returns advice if from is a store rather than a backup.
func notBackupAdvice(from string) string {
	if s, err := os.Stat(filepath.Join(from, ".fs-safe-queue-v2")); err == nil && s.IsDir() {
		return "this is a store, not a backup; use it directly with --store"
	}
	return ""
}

func restoreFrom(ctx context.Context, sess *session.Session, from string, o *holdfast.Options, r filestore.VerifyOptions) (filestore.Restored, error) {
	if from == "-" {
		return filestore.RestoreTar(ctx, sess.In, sess.Dir, o, r)
	}
	info, err := os.Stat(from)
	if err != nil {
		return filestore.Restored{}, clierr.With(err, clierr.Details{Path: from, Advice: "check the path of the backup"})
	}
	if info.IsDir() {
		return filestore.Restore(ctx, from, sess.Dir, o, r)
	}
	f, err := os.Open(from)
	if err != nil {
		return filestore.Restored{}, err
	}
	defer f.Close()
	return filestore.RestoreTar(ctx, io.Reader(f), sess.Dir, o, r)
}

func printRestored(sess *session.Session, r filestore.Restored) {
	if sess.JSON {
		sess.PrintJSON(struct {
			Dir string `json:"dir"`
			filestore.Restored
		}{sess.Dir, r})
		return
	}
	sess.Printf("restored a store in %s: %s, %d failed (%s, revision %d)\n",
		display.Printable(sess.Dir), display.Plural(r.Messages, "message"), r.Failed, display.Plural(r.Objects, "object"), r.CopyRevision)
	if r.Returned > 0 {
		sess.Printf("%s in processing at the time of the backup will be delivered again\n", display.Plural(r.Returned, "message"))
	}
	if r.OpenImports > 0 {
		sess.Printf("%s; run: %s\n", display.Plural(r.OpenImports, "unfinished import"), sess.Suggest("holdfast status {store}"))
	}
}
