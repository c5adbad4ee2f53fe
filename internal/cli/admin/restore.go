//go:build unix

package admin

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	holdfast "example.com/holdfast/v2"
)

// RestoreCommand returns the restore command.
func RestoreCommand(sess *session.Session) *cobra.Command {
	var r holdfast.RestoreOptions
	cmd := &cobra.Command{
		Use:   "restore FROM|-",
		Short: "Make a store of a copy that backup has made",
		Long: `Make a store of a copy that backup has made: a directory, a file with its tar stream, or
with - such a stream on standard input. The store is made in the directory of --dir, which
is made if it is missing and else must be empty: nothing is overwritten.

It is the copied store, but has an id of its own, so that no receipt of before settles
anything in it, and what was claimed has come back, to be delivered again. Open imports
stay open. It is verified before it is called restored. Until then there is no store in
the directory; where a restore was interrupted, remove it and restore again.

What was done since the copy was taken is done again: messages that were settled since are
delivered again, those that were enqueued since are gone.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o := sess.Options()
			var finish func()
			r.Progress, finish = sess.Progress()
			out, err := restoreFrom(cmd.Context(), sess, args[0], o, r)
			finish()
			switch {
			case errors.Is(err, holdfast.ErrNotEmpty), errors.Is(err, holdfast.ErrExists):
				return clierr.With(err, clierr.Details{Advice: "give another directory with --dir"})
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
	cmd.Flags().IntVar(&r.Workers, "workers", 0, "verify payloads in so many places at once, from 1 to 64 (default: one for each CPU, at most 8)")
	return cmd
}

// notBackupAdvice returns advice if from is a store rather than a backup.
func notBackupAdvice(from string) string {
	if s, err := os.Stat(filepath.Join(from, ".fs-safe-queue-v2")); err == nil && s.IsDir() {
		return "this is a store: holdfast backup makes a copy of it"
	}
	return ""
}

func restoreFrom(ctx context.Context, sess *session.Session, from string, o *holdfast.Options, r holdfast.RestoreOptions) (holdfast.Restored, error) {
	if from == "-" {
		return holdfast.RestoreTar(ctx, sess.In, sess.Dir, o, r)
	}
	info, err := os.Stat(from)
	if err != nil {
		return holdfast.Restored{}, clierr.With(err, clierr.Details{Path: from, Advice: "give a copy that holdfast backup has made"})
	}
	if info.IsDir() {
		return holdfast.Restore(ctx, from, sess.Dir, o, r)
	}
	f, err := os.Open(from)
	if err != nil {
		return holdfast.Restored{}, err
	}
	defer f.Close()
	return holdfast.RestoreTar(ctx, io.Reader(f), sess.Dir, o, r)
}

func printRestored(sess *session.Session, r holdfast.Restored) {
	if sess.JSON {
		sess.PrintJSON(struct {
			Dir string `json:"dir"`
			holdfast.Restored
		}{sess.Dir, r})
		return
	}
	sess.Printf("restored a store in %s: %s, %d failed, in %s, of revision %d\n",
		display.Printable(sess.Dir), display.Plural(r.Messages, "message"), r.Failed, display.Plural(r.Objects, "object"), r.CopyRevision)
	if r.Returned > 0 {
		sess.Printf("%s had been claimed and will be delivered again\n", display.Plural(r.Returned, "message"))
	}
	if r.OpenImports > 0 {
		sess.Printf("%s open: go on with it, or abandon it, by holdfast import-v1\n", display.Plural(r.OpenImports, "import"))
	}
}
