//go:build unix

package admin

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	"example.com/holdfast/queue/storeurl"
	holdfast "example.com/holdfast/v2"
)

// InitCommand returns the init command.
func InitCommand(sess *session.Session) *cobra.Command {
	var resume bool
	var onDeadOwner string
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Create a store",
		Long: `Create a store. The directory of a file store is made if it is missing, and else
must be empty and yours alone (mode 0700). A SQLite database is created if it is
missing. A Redis or Valkey server must be running, with appendonly yes, appendfsync
always and maxmemory-policy noeviction.

--on-dead-owner is what a program does when it finds that another was killed
inside a commit: stop, until "holdfast recover" is run; or recover, which is that
consent given in advance. Without the flag it is stop, and recover under Termux,
where Android kills programs at will. "holdfast set" changes it later.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !sess.IsFile() {
				return sess.ExplainMissingParent(initDatabase(cmd.Context(), sess))
			}
			o := sess.Options()
			why := ""
			switch onDeadOwner {
			case "":
				o.OnDeadOwner = holdfast.Stop
				if sess.InTermux() {
					o.OnDeadOwner, why = holdfast.AutoRecover, " (chosen because this is Termux)"
				}
			case string(holdfast.Stop), string(holdfast.AutoRecover):
				o.OnDeadOwner = holdfast.OnDeadOwner(onDeadOwner)
			default:
				return clierr.Usagef("--on-dead-owner %q: want stop or recover", onDeadOwner)
			}
			create, verb := sess.Engine.Create, "created"
			if resume {
				create, verb = sess.Engine.Resume, "finished creating"
			}
			return sess.ExplainMissingParent(session.Use(cmd.Context(), create, sess.Dir, o, func(s session.FileStore) error {
				sess.RecordChange(verb, "a store in "+sess.Dir)
				if slices.Contains([]string{".db", ".sqlite", ".sqlite3"}, filepath.Ext(sess.Dir)) {
					sess.Note("directory", "this store is a directory; for a SQLite database, remove it and use --store %s", display.ShellQuote("sqlite:"+sess.Dir))
				}
				if sess.JSON {
					sess.PrintJSON(struct {
						Dir         string               `json:"dir"`
						Store       string               `json:"store"`
						OnDeadOwner holdfast.OnDeadOwner `json:"on_dead_owner"`
						Resumed     bool                 `json:"resumed"`
					}{sess.Dir, s.ID(), o.OnDeadOwner, resume})
					return nil
				}
				sess.Printf("%s a store in %s\n", verb, display.Printable(sess.Dir))
				sess.Printf("on_dead_owner is %s%s\n", o.OnDeadOwner, why)
				return nil
			}))
		},
	}
	cmd.Flags().BoolVar(&resume, "resume", false, "finish a creation that was interrupted")
	cmd.Flags().StringVar(&onDeadOwner, "on-dead-owner", "", "stop or recover")
	return cmd
}

// initDatabase creates a SQLite or Redis store.
func initDatabase(ctx context.Context, sess *session.Session) error {
	err := session.Use(ctx, storeurl.Create, sess.URL.Raw(), nil, func(s session.Store) error {
		sess.RecordChange("created", "a store in "+sess.Location())
		if sess.JSON {
			sess.PrintJSON(map[string]string{"url": sess.Location(), "store": s.ID()})
		} else {
			sess.Printf("created a store in %s\n", display.Printable(sess.Location()))
		}
		return nil
	})
	if errors.Is(err, queue.ErrVersion) { // the same exit code as for a directory that is in use
		return fmt.Errorf("%s: other data or another version's store is there; choose another location: %w", sess.Location(), queue.ErrNotEmpty)
	}
	return err
}
