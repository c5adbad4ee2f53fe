//go:build unix

package admin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// BackupCommand returns the backup command.
func BackupCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "backup DIR|-",
		Short: "Back up a running store",
		Long: `Write a consistent backup to DIR, which must be empty or missing. With -, write
a tar archive to stdout; the --json report then goes to stderr.

Producers and workers can keep running. The backup stops if it finds a damaged
payload. To use a backup, run "holdfast restore".`,
		Example: `  holdfast backup /mnt/backups/monday
  holdfast backup - | gzip > queue.tar.gz`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			to := args[0]
			if to == "-" && sess.IsTerminal(sess.Stdout) {
				return clierr.Usagef("refusing to write a tar archive to a terminal; redirect stdout or give a directory")
			}
			defer sess.WatchLock(ctx)()
			o := sess.Options() // wait for the lock: copy only confirmed state
			return session.Use(ctx, sess.Engine.OpenReadOnly, sess.Dir, o, func(s session.FileStore) error {
				var b filestore.BackupOptions
				var finish func()
				b.Progress, finish = sess.Progress()
				var r filestore.BackupReport
				var err error
				if to == "-" {
					r, err = backupStream(ctx, sess, s, b)
				} else {
					r, err = s.Backup(ctx, to, b)
				}
				finish()
				if err != nil {
					return explainBackupError(sess, err, to)
				}
				return printBackup(sess, r, to)
			})
		},
	}
}

// backupStream writes a tar backup to stdout. A write error is reported as an
// incomplete backup, not as a problem with the store.
func backupStream(ctx context.Context, sess *session.Session, s session.FileStore, o filestore.BackupOptions) (filestore.BackupReport, error) {
	out := &errorWriter{w: sess.Stdout}
	w := bufio.NewWriterSize(out, 64<<10)
	r, err := s.BackupTar(ctx, w, o)
	if err == nil {
		err = w.Flush()
	}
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
func explainBackupError(sess *session.Session, err error, to string) error {
	switch {
	case errors.Is(err, queue.ErrDamaged):
		return clierr.With(err, clierr.Details{Run: sess.Suggest("holdfast verify {store}")})
	case errors.Is(err, fs.ErrNotExist) && to != "-":
		return clierr.With(err, clierr.Details{Advice: "create the parent directory first", Path: to})
	case to != "-" && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)):
		return clierr.With(err, clierr.Details{Advice: "delete the incomplete backup and choose a disk with more space", Path: to})
	case to != "-" && errors.Is(err, syscall.EROFS):
		return clierr.With(err, clierr.Details{Advice: "choose a writable directory", Path: to})
	case errors.Is(err, queue.ErrNotEmpty), errors.Is(err, queue.ErrUnsafe) && to != "-":
		return clierr.With(err, clierr.Details{Advice: "choose another directory", Path: to})
	}
	return err
}

func printBackup(sess *session.Session, r filestore.BackupReport, to string) error {
	if to == "-" {
		if sess.JSON {
			sess.ErrJSON(r)
		}
		return nil
	}
	if sess.JSON {
		sess.PrintJSON(r)
		return nil
	}
	where, err := filepath.Abs(to)
	if err != nil {
		where = to // only used for display
	}
	sess.Printf("backed up revision %d to %s: %s, %d failed (%s, %d bytes)\n",
		r.Revision, display.Printable(where), display.Plural(r.Messages, "message"), r.Failed, display.Plural(r.Files, "file"), r.Bytes)
	return nil
}
