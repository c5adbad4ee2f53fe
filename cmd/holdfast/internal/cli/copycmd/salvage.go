//go:build unix

package copycmd

import (
	"cmp"
	"context"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
)

// lostSuffix ends the default name of the lost-and-found file.
const lostSuffix = ".lost-and-found.ndjson"

// SalvageCommand returns the salvage command.
func SalvageCommand(sess *session.Session) *cobra.Command {
	c := &command{Session: sess}
	var from, to, lost, tables string
	cmd := &cobra.Command{
		Use:   "salvage --from URL --to URL",
		Short: "Move what is left of a damaged store into a new one",
		Long: `Build a new store from what can still be read of a damaged one. Stop all
producers and workers first. The source is not changed.

A message whose latest state is proven keeps it. One that may have been finished
or replaced becomes a doubtful failed message, which "reprocess --all" skips.
Payloads without a record, which include finished ones, and damaged files go to
a lost-and-found file. All queues start paused.

The destination is created if it is missing, and cannot be used until it has
been verified. After an interruption, run the same command to start over.

If the store is in your application's SQLite database, add --tables-from with
that file. The new database then has the application's tables too, and the
report ends with a command that puts it in the damaged one's place.

To keep a password off the command line, put that URL in HOLDFAST_STORE and omit
its flag.`,
		Example: `  holdfast salvage --from ./jobs --to ./jobs-new
  holdfast salvage --from sqlite:jobs.db --to sqlite:new.db --lost-and-found lost.ndjson
  holdfast salvage --from sqlite:app.db --to sqlite:new.db --tables-from app.db`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.parseStores(from, to); err != nil {
				return err
			}
			return c.explain(c.salvage(cmd.Context(), tables, cmp.Or(lost, cmp.Or(c.to.Path(), "holdfast")+lostSuffix)), salvageRemedies)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&from, "from", "", "the `URL` of the damaged store")
	flags.StringVar(&to, "to", "", "the `URL` of the new store")
	flags.StringVar(&lost, "lost-and-found", "", "write the lost-and-found file to `PATH` (default: the new store's path, or \"holdfast\", and "+lostSuffix+")")
	flags.StringVar(&tables, "tables-from", "", "also copy the application's own tables from the SQLite database `FILE`")
	return cmd
}

func (c *command) salvage(ctx context.Context, tables, lost string) error {
	if c.from.Raw() == c.to.Raw() {
		return clierr.Usagef("--to must be a new store, not the damaged one")
	}
	if err := cmp.Or(
		salvage.CheckOutside("--to", c.to.Path(), c.from.Path()),
		c.checkSeparate(),
		salvage.CheckLostPath("--lost-and-found", lost, c.from.Path()),
		salvage.CheckLostPath("--lost-and-found", lost, session.OwnedPath(c.to)),
	); err != nil {
		return err
	}
	var report transfer.SalvageReport
	var err error
	if tables == "" {
		report, err = c.fill(ctx, lost)
	} else {
		report, err = c.salvageWithTables(ctx, tables, lost)
	}
	if err != nil {
		return err
	}
	replace := ""
	if c.from.Engine() == storeurl.SQLite && salvage.SameFile(tables, c.from.Path()) {
		replace, err = replaceCommand(tables, c.to.Path())
		if err != nil {
			return err
		}
	}
	if c.JSON {
		c.PrintJSON(struct {
			transfer.SalvageReport
			File string `json:"lost_and_found_file"`
			Run  string `json:"run,omitempty"`
		}{report, lost, replace})
		return nil
	}
	c.printSalvage(report, lost)
	if replace != "" {
		c.Printf("resume each queue when you are ready; to put the new database in the old one's place, with all programs stopped, run: %s\n", display.Printable(replace))
		return nil
	}
	if c.from.Engine() == storeurl.SQLite && tables == "" {
		c.Printf("only the queues were copied; if the database has your own tables too, salvage it into another new one with --tables-from %s\n",
			display.Printable(display.ShellQuote(c.from.Path())))
	}
	c.Printf("resume each queue when you are ready, and point your clients at %s\n", display.Printable(c.to.String()))
	return nil
}

// fill salvages the source into the destination, and closes both.
func (c *command) fill(ctx context.Context, lost string) (transfer.SalvageReport, error) {
	c.Select(c.from)
	source, err := storeurl.OpenDamaged(ctx, c.from.Raw(), c.StoreOptions())
	if err != nil {
		return transfer.SalvageReport{}, err
	}
	defer source.Close() // only read
	target, err := c.openTarget(ctx, true)
	if err != nil {
		return transfer.SalvageReport{}, err
	}
	defer target.Close() // every commit is durable already
	return transfer.Salvage(ctx, source, target, lost, transfer.Options{Progress: c.progress})
}

// shownDamage is the number of defects that are printed. JSON output has all.
const shownDamage = 10

func (c *command) printSalvage(r transfer.SalvageReport, lost string) {
	for _, line := range r.Damage[:min(shownDamage, len(r.Damage))] {
		c.Printf("damaged: %s\n", display.Printable(line))
	}
	if more := len(r.Damage) - shownDamage; more > 0 {
		c.Printf("and %d more; --json lists all\n", more)
	}
	c.Printf("kept their state: %d pending (%d had been processing), %d failed, %d retained\n", r.Proven.Pending, r.Proven.Released, r.Proven.Failed, r.Proven.Retained)
	if r.Proven.Removed > 0 {
		c.Printf("left out: %s that had been cleared or cancelled\n", display.Plural(r.Proven.Removed, "message"))
	}
	c.Printf("doubtful, now failed: %s that may have been finished or replaced\n", display.Plural(r.Doubtful, "message"))
	if r.FailedParents > 0 {
		c.Printf("failed for a doubtful or lost child: %s\n", display.Plural(r.FailedParents, "parent"))
	}
	c.Printf("lost and found: %s without a record (finished ones too), %s, %s without a payload, %s\n",
		display.Plural(r.Lost.Payloads, "payload"), display.Plural(r.Lost.Objects, "damaged object"),
		display.Plural(r.Lost.Messages, "message"), display.Plural(r.Lost.Schedules, "doubtful schedule"))
	c.Printf("  in %s\n", display.Printable(lost))
	if r.MayLackMessages {
		c.Printf("unfinished messages may be missing from the new store; look for their payloads in that file\n")
	}
	if r.MayLackQueues {
		c.Printf("whole queues may be missing; configure and pause any that is not listed here before you start its workers\n")
	}
	for _, q := range r.Queues {
		notes := []string{q.Name + " is paused"}
		if q.WasPaused {
			notes = append(notes, "it was paused before")
		}
		if q.Doubtful {
			notes = append(notes, "check its settings and cursor")
		}
		c.Printf("%s\n", strings.Join(notes, "; "))
	}
	if r.Doubtful+r.FailedParents > 0 {
		c.Printf("review the failed messages: %s\n", c.Suggest("holdfast ls --state failed {store}"))
	}
	if len(r.Damage) > 0 {
		c.Printf("keep the damaged store until you know that nothing you need is missing\n")
	}
}

const startOver = "run the same command again"

var salvageRemedies = append([]remedy{
	{transfer.ErrInUse, "stop all clients of the source, then " + startOver},
	{transfer.ErrMismatch, "the destination is not usable; check its disk, then " + startOver},
	{core.ErrCopying, "salvage the store that it was being filled from"},
	{core.ErrMarker, "if another salvage is running, let it finish"},
	{queue.ErrCorrupt, "restore a backup"},
	{queue.ErrNoStore, "check the URL"},
	{queue.ErrNotEmpty, "choose a new location for --to"},
	{fs.ErrExist, "move it away, or choose another path with --lost-and-found"},
}, interruptionRemedies(startOver)...)
