//go:build unix

package inspect

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// ShowCommand returns the show command.
func ShowCommand(sess *session.Session) *cobra.Command {
	var payload bool
	var generation string
	cmd := &cobra.Command{
		Use:   "show QUEUE ID",
		Short: "Show one message",
		Long: `Show one message. An ID may have two live generations: one that was claimed, and a
newer one that waits behind it. Both are shown, the older first. With --payload
exactly the bytes of one payload are printed and nothing else: the older one's, or
that of --generation. The ID may be shortened to what it alone begins or ends with.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if payload && sess.JSON {
				return clierr.Usagef("--payload prints bytes; with --json the payload is in the line")
			}
			if err := queue.CheckQueue(args[0]); err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				return WithID(ctx, sess, s, ForRead, args[0], args[1], func(id string) error {
					entries, err := s.Show(ctx, args[0], id)
					if err != nil {
						return err
					}
					if generation != "" {
						if entries = ofGeneration(entries, generation); len(entries) == 0 {
							return fmt.Errorf("%s has no live generation %q: %w", id, generation, queue.ErrNotFound)
						}
					}
					if payload {
						return PrintPayload(sess, entries)
					}
					return PrintEntries(ctx, sess, s, args[0], entries)
				})
			})
		},
	}
	cmd.Flags().BoolVar(&payload, "payload", false, "print exactly the payload's bytes and nothing else")
	cmd.Flags().StringVar(&generation, "generation", "", "only this generation")
	cmd.Flags().BoolVarP(&sess.Verbose, "verbose", "v", false, "show generation, object and fence too")
	return cmd
}

func ofGeneration(entries []queue.Entry, generation string) []queue.Entry {
	var fit []queue.Entry
	for _, e := range entries {
		if strings.HasPrefix(e.Generation, generation) || strings.HasSuffix(e.Generation, generation) {
			fit = append(fit, e)
		}
	}
	return fit
}

// PrintPayload writes the raw payload of the first entry.
func PrintPayload(sess *session.Session, entries []queue.Entry) error {
	if e := entries[0]; len(e.Payload) == 0 { // an intact payload is never empty
		reason := strings.TrimPrefix(e.LastError, "damaged payload: ")
		return clierr.With(fmt.Errorf("%s/%s: %w: %s", e.Queue, e.ID, queue.ErrDamaged, reason), clierr.Details{Queue: e.Queue, ID: e.ID, FailedName: e.FailedName})
	}
	sess.Out.Write(entries[0].Payload)
	if len(entries) > 1 {
		sess.Note("generations", "%s has a newer generation too; for its payload add --generation %s", entries[0].ID, entries[1].Generation)
	}
	return nil
}

// PrintEntries prints entries with their payloads. Show and Peek do not report
// whether their read was confirmed, so it calls Status for that.
func PrintEntries(ctx context.Context, sess *session.Session, s session.Store, q string, entries []queue.Entry) error {
	st, err := session.Inspect(ctx, s, holdfast.InspectOptions{Queues: []string{q}})
	if err != nil {
		return err
	}
	sess.WarnUnconfirmed(ctx, st.Confirmed, st.Owner)
	for _, e := range entries {
		if !sess.JSON && e.State == queue.Ready && st.Queues[q].Importing {
			e.State = importing
		}
		printEntry(sess, e, st.Confirmed)
	}
	return nil
}
