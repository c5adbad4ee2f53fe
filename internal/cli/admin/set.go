//go:build unix

package admin

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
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
                            Empty: the store's common one`,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if cmd.Flags().Changed("queue") {
				return setQueue(ctx, sess, name, args)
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
			for _, arg := range args {
				if err := applySetting(&holdfast.Settings{}, arg); err != nil {
					return err
				}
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
	if name == "failed_namespace" {
		return clierr.Usagef("failed_namespace is a setting of a queue: add --queue QUEUE")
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

// setQueue shows the settings of one queue, or changes them.
func setQueue(ctx context.Context, sess *session.Session, name string, args []string) error {
	if err := queue.CheckQueue(name); err != nil {
		return err
	}
	if len(args) == 0 {
		return sess.WithReadOnly(ctx, func(s session.Store) error {
			st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{name}})
			if err == nil {
				printQueueSettings(sess, name, st.Queues[name].FailedNamespace)
			}
			return err
		})
	}
	space := ""
	for _, arg := range args {
		field, value, ok := strings.Cut(arg, "=")
		if !ok || field != "failed_namespace" {
			return clierr.Usagef("%q: want failed_namespace=NAME", arg)
		}
		if err := queue.CheckNamespace(value); err != nil {
			return err
		}
		space = value
	}
	return clierr.With(sess.WithChange(ctx, func(s session.Store) error {
		_, err := session.Resolve(ctx, s, s.SetFailedNamespace(ctx, name, space))
		if err == nil {
			sess.RecordChange("set", "failed_namespace="+space+" of "+name)
			printQueueSettings(sess, name, space)
		}
		return err
	}), clierr.Details{Queue: name})
}

func printQueueSettings(sess *session.Session, name, space string) {
	if sess.JSON {
		sess.PrintJSON(struct {
			Queue string `json:"queue"`
			Space string `json:"failed_namespace"`
		}{name, space})
		return
	}
	sess.Printf("failed_namespace=%s\n", space)
}
