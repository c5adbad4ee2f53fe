//go:build unix

package admin

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// InitCommand returns the init command.
func InitCommand(sess *session.Session) *cobra.Command {
	c := &initCommand{Session: sess}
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
  holdfast init --store sqlite:jobs.db --if-not-exists
  holdfast init --store redis://localhost:6379`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.policy != "" && c.policy != string(holdfast.Stop) && c.policy != string(holdfast.AutoRecover) {
				return clierr.Usagef("--on-dead-owner %q: must be stop or recover", c.policy)
			}
			if err := salvage.CheckNotInFileStore("--store", sess.URL.Path()); err != nil {
				return err
			}
			ctx := cmd.Context()
			create := c.createDatabase
			if sess.IsFile() {
				create = c.createDirectory
			}
			err := create(ctx)
			if c.ifNotExists && errors.Is(err, queue.ErrExists) {
				return sess.ReadWithin(ctx, sess.ReadLockTimeout, func(s session.Store) error {
					c.print(s, "found", initLine{})
					return nil
				})
			}
			return sess.ExplainMissingParent(err)
		},
	}
	cmd.Flags().BoolVar(&c.ifNotExists, "if-not-exists", false, "if the store exists, leave it unchanged and succeed")
	cmd.Flags().BoolVar(&c.resume, "resume", false, "finish an interrupted init")
	cmd.Flags().StringVar(&c.policy, "on-dead-owner", "", "`POLICY` after a crash during a commit: stop or recover")
	return cmd
}

type initCommand struct {
	*session.Session
	ifNotExists, resume bool
	policy              string
}

// initLine is the JSON output of init.
type initLine struct {
	Dir         string `json:"dir,omitempty"`
	URL         string `json:"url,omitempty"`
	Store       string `json:"store"`
	OnDeadOwner string `json:"on_dead_owner,omitempty"`
	Resumed     bool   `json:"resumed"`
	Created     bool   `json:"created"`
}

func (c *initCommand) print(s session.Store, verb string, line initLine) {
	if line.Created {
		c.RecordChange(verb, "a store in "+c.Location())
	}
	if !c.JSON {
		c.Printf("%s a store in %s\n", verb, display.Printable(c.Location()))
		return
	}
	line.Dir = c.Dir
	line.Store = s.ID()
	if !c.IsFile() {
		line.URL = c.Location()
	}
	c.PrintJSON(line)
}

// createDirectory creates a file store.
func (c *initCommand) createDirectory(ctx context.Context) error {
	o := c.Options()
	why := ""
	o.OnDeadOwner = cmp.Or(holdfast.DeadOwnerPolicy(c.policy), holdfast.Stop)
	if c.policy == "" && c.InTermux() {
		o.OnDeadOwner = holdfast.AutoRecover
		why = ", the default under Termux"
	}
	create := c.Engine.Create
	verb := "created"
	if c.resume {
		create = c.Engine.Resume
		verb = "finished creating"
	}
	err := session.Use(ctx, create, c.Dir, o, func(s session.FileStore) error {
		if slices.Contains([]string{".db", ".sqlite", ".sqlite3"}, filepath.Ext(c.Dir)) {
			c.Note("directory", "this store is a directory; for a SQLite database, remove it and use %s", c.Suggest("--store sqlite:%s", c.Dir))
		}
		c.print(s, verb, initLine{OnDeadOwner: string(o.OnDeadOwner), Resumed: c.resume, Created: true})
		switch {
		case c.JSON:
		case o.OnDeadOwner == holdfast.Stop:
			c.Printf("crash recovery is manual (on_dead_owner=stop); to make it automatic, run: %s\n", c.Suggest("holdfast set on_dead_owner=recover {store}"))
		default:
			c.Printf("crash recovery is automatic (on_dead_owner=recover%s)\n", why)
		}
		return nil
	})
	if errors.Is(err, holdfast.ErrInterruptedInit) && c.ifNotExists && !c.resume && o.OnDeadOwner == holdfast.AutoRecover {
		c.resume = true // as OpenOrCreate does
		return c.createDirectory(ctx)
	}
	return err
}

// createDatabase creates a SQLite or Redis store.
func (c *initCommand) createDatabase(ctx context.Context) error {
	err := session.Use(ctx, storeurl.Create, c.URL.Raw(), c.StoreOptions(), func(s session.Store) error {
		c.print(s, "created", initLine{Created: true})
		return nil
	})
	if errors.Is(err, queue.ErrVersion) { // the same exit code as for a directory that is in use
		return clierr.Wrapf(queue.ErrNotEmpty, "%s holds other data or a store of another version; choose another location", c.Location())
	}
	return err
}
