//go:build unix

package inspect

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// ForgetCommand returns the forget command.
func ForgetCommand(sess *session.Session) *cobra.Command {
	cmd := eachMessage(sess, "forgotten", forget, &cobra.Command{
		Use:   "forget QUEUE [ID...]",
		Short: "Delete retained messages early",
		Long: `Delete finished messages and their outcomes before their retention ends. Give
either IDs or a filter. For failed messages, use "holdfast purge".`,
		Example: `  holdfast forget mail welcome-42
  holdfast forget mail --until 7d
  holdfast forget mail --until 0s`,
	})
	var selected SelectFlags
	selected.Add(cmd)
	forgetNamed := cmd.RunE
	cmd.Args = cobra.MinimumNArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		filtered := selected != SelectFlags{}
		switch {
		case !filtered && len(args) > 1:
			return forgetNamed(cmd, args)
		case !filtered || len(args) > 1 || cmd.Flags().Changed("generation"):
			return clierr.Usagef("give either IDs or a filter (--group, --kind, --since, --until); --until 0s selects all")
		}
		var f ops.Filter
		if err := cmp.Or(rules.CheckQueue(args[0]), selected.Apply(cmd, &f)); err != nil {
			return err
		}
		ctx := cmd.Context()
		return sess.WithChange(ctx, func(s session.Store) error {
			sess.WarnMisspelled(ctx, s, args[0])
			n, err := forgetAll(ctx, s, args[0], queue.ListOptions{Group: f.Group, Kind: f.Kind, Since: f.Since, Until: f.Until})
			if n > 0 {
				sess.RecordChange("forgotten", "messages of "+args[0])
			}
			if err != nil {
				return err
			}
			if sess.JSON {
				sess.PrintJSON(map[string]any{"queue": args[0], "forgotten": n})
			} else {
				sess.Printf("forgot %s of %s\n", display.Plural(n, "message"), args[0])
			}
			return nil
		})
	}
	return cmd
}

func forget(ctx context.Context, s session.Store, ref queue.Ref) (string, error) {
	_, err := ops.Apply(ctx, s, queue.ForgetChange{Ref: ref})
	return "forgotten", err
}

// forgetAll forgets the retained messages that o selects, with a commit for each
// page, and returns their number.
func forgetAll(ctx context.Context, s session.Store, name string, o queue.ListOptions) (n int64, _ error) {
	o.Limit = 500
	o.State = queue.Finished
	for {
		page, err := s.List(ctx, name, o)
		if err != nil {
			return n, err
		}
		var changes []queue.Change
		for _, e := range page.Entries {
			if e.State != queue.Failed {
				changes = append(changes, queue.ForgetChange{Ref: e.Ref()})
			}
		}
		if changes != nil {
			_, err = s.Update(ctx, changes...)
			_, err = ops.Resolve(ctx, s, err)
		}
		if errors.Is(err, queue.ErrNotFound) {
			continue // one has expired meanwhile, and the page will not list it again
		}
		if err != nil {
			return n, err
		}
		n += int64(len(changes))
		if page.Next == "" {
			return n, nil
		}
		o.After = page.Next
	}
}
