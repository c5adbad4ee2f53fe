//go:build unix

package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// ShowCommand returns the show command.
func ShowCommand(sess *session.Session) *cobra.Command {
	var payload bool
	var generation string
	cmd := &cobra.Command{
		Use:   "show QUEUE ID",
		Short: "Show a message, its attempts and its payload",
		Long: `Show a message with its attempts, and what a pending one is waiting for. You can
shorten the ID of a live or failed one to any unique prefix or suffix. Other
messages are kept only for their retention; "holdfast outcome" has their results.

If the ID was enqueued again while it was processing, both generations are
shown.`,
		Example: `  holdfast show mail welcome-42
  holdfast show mail welcome-42 --payload > payload.json`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if payload && sess.JSON {
				return clierr.Usagef("use --payload or --json, not both")
			}
			if err := rules.CheckQueue(args[0]); err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				return WithID(ctx, sess, s, ForRead, args[0], args[1], func(id string) error {
					entries, err := entriesOf(ctx, s, args[0], id, generation)
					if err != nil {
						return err
					}
					if payload {
						return PrintPayload(sess, entries)
					}
					return PrintEntries(ctx, sess, s, args[0], entries)
				})
			})
		},
	}
	cmd.Flags().BoolVar(&payload, "payload", false, "print only the raw payload")
	cmd.Flags().StringVar(&generation, "generation", "", "show only this `GENERATION` of the ID")
	cmd.Flags().BoolVarP(&sess.Verbose, "verbose", "v", false, "also show the generation, storage location and fence")
	return cmd
}

// entriesOf returns the live generations of an ID or, if there are none, its
// failed ones and the one that ended last. generation may be a prefix, a suffix or empty.
func entriesOf(ctx context.Context, s session.Store, q, id, generation string) ([]queue.Entry, error) {
	skip := func(g string) bool { return !strings.HasPrefix(g, generation) && !strings.HasSuffix(g, generation) }
	entries, missing := s.Show(ctx, q, id)
	entries = slices.DeleteFunc(entries, func(e queue.Entry) bool { return skip(e.Generation) })
	if len(entries) > 0 || missing != nil && !errors.Is(missing, queue.ErrNotFound) && !errors.Is(missing, queue.ErrInvalid) {
		return entries, missing
	}
	found, err := Find(ctx, s, id, q)
	if err != nil {
		return nil, err
	}
	var refs []queue.Ref
	for _, out := range found {
		if !out.State.Live() && !skip(out.Ref.Generation) {
			refs = append(refs, out.Ref)
		}
	}
	if ref := (queue.Ref{Queue: q, ID: id, Generation: generation}); refs == nil && validate.Ref(ref) == nil {
		refs = append(refs, ref) // an earlier generation, named in full
	}
	for _, ref := range refs {
		e, err := s.ShowFinished(ctx, ref)
		if err == nil {
			entries = append(entries, e)
		} else if !errors.Is(err, queue.ErrNotFound) {
			return nil, err
		}
	}
	if len(entries) == 0 {
		return nil, cmp.Or(missing, clierr.Wrapf(queue.ErrNotFound, "%s %s has no generation %q", q, id, generation))
	}
	return entries, nil
}

// PrintPayload writes the raw payload of the first entry.
func PrintPayload(sess *session.Session, entries []queue.Entry) error {
	if e := entries[0]; len(e.Payload) == 0 { // an intact payload is never empty
		reason := strings.TrimPrefix(e.Error, "damaged payload: ")
		return clierr.With(fmt.Errorf("%s/%s: %w: %s", e.Queue, e.ID, queue.ErrDamaged, reason), clierr.Details{Queue: e.Queue, ID: e.ID, FailedName: e.FailedName, Namespace: e.Namespace})
	}
	sess.Out.Write(entries[0].Payload)
	if len(entries) > 1 {
		sess.Note("generations", "%s has another generation; for its payload add --generation %s", entries[0].ID, entries[1].Generation)
	}
	return nil
}

// PrintEntries prints entries with their payloads. Show and Peek do not report
// whether their read was confirmed, so it calls Status for that.
func PrintEntries(ctx context.Context, sess *session.Session, s session.Store, q string, entries []queue.Entry) error {
	st, err := session.Inspect(ctx, s, filestore.InspectOptions{Queues: []string{q}})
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
