//go:build unix

package copycmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/migrate"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

// options holds the command's flags.
type options struct {
	from, failed, queue   string
	sourceStopped, dryRun bool
	skip, abandon         bool
	remove, yes           bool
	locks                 []string
	claimBy               string

	goneLocks []string // entries of locks that are absent or were removed
}

// ImportV1Command returns the import-v1 command.
func ImportV1Command(sess *session.Session) *cobra.Command {
	var c options
	cmd := &cobra.Command{
		Use:   "import-v1 --from DIR --queue QUEUE --all-stopped",
		Short: "Import a v1 queue directory into this store",
		Long: `Import a queue directory written by Holdfast's v1 package or by the npm package
@openclaw/fs-safe. Pending entries stay pending, claimed entries are delivered
again, and entries in the --failed directory become failed messages. The old
files are kept until you run --remove-source.

First stop every program that uses the directory, and disable any service or
cron job that could restart one. Holdfast cannot check this, so you confirm it
with --all-stopped. Entries written later are never imported.

If the import is interrupted, run the same command to resume it, or --abandon to
undo it. The queue is read-only until then. See docs/guides/from-v1.md.`,
		Example: `  # Check every entry without changing anything.
  holdfast import-v1 --from outbox --failed dead --queue mail --dry-run
  # Import.
  holdfast import-v1 --from outbox --failed dead --queue mail --all-stopped
  # Later, delete the old files.
  holdfast import-v1 --from outbox --remove-source`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return clierr.Usagef("unexpected argument %q; pass directories with --from and --failed", args[0])
			}
			if err := checkImport(sess, &c, cmd.Flags().Changed); err != nil {
				return err
			}
			return explainError(sess, &c, runImport(cmd.Context(), sess, &c))
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&c.from, "from", "", "the v1 queue `DIR`")
	flags.StringVar(&c.failed, "failed", "", "also import the v1 failed `DIR`")
	flags.StringVar(&c.queue, "queue", "", "the `QUEUE` to import into")
	flags.BoolVar(&c.sourceStopped, "all-stopped", false, "confirm that nothing uses the v1 directory")
	flags.StringArrayVar(&c.locks, "remove-lock", nil, "remove the lock `FILE` of a dead process (repeatable)")
	flags.BoolVar(&c.dryRun, "dry-run", false, "check the entries without changing anything")
	flags.BoolVar(&c.skip, "skip-invalid", false, "skip entries that cannot be imported")
	flags.BoolVar(&c.abandon, "abandon", false, "undo an unfinished import")
	flags.BoolVar(&c.remove, "remove-source", false, "delete the old files after an import")
	flags.BoolVar(&c.yes, "yes", false, "do not prompt before --remove-source")
	flags.StringVar(&c.claimBy, "claim-by", "rename", "v1 recovery `METHOD`: rename or link")
	return cmd
}

// checkImport validates the flags and normalizes their paths.
func checkImport(sess *session.Session, c *options, given func(string) bool) error {
	modes := 0
	for _, on := range []bool{c.dryRun, c.abandon, c.remove} {
		if on {
			modes++
		}
	}
	switch {
	case modes > 1:
		return clierr.Usagef("use only one of --dry-run, --abandon and --remove-source")
	case c.from == "" && !c.abandon:
		return clierr.Usagef("--from is required")
	case c.queue == "" && !c.remove:
		return clierr.Usagef("--queue is required")
	case given("failed") && c.failed == "":
		return clierr.Usagef("--failed is empty; omit it if there is no failed directory")
	case c.claimBy != "rename" && c.claimBy != "link":
		return clierr.Usagef("--claim-by must be rename or link, not %q", c.claimBy)
	case (c.abandon || c.remove) && (c.skip || c.locks != nil):
		return clierr.Usagef("--skip-invalid and --remove-lock cannot be used with --abandon or --remove-source")
	case c.yes && !c.remove:
		return clierr.Usagef("--yes requires --remove-source")
	case c.remove && !c.yes && !sess.IsTerminal(sess.In):
		return clierr.Usagef("--remove-source requires --yes when there is no terminal to prompt on")
	}
	if c.queue != "" {
		if err := rules.CheckQueue(c.queue); err != nil {
			return err
		}
	}
	for _, dir := range []*string{&c.from, &c.failed} {
		if *dir == "" {
			continue
		}
		abs, err := filepath.Abs(*dir)
		if err != nil {
			return err
		}
		*dir = abs
	}
	for i, lock := range c.locks {
		if filepath.Base(lock) == lock {
			continue
		}
		abs, err := filepath.Abs(lock)
		if err != nil {
			return err
		}
		if filepath.Dir(abs) != c.from {
			return clierr.Usagef("--remove-lock: %s is not in %s", lock, c.from)
		}
		c.locks[i] = filepath.Base(lock)
	}
	for _, lock := range c.locks {
		if !v1.IsLockFile(lock) {
			return clierr.Usagef("--remove-lock: %s is not a transfer lock", lock)
		}
	}
	if !c.sourceStopped && modes == 0 {
		preview := *c
		preview.dryRun = true
		return clierr.With(clierr.Usagef("old programs may still be using the directory; stop them, disable their restart, and confirm "+
			"with --all-stopped, or start with a dry run"),
			clierr.Details{Queue: c.queue, Run: repeatCommand(sess, &preview)})
	}
	return nil
}

// migrateOptions converts the flags for package migrate. Recovery uses rename
// by default, which works without hard links and handles the leftovers of both
// claim methods.
func migrateOptions(sess *session.Session, c *options) migrate.Options {
	route := v1.RenameNoReplace
	if c.claimBy == "link" {
		route = v1.HardLink
	}
	o := migrate.Options{
		From: c.from, Failed: c.failed, Queue: c.queue, SourceStopped: c.sourceStopped, RemoveLocks: c.locks, DryRun: c.dryRun, SkipInvalid: c.skip,
		V1: &v1.Options{ClaimBy: route},
	}
	if !sess.JSON && sess.IsTerminal(sess.Stderr) {
		o.Progress = func(p migrate.Progress) { fmt.Fprintf(sess.Stderr, "\r%s: %d of %d\x1b[K", p.Phase, p.Done, p.Total) }
	}
	return o
}

func runImport(ctx context.Context, sess *session.Session, c *options) error {
	o := migrateOptions(sess, c)
	wipe := func() {
		if o.Progress != nil {
			fmt.Fprint(sess.Stderr, "\r\x1b[K")
		}
	}
	with := sess.WithStore
	if c.dryRun {
		with = sess.WithReadOnly
	}
	return with(ctx, func(s session.Store) error {
		st, ok := s.(session.FileStore)
		if !ok {
			return fmt.Errorf("import-v1 requires the file engine: %w", errors.ErrUnsupported)
		}
		switch {
		case c.abandon:
			rep, err := migrate.Abandon(ctx, st, o)
			if err != nil {
				return err
			}
			sess.RecordChange("abandoned", "import "+rep.Token)
			printAbandoned(sess, c, rep)
			return nil
		case c.remove:
			if !c.yes && !sess.Confirm(fmt.Sprintf("remove the imported files from %s?", c.from)) {
				return fmt.Errorf("nothing was removed from %s: %w", c.from, clierr.ErrDeclined)
			}
			r, err := migrate.RemoveSource(ctx, st, o)
			wipe()
			if r.Removed > 0 {
				sess.RecordChange("removed", display.Plural(int64(r.Removed), "file")+" from "+c.from)
			}
			if err == nil || r.Removed > 0 {
				printRemoval(sess, c, r)
			}
			return err
		}
		rep, err := migrate.Import(ctx, st, o)
		wipe()
		c.goneLocks = rep.LocksMissing
		if !c.dryRun {
			for _, l := range rep.LocksRemoved {
				c.goneLocks = append(c.goneLocks, l.File)
			}
		}
		if err != nil {
			printUnfinished(sess, rep)
			printProblems(sess, err)
			return stoppedImport(rep, err)
		}
		if !c.dryRun {
			sess.RecordChange("imported", display.Plural(int64(messages(rep)), "message")+" into "+c.queue)
		}
		printImport(sess, c, rep)
		return nil
	})
}

// messages returns the total number of messages in r.
func messages(r migrate.Report) int { return r.Claimed + r.Pending + r.Failed }

// stoppedImport adds the import's progress to a cancellation or full-disk
// error.
func stoppedImport(rep migrate.Report, err error) error {
	switch {
	case rep.Token == "" && clierr.Interrupted(err):
		return &clierr.StoppedError{Text: "interrupted while checking the entries; nothing was imported"}
	case rep.Token == "":
		return err
	case errors.Is(err, queue.ErrFull):
		return fmt.Errorf("%w; free some disk space, then resume the import", err)
	case !clierr.Interrupted(err):
		return err
	}
	return &clierr.StoppedError{Text: fmt.Sprintf("interrupted after adding %d of %d messages; none can be claimed until the import finishes", rep.Added, messages(rep))}
}
