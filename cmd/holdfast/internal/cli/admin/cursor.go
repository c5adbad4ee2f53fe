//go:build unix

package admin

import (
	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// CursorCommand returns the cursor command.
func CursorCommand(sess *session.Session) *cobra.Command {
	var text string
	cmd := &cobra.Command{
		Use:   "cursor QUEUE",
		Short: "Show or set a queue's cursor",
		Long: `Show or set a queue's cursor: up to 1 KiB of text in which a producer records
how far it has read its source. Exits with 1 if the queue has no cursor.`,
		Example: `  holdfast cursor updates
  holdfast cursor updates --set 1042`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			ctx := cmd.Context()
			if err := rules.CheckQueue(name); err != nil {
				return err
			}
			if !cmd.Flags().Changed("set") {
				return clierr.With(sess.WithReadOnly(ctx, func(s session.Store) error {
					text, err := s.Cursor(ctx, name)
					if err != nil {
						return err
					}
					if text == "" {
						sess.WarnMisspelled(ctx, s, name)
						return clierr.Nothingf("queue %s has no cursor", name)
					}
					printCursor(sess, name, text)
					return nil
				}), clierr.Details{Queue: name})
			}
			if err := rules.CheckCursor(text); err != nil {
				return err
			}
			return clierr.With(sess.WithChange(ctx, func(s session.Store) error {
				sess.WarnMisspelled(ctx, s, name)
				_, err := ops.Apply(ctx, s, queue.CursorChange{Queue: name, Cursor: text})
				if err != nil {
					return err
				}
				printCursorSet(sess, name, text)
				return nil
			}), clierr.Details{Queue: name})
		},
	}
	cmd.Flags().StringVar(&text, "set", "", "set the cursor to `TEXT`; empty text removes it")
	return cmd
}

// cursorLine is the JSON output of cursor.
type cursorLine struct {
	Queue  string `json:"queue"`
	Cursor string `json:"cursor"`
}

func printCursor(sess *session.Session, name, text string) {
	if sess.JSON {
		sess.PrintJSON(cursorLine{name, text})
		return
	}
	sess.Printf("%s\n", display.Printable(text))
}

func printCursorSet(sess *session.Session, name, text string) {
	sess.RecordChange("set", "the cursor of "+name)
	switch {
	case sess.JSON:
		sess.PrintJSON(cursorLine{name, text})
	case text == "":
		sess.Printf("removed the cursor of %s\n", name)
	default:
		sess.Printf("set the cursor of %s to %s\n", name, display.Printable(text))
	}
}
