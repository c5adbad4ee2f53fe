//go:build unix

package admin

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/session"
	holdfast "example.com/holdfast/v2"
)

// SetCommand returns the set command.
func SetCommand(sess *session.Session) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "set [NAME=VALUE...]",
		Short: "Show the settings of the store or of a queue, or change them",
		Long: `Show the settings that are kept in the store, or change them.

on_dead_owner=stop|recover  what a program does when it finds that another was
                            killed inside a commit (file engine only)

With --queue those of one queue:

failed_namespace=NAME       where messages of the queue that fail from now on are
                            kept; queues with the same one share its failed names.
                            Empty: the store's common one
retention=DURATION          how long outcomes and results are kept
concurrency=N               the most messages in processing, across all workers
rate=N/DURATION             the most messages claimed in any such period

The value 0 turns off one of the last three, and is their default. Settings that are
not named are written back as they were read, so run one such command at a time.

  holdfast set --queue chat rate=30/1s concurrency=4 retention=24h`,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if cmd.Flags().Changed("queue") {
				return setQueue(ctx, sess, name, args)
			}
			for _, arg := range args {
				if err := applySetting(&holdfast.Settings{}, arg); err != nil {
					return err
				}
			}
			if err := sess.RequireFile("set without --queue"); err != nil {
				return err
			}
			if len(args) == 0 {
				return sess.WithReadOnly(ctx, func(s session.Store) error {
					set, err := s.(session.FileStore).Settings(ctx)
					if err == nil {
						printSettings(sess, set)
					}
					return err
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
				if _, err := session.Resolve(ctx, s, s.(session.FileStore).Set(ctx, set)); err != nil {
					return err
				}
				sess.RecordChange("set", "on_dead_owner="+string(set.OnDeadOwner))
				printSettings(sess, set)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&name, "queue", "", "show or change the settings of this queue")
	return cmd
}

func applySetting(set *holdfast.Settings, arg string) error {
	name, value, ok := strings.Cut(arg, "=")
	if slices.Contains([]string{"failed_namespace", "retention", "concurrency", "rate"}, name) {
		return clierr.Usagef("%s is a setting of a queue: add --queue QUEUE", name)
	}
	if !ok || name != "on_dead_owner" {
		return clierr.Usagef("%q: want on_dead_owner=stop or on_dead_owner=recover", arg)
	}
	switch v := holdfast.OnDeadOwner(value); v {
	case holdfast.Stop, holdfast.AutoRecover:
		set.OnDeadOwner = v
		return nil
	}
	return clierr.Usagef("on_dead_owner=%s: want stop or recover", value)
}

func printSettings(sess *session.Session, set holdfast.Settings) {
	if sess.JSON {
		sess.PrintJSON(set)
		return
	}
	sess.Printf("on_dead_owner=%s\n", set.OnDeadOwner)
}
