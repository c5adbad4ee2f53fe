//go:build unix

package copycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
)

// BackupCommand returns the backup command.
func BackupCommand(sess *session.Session) *cobra.Command {
	var o transfer.Options
	cmd := &cobra.Command{
		Use:   "backup FILE|-",
		Short: "Back up a running store",
		Long: `Write a consistent backup to FILE, which must not exist. With -, write it to
stdout; the report then goes to stderr. "holdfast restore" loads it into a
store of any engine.

Producers and workers of a file or SQLite store can keep running. The backup of
a Redis store fails if the store changes meanwhile.`,
		Example: `  holdfast backup /mnt/backups/monday.backup
  holdfast backup - | gzip > monday.backup.gz`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "-" && sess.IsTerminal(sess.Stdout) {
				return clierr.Usagef("refusing to write a backup to a terminal; redirect stdout or name a file")
			}
			if err := checkNotDatabaseFile(sess, sess.Stdout); err != nil {
				return err
			}
			return sess.WithSource(cmd.Context(), func(s session.Store) error {
				return backup(cmd.Context(), sess, s, args[0], o)
			})
		},
	}
	skipDamagedFlag(cmd, &o.SkipDamaged)
	return cmd
}

func backup(ctx context.Context, sess *session.Session, s session.Store, to string, o transfer.Options) (err error) {
	sess.AwaitLock(ctx, s)
	var finish func()
	o.Progress, finish = terminalProgress(sess)
	var r transfer.BackupReport
	if to == "-" {
		r, err = backupStream(ctx, sess, s, o)
	} else {
		r, err = transfer.BackupFile(ctx, s, to, o)
	}
	finish()
	if err != nil {
		return explainBackupError(err, to)
	}
	printBackup(sess, r, to)
	return nil
}

// backupStream writes a backup to stdout. A write error is reported as an
// incomplete backup, not as a problem with the store.
func backupStream(ctx context.Context, sess *session.Session, s session.Store, o transfer.Options) (transfer.BackupReport, error) {
	out := &errorWriter{w: sess.Stdout}
	r, err := transfer.Backup(ctx, s, out, o)
	what := "cannot write to stdout"
	advice := "check the destination's free space and try again"
	switch {
	case out.err == nil:
		return r, err
	case errors.Is(out.err, syscall.EPIPE):
		what = "the reader closed the pipe"
		advice = "check the receiving program and try again"
	}
	return r, clierr.With(fmt.Errorf("the backup is incomplete: %s: %w", what, out.err), clierr.Details{External: true, Advice: advice})
}

// An errorWriter records the last write error.
type errorWriter struct {
	w   io.Writer
	err error
}

func (f *errorWriter) Write(b []byte) (int, error) {
	n, err := f.w.Write(b)
	if err != nil {
		f.err = err
	}
	return n, err
}

// explainBackupError adds advice to the error of a failed backup.
func explainBackupError(err error, to string) error {
	_, inStore := errors.AsType[*transfer.SourceError](err)
	var advice string
	switch {
	case errors.Is(err, queue.ErrDamaged):
		return clierr.With(err, clierr.Details{Advice: skipAdvice})
	case errors.Is(err, transfer.ErrSourceChanged):
		return clierr.With(err, clierr.Details{Advice: "stop the producers, let the workers finish or pause the queues, then back up again"})
	case inStore, to == "-", clierr.Interrupted(err):
		return err
	case errors.Is(err, fs.ErrNotExist):
		advice = "create the parent directory first"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		advice = "choose a disk with more space"
	case errors.Is(err, queue.ErrExists), errors.Is(err, queue.ErrInvalid):
		advice = "choose another file"
	default:
		advice = "choose another directory"
	}
	return clierr.With(err, clierr.Details{Advice: advice, Path: to})
}

func printBackup(sess *session.Session, r transfer.BackupReport, to string) {
	switch {
	case to == "-" && sess.JSON:
		sess.ErrJSON(r)
	case to == "-":
		listSkipped(sess.Stderr, r.Skipped)
	case sess.JSON:
		sess.PrintJSON(r)
	default:
		sess.Printf("backed up %s to %s: %d pending (%d had been processing), %d failed\n",
			display.Plural(r.Queues, "queue"), display.Printable(to), r.Pending, r.Released, r.Failed)
		listSkipped(sess.Out, r.Skipped)
	}
}
