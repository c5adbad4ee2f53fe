//go:build unix

package copycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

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

type command struct {
	*session.Session
	from, to    storeurl.URL
	allStopped  bool
	restart     bool
	skipDamaged bool

	phase   transfer.Phase // of the last progress line
	printed time.Time
}

// CopyCommand returns the copy command.
func CopyCommand(sess *session.Session) *cobra.Command {
	c := &command{Session: sess}
	var from, to string
	cmd := &cobra.Command{
		Use:   "copy --from URL --to URL",
		Short: "Copy a store to another engine or location",
		Long: `Copy all queues and messages into a new store. Stop all producers and workers
first. The source is not changed. Processing messages become pending in the
copy.

The destination is created if it is missing, and cannot be used until the copy
has been verified. After an interruption, run the same command to resume.

To keep a password off the command line, put that URL in HOLDFAST_STORE and omit
its flag.`,
		Example: `  holdfast copy --from ./jobs --to redis://localhost:6379
  holdfast copy --from ./jobs --to sqlite:jobs.db --all-stopped`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.parseStores(from, to); err != nil {
				return err
			}
			if err := c.checkSeparate(); err != nil {
				return err
			}
			// Options has no read timeout: an unlocked read is not confirmed.
			sess.Select(c.from)
			return c.explain(sess.WithSource(cmd.Context(), func(source session.Store) error {
				return c.run(cmd.Context(), source)
			}), copyRemedies)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&from, "from", "", "the `URL` of the source")
	flags.StringVar(&to, "to", "", "the `URL` of the destination")
	flags.BoolVar(&c.allStopped, "all-stopped", false, "confirm that all clients of the source are stopped; required without a terminal")
	flags.BoolVar(&c.restart, "restart", false, "discard an unfinished copy in the destination instead of resuming it")
	skipDamagedFlag(cmd, &c.skipDamaged)
	return cmd
}

func (c *command) parseStores(from, to string) (err error) {
	if c.StoreFlag != "" || c.DirFlag != "" || from == "" && to == "" {
		return clierr.Usagef("name the stores with --from and --to")
	}
	c.from, err = c.parse("--from", from)
	if err != nil {
		return err
	}
	c.to, err = c.parse("--to", to)
	return err
}

// checkSeparate refuses two stores of which one would own files of the other,
// and a destination among the files of a third.
func (c *command) checkSeparate() error {
	from, to := session.OwnedPath(c.from), session.OwnedPath(c.to)
	toErr := salvage.CheckOutside("--to", to, from)
	fromErr := salvage.CheckOutside("--from", from, to)
	if toErr != nil && fromErr != nil {
		return clierr.Usagef("--from and --to name the same store")
	}
	return cmp.Or(toErr, fromErr, salvage.CheckNotInFileStore("--to", c.to.Path()))
}

func (c *command) parse(flag, text string) (u storeurl.URL, err error) {
	text = cmp.Or(text, c.Env("HOLDFAST_STORE"))
	if text == "" {
		return u, clierr.Usagef("%s is required", flag)
	}
	u, err = storeurl.Parse(text)
	if err != nil {
		return u, fmt.Errorf("%s: %w", flag, err)
	}
	return u, nil
}

func (c *command) run(ctx context.Context, source session.Store) error {
	switch {
	case c.allStopped:
	case !c.IsTerminal(c.In):
		return clierr.Usagef("stop all producers and workers of the source, then confirm that with --all-stopped")
	case !c.Confirm(fmt.Sprintf("are all producers and workers of %s stopped?", display.Printable(c.from.String()))):
		return fmt.Errorf("nothing was copied: %w", clierr.ErrDeclined)
	}
	c.AwaitLock(ctx, source)
	target, err := c.openTarget(ctx, false)
	if err != nil {
		return err
	}
	defer target.Close() // every commit is durable already

	report, err := transfer.Copy(ctx, source, target, transfer.Options{SkipDamaged: c.skipDamaged, Restart: c.restart, Progress: c.progress})
	if err != nil {
		return err
	}
	c.print(report)
	return nil
}

// openTarget selects the destination, and opens or creates it.
func (c *command) openTarget(ctx context.Context, forRestore bool) (queue.Store, error) {
	c.Select(c.to)
	target, err := openOrCreate(ctx, c.Session, forRestore)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, clierr.With(err, clierr.Details{Advice: "create the parent directory first"})
	}
	return target, err
}

// progress prints a line when a phase begins, and then every two seconds.
func (c *command) progress(phase transfer.Phase, done, total int64) {
	if phase == c.phase && c.Now().Sub(c.printed) < 2*time.Second {
		return
	}
	c.phase = phase
	c.printed = c.Now()
	if total == 0 {
		c.Note("progress", "%s: %s so far", phase, display.Plural(done, "message"))
	} else {
		c.Note("progress", "%s: %d of %s", phase, done, display.Plural(total, "message"))
	}
}

func (c *command) print(r transfer.Report) {
	if c.JSON {
		c.PrintJSON(r)
		return
	}
	verb := "copied"
	if r.AlreadyCopied {
		verb = "already copied"
	} else if r.Resumed {
		verb = "resumed, copied"
	}
	c.Printf("%s and verified %s: %d pending (%d had been processing), %d failed\n",
		verb, display.Plural(r.Queues, "queue"), r.Pending, r.Released, r.Failed)
	listSkipped(c.Out, r.Skipped)
	c.Printf("point your clients at %s; the source still holds the same messages, so do not use both\n", display.Printable(c.to.String()))
}

const resume = "run the same command again to resume"

// A remedy is the advice for an error. In a list, the first match wins.
type remedy struct {
	err    error
	advice string
}

var copyRemedies = append([]remedy{
	{transfer.ErrSourceChanged, "stop all clients of the source, then run the command again with --restart"},
	{transfer.ErrMismatch, "the destination is not usable; run the command again with --restart"},
	{queue.ErrImporting, "finish or abandon it with holdfast import-v1, then copy again"},
	{core.ErrMarker, "if another copy is running, let it finish"},
	{queue.ErrDamaged, skipAdvice},
	{queue.ErrNoStore, "check the URL"},
	{queue.ErrNotEmpty, "choose a new location for --to"},
}, interruptionRemedies(resume)...)

// interruptionRemedies returns the advice for errors after which the command can
// be repeated. again says how to repeat it.
func interruptionRemedies(again string) []remedy {
	return []remedy{
		{queue.ErrFull, "free some space, then " + again},
		{syscall.ENOSPC, "free some space, then " + again},
		{syscall.EDQUOT, "free some space, then " + again},
		{queue.ErrUncertain, again},
		{queue.ErrUnavailable, again},
		{context.Canceled, again},
	}
}

// explain attributes err to one of the stores and adds a remedy.
func (c *command) explain(err error, remedies []remedy) error {
	if _, ok := errors.AsType[*transfer.SourceError](err); ok {
		c.Select(c.from)
	}
	for _, r := range remedies {
		if errors.Is(err, r.err) {
			return clierr.With(err, clierr.Details{Advice: r.advice})
		}
	}
	return err
}
