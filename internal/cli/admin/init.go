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
		Long: `Create a store. Queues need no setup: they appear when you first use them.

A file store needs a new or empty directory that only you can write to. A SQLite
database is created if it is missing. A Redis or Valkey server must run with
appendonly yes, appendfsync always and maxmemory-policy noeviction.

If a process dies during a commit, a file store refuses writes until you run
"holdfast recover". Use --on-dead-owner recover to make that automatic. It is
the default under Termux, because Android often kills processes.`,
		Example: `  holdfast init --store ./jobs --on-dead-owner recover
  holdfast init --store sqlite:jobs.db
  holdfast init --store redis://localhost:6379`,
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
					o.OnDeadOwner, why = holdfast.AutoRecover, ", the default under Termux"
				}
			case string(holdfast.Stop), string(holdfast.AutoRecover):
				o.OnDeadOwner = holdfast.OnDeadOwner(onDeadOwner)
			default:
				return clierr.Usagef("--on-dead-owner %q: must be stop or recover", onDeadOwner)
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
				recovery := "automatic"
				if o.OnDeadOwner == holdfast.Stop {
					recovery = "manual"
				}
				sess.Printf("crash recovery is %s (on_dead_owner=%s%s)\n", recovery, o.OnDeadOwner, why)
				return nil
			}))
		},
	}
	cmd.Flags().BoolVar(&resume, "resume", false, "finish an interrupted init")
	cmd.Flags().StringVar(&onDeadOwner, "on-dead-owner", "", "`POLICY` after a crash during a commit: stop or recover")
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
		return fmt.Errorf("%s holds other data or a store of another version; choose another location: %w", sess.Location(), queue.ErrNotEmpty)
	}
	return err
}
