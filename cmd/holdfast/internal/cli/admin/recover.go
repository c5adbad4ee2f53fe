//go:build unix

package admin

import (
	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	holdfast "example.com/holdfast/v2"
)

// RecoverCommand returns the recover command.
func RecoverCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "recover",
		Short: "Unlock a store after a crash",
		Long: `Make a store writable again after a process died during a commit or a commit's
fsync failed. No accepted message is lost. It is safe to run at any time: it
waits for a running writer, and does nothing if no recovery is needed.`,
		Example: `  holdfast recover
  # Recover automatically from now on.
  holdfast set on_dead_owner=recover`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			return sess.WithChange(ctx, func(s session.Store) error {
				r, err := s.(session.FileStore).Recover(ctx)
				if err != nil {
					return err
				}
				if r.Owner != nil {
					sess.RecordChange("recovered", "the store in "+sess.Dir)
				}
				printRecovery(sess, r)
				return nil
			})
		},
	}
}

func printRecovery(sess *session.Session, r holdfast.Recovery) {
	switch {
	case sess.JSON:
		sess.PrintJSON(struct {
			Recovered    bool            `json:"recovered"`
			Owner        *holdfast.Owner `json:"owner"`
			Revision     uint64          `json:"revision"`
			TempsRemoved int             `json:"temps_removed"`
		}{r.Owner != nil, r.Owner, r.Revision, r.TempsRemoved})
	case r.Owner == nil:
		sess.Printf("nothing to recover\n")
	default:
		sess.Printf("%s\n", display.Printable((&holdfast.StaleLockError{Owner: *r.Owner}).Reason()))
		sess.Printf("recovered at revision %d\n", r.Revision)
	}
	if !sess.JSON && r.TempsRemoved > 0 {
		sess.Printf("removed %s\n", display.Plural(int64(r.TempsRemoved), "temporary file"))
	}
}
