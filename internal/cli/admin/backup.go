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

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// BackupCommand returns the backup command.
func BackupCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "backup DIR|-",
		Short: "Copy the store, as it is at one revision, while work goes on",
		Long: `Copy the store, as it is at one revision, while work goes on. DIR is made if it is
missing and else must be empty; it must not lie in the store's own directory. With - a
tar stream is written to standard output, and the report, if --json asks for one, to
standard error.

Every payload is checked on the way: a damaged one stops the backup, and verify names all
of them. The manifest, with the SHA-256 of each file, is written last: without it a copy
is not whole, and cannot be restored. A copy is no store. Nothing is changed in the
store; until the copy is done, nothing is collected.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, to := cmd.Context(), args[0]
			if to == "-" && sess.IsTerminal(sess.Stdout) {
				return clierr.Usagef("a tar stream is not for a terminal: give a directory, or redirect standard output")
			}
			o := sess.ReadOptions()
			o.ReadLockTimeout = 0 // wait for the lock: copy only confirmed state
			return session.Use(ctx, sess.Engine.OpenReadOnly, sess.Dir, o, func(s session.FileStore) error {
				var b holdfast.BackupOptions
				var finish func()
				b.Progress, finish = sess.Progress()
				var r holdfast.BackupReport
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
func backupStream(ctx context.Context, sess *session.Session, s session.FileStore, o holdfast.BackupOptions) (holdfast.BackupReport, error) {
	out := &errorWriter{w: sess.Stdout}
	w := bufio.NewWriterSize(out, 64<<10)
	r, err := s.BackupTar(ctx, w, o)
	if err == nil {
		err = w.Flush()
	}
	what, advice := "standard output could not be written", "back up again, to where there is room"
	switch {
	case out.err == nil:
		return r, err
	case errors.Is(out.err, syscall.EPIPE):
		what, advice = "the program that reads the stream has ended before it", "back up again, to one that reads to the end"
	}
	return r, clierr.With(fmt.Errorf("%s: what it was given is not a whole copy, and restore refuses it: %w", what, out.err), clierr.Details{External: true, Advice: advice})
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
		return clierr.With(err, clierr.Details{Advice: "make the directory that it is to lie in first", Path: to})
	case to != "-" && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)):
		return clierr.With(err, clierr.Details{Advice: "what was written there is no copy: remove it, and give a directory where there is room", Path: to})
	case to != "-" && errors.Is(err, syscall.EROFS):
		return clierr.With(err, clierr.Details{Advice: "give a directory that can be written", Path: to})
	case errors.Is(err, holdfast.ErrNotEmpty), errors.Is(err, holdfast.ErrUnsafe) && to != "-":
		return clierr.With(err, clierr.Details{Advice: "give another directory", Path: to})
	}
	return err
}

func printBackup(sess *session.Session, r holdfast.BackupReport, to string) error {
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
	sess.Printf("copied revision %d to %s: %s, %d failed, in %s of %d bytes\n",
		r.Revision, display.Printable(where), display.Plural(r.Messages, "message"), r.Failed, display.Plural(r.Files, "file"), r.Bytes)
	return nil
}
