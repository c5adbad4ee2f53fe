//go:build unix

package admin

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
)

// SetCommand returns the set command.
func SetCommand(sess *session.Session) *cobra.Command {
	var name string
	var accept bool
	cmd := &cobra.Command{
		Use:   "set [NAME=VALUE...]",
		Short: "Show or change queue limits and store settings",
		Long: `Change the given settings, or show them all. With --queue:

  concurrency=N          limit processing messages, across all workers
  rate=N/DURATION        limit claims to N in any such period
  group_concurrency=N    like concurrency, for each group; all get the same limit
  group_rate=N/DURATION  like rate, for each group
  max_pending=N          refuse enqueues beyond N pending messages
  retention=DURATION     keep finished messages and their attempts for this long
  failed_namespace=NAME  keep new failures in a separate namespace

The limits and the retention default to 0, which turns them off.

Without --queue (file engine only):

  on_dead_owner=stop|recover  whether crash recovery is manual or automatic

A clock that is earlier than the store's creation counts as wrong. If the clock
is right now and was ahead when the store was created, use --accept-clock.`,
		Example: `  holdfast set --queue mail
  holdfast set --queue mail rate=30/1s concurrency=4 retention=7d
  holdfast set on_dead_owner=recover`,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if accept {
				if len(args) > 0 || cmd.Flags().Changed("queue") {
					return clierr.Usagef("--accept-clock cannot be combined with settings or --queue")
				}
				return acceptClock(ctx, sess)
			}
			if cmd.Flags().Changed("queue") {
				return setQueue(ctx, sess, name, args)
			}
			if len(args) > 0 && rules.CheckQueue(args[0]) == nil && !slices.Contains(queueSettings, args[0]) && args[0] != "on_dead_owner" {
				return clierr.With(clierr.Usagef("a setting is NAME=VALUE; name a queue with --queue"), clierr.Details{Run: sess.Repeat(args[1:], "queue", args[0])})
			}
			for _, arg := range args {
				if err := applySetting(&filestore.Settings{}, arg); err != nil {
					return err
				}
			}
			if err := sess.RequireFile("set without --queue"); err != nil {
				return err
			}
			if len(args) == 0 {
				return sess.WithReadOnly(ctx, func(s session.Store) error {
					set, err := s.(session.FileStore).Settings(ctx)
					if err != nil {
						return err
					}
					printSettings(sess, set)
					return nil
				})
			}
			return sess.WithChange(ctx, func(s session.Store) error {
				set, err := s.(session.FileStore).Settings(ctx)
				if err != nil {
					return err
				}
				for _, arg := range args {
					if err := applySetting(&set, arg); err != nil {
						return err
					}
				}
				if _, err := ops.Resolve(ctx, s, s.(session.FileStore).Set(ctx, set)); err != nil {
					return err
				}
				sess.RecordChange("set", "on_dead_owner="+string(set.OnDeadOwner))
				printSettings(sess, set)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&name, "queue", "", "show or change the settings of this `QUEUE`")
	cmd.Flags().BoolVar(&accept, "accept-clock", false, "trust the clock although it is earlier than the store's creation")
	return cmd
}

func acceptClock(ctx context.Context, sess *session.Session) error {
	return sess.WithChange(ctx, func(s session.Store) error {
		if _, err := ops.Resolve(ctx, s, s.AcceptClock(ctx)); err != nil {
			return err
		}
		sess.RecordChange("accepted", "the clock")
		if sess.JSON {
			sess.PrintJSON(map[string]string{"result": "accepted"})
		} else {
			sess.Printf("accepted the clock\n")
		}
		return nil
	})
}

var queueSettings = []string{"failed_namespace", "retention", "max_pending", "concurrency", "rate", "group_concurrency", "group_rate"}

func applySetting(set *filestore.Settings, arg string) error {
	name, value, ok := strings.Cut(arg, "=")
	if slices.Contains(queueSettings, name) {
		return clierr.Usagef("%s is a queue setting; name the queue with --queue", name)
	}
	if !ok || name != "on_dead_owner" {
		return clierr.Usagef("unknown store setting %q; use on_dead_owner=stop or on_dead_owner=recover, or name a queue with --queue", arg)
	}
	switch v := filestore.DeadOwnerPolicy(value); v {
	case filestore.Stop, filestore.AutoRecover:
		set.OnDeadOwner = v
		return nil
	}
	return clierr.Usagef("on_dead_owner=%s: must be stop or recover", value)
}

func printSettings(sess *session.Session, set filestore.Settings) {
	if sess.JSON {
		sess.PrintJSON(set)
		return
	}
	sess.Printf("on_dead_owner=%s\n", set.OnDeadOwner)
}
