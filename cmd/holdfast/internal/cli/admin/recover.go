//go:build unix

package admin

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	holdfast "example.com/holdfast/v2"
)

// RecoverCommand returns the recover command.
func RecoverCommand(sess *session.Session) *cobra.Command {
	var allStopped bool
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Unlock a store after a crash",
		Long: `Make a store writable again after a process died during a commit or a commit's
fsync failed. No accepted message is lost. It is safe to run at any time: it
waits for a running writer, and does nothing if no recovery is needed.

If the store was copied without its empty directories, they are created again.
A missing directory that held messages is reported as damage.

If the store's lock file was deleted, stop every program that uses the store and
confirm that with --all-stopped. The lock file is then created again.`,
		Example: `  holdfast recover
  # Recover automatically from now on.
  holdfast set on_dead_owner=recover`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			err := recoverStore(ctx, sess)
			if !allStopped || !errors.Is(err, holdfast.ErrLockMissing) {
				return err
			}
			if err := holdfast.RecreateLock(ctx, sess.Dir, sess.Options()); err != nil {
				return err
			}
			sess.Note("lock_recreated", "the lock file was missing and has been created again")
			return recoverStore(ctx, sess)
		},
	}
	cmd.Flags().BoolVar(&allStopped, "all-stopped", false, "confirm that no program uses the store, and create a missing lock file")
	return cmd
}

func recoverStore(ctx context.Context, sess *session.Session) error {
	var r holdfast.Recovery
	err := sess.WithChange(ctx, func(s session.Store) (err error) {
		r, err = s.(session.FileStore).Recover(ctx)
		return err
	})
	if errors.Is(err, holdfast.ErrDirMissing) { // the store cannot be opened
		r, err = holdfast.RecoverDir(ctx, sess.Dir, sess.Options())
	}
	if err != nil {
		return err
	}
	if recovered(r) {
		sess.RecordChange("recovered", "the store in "+sess.Dir)
	}
	printRecovery(sess, r)
	return nil
}

func recovered(r holdfast.Recovery) bool { return r.Owner != nil || len(r.Recreated) > 0 }

func printRecovery(sess *session.Session, r holdfast.Recovery) {
	if sess.JSON {
		sess.PrintJSON(struct {
			Recovered    bool            `json:"recovered"`
			Owner        *holdfast.Owner `json:"owner"`
			Revision     uint64          `json:"revision"`
			TempsRemoved int             `json:"temps_removed"`
			Recreated    []string        `json:"recreated,omitempty"`
		}{recovered(r), r.Owner, r.Revision, r.TempsRemoved, r.Recreated})
		return
	}
	if !recovered(r) {
		sess.Printf("nothing to recover\n")
	}
	for _, name := range r.Recreated {
		sess.Printf("recreated the missing directory %s/\n", name)
	}
	if r.Owner != nil {
		sess.Printf("%s\n", display.Printable((&holdfast.StaleLockError{Owner: *r.Owner}).Reason()))
		sess.Printf("recovered at revision %d\n", r.Revision)
	}
	if r.TempsRemoved > 0 {
		sess.Printf("removed %s\n", display.Plural(int64(r.TempsRemoved), "temporary file"))
	}
}
