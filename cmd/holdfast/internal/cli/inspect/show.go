//go:build unix

package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// ShowCommand returns the show command.
func ShowCommand(sess *session.Session) *cobra.Command {
	var payload bool
	var generation string
	cmd := &cobra.Command{
		Use:   "show QUEUE ID",
		Short: "Show a message, its attempts and its payload",
		Long: `Show a message in any state with its attempts, its error, and what a pending one
is waiting for. You can shorten the ID of a live or failed one to any unique
prefix or suffix. Other messages are kept only for their retention; "holdfast
outcome" has their results.

If the ID was enqueued again while it was processing or after it failed, all
generations are shown.`,
		Example: `  holdfast show mail welcome-42
  holdfast show mail welcome-42 --payload > payload.json`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if payload && sess.JSON {
				return clierr.Usagef("use --payload or --json, not both")
			}
			if len(args) == 1 {
				return clierr.With(clierr.Usagef("give a queue and an ID"), clierr.Details{Run: sess.Suggest("holdfast ls --match %s {store}", args[0])})
			}
			if err := rules.CheckQueue(args[0]); err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				var entries []queue.Entry
				err := WithID(ctx, sess, s, ForRead, args[0], args[1], func(id string) (err error) {
					entries, err = entriesOf(ctx, sess, s, queue.Ref{Queue: args[0], ID: id, Generation: generation})
					return err
				})
				if err != nil {
					return err
				}
				if payload {
					return printPayload(sess, entries)
				}
				return printEntries(ctx, sess, s, entries[0].Queue, entries)
			})
		},
	}
	cmd.Flags().BoolVar(&payload, "payload", false, "print only the raw payload")
	cmd.Flags().StringVar(&generation, "generation", "", "show only this `GENERATION` of the ID")
	cmd.Flags().BoolVarP(&sess.Verbose, "verbose", "v", false, "also show the generation, storage location and fence")
	return cmd
}

// entriesOf returns the live generations of an ID in delivery order or, if there
// are none, the one that ended last. Its failures follow, newest first.
// ref.Generation may be a prefix or a suffix.
func entriesOf(ctx context.Context, sess *session.Session, s session.Store, ref queue.Ref) ([]queue.Entry, error) {
	found, err := Find(ctx, s, ref.ID, ref.Queue)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(o queue.Outcome) bool { return o.State == queue.Failed })
	if len(found) > 1 && found[1].State.Live() { // Find returns the newest first
		found[0], found[1] = found[1], found[0]
	}
	failures, err := ops.Failures(ctx, s, ref.Queue, ref.ID, len(found) == 0)
	if err != nil {
		return nil, err
	}
	var refs []queue.Ref
	for _, out := range found {
		refs = append(refs, out.Ref)
	}
	for _, e := range failures {
		refs = append(refs, e.Ref())
	}
	known := len(refs) > 0
	refs = slices.DeleteFunc(refs, func(r queue.Ref) bool {
		return !strings.HasPrefix(r.Generation, ref.Generation) && !strings.HasSuffix(r.Generation, ref.Generation)
	})
	if len(refs) == 0 { // an earlier generation, or none
		refs = append(refs, ref)
	}
	var entries []queue.Entry
	var missing error
	for _, ref := range refs {
		e, err := s.Show(ctx, ref)
		switch {
		case errors.Is(err, queue.ErrNotFound):
			missing = err
		case err != nil:
			return nil, err
		default:
			entries = append(entries, e)
		}
	}
	switch {
	case len(entries) > 0:
		return entries, nil
	case ref.Generation != "" && known:
		return nil, clierr.With(clierr.Wrapf(queue.ErrNotFound, "%s %s has no generation %q", ref.Queue, ref.ID, ref.Generation),
			clierr.Details{Run: sess.Suggest("holdfast show %s %s --verbose {store}", ref.Queue, ref.ID)})
	}
	return nil, missing
}

// Generations lists the generations of the first few entries.
func Generations(entries []queue.Entry) string {
	var words []string
	for _, e := range entries[:min(len(entries), maxCandidates)] {
		words = append(words, e.Generation)
	}
	if len(entries) > maxCandidates {
		words = append(words, "and more")
	}
	return strings.Join(words, " ")
}

// printPayload writes the raw payload of the first entry.
func printPayload(sess *session.Session, entries []queue.Entry) error {
	if e := entries[0]; len(e.Payload) == 0 { // an intact payload is never empty
		reason := strings.TrimPrefix(e.Error, "damaged payload: ")
		return clierr.With(fmt.Errorf("%s/%s: %w: %s", e.Queue, e.ID, queue.ErrDamaged, reason), clierr.Details{Queue: e.Queue, ID: e.ID, FailedName: e.FailedName, Namespace: e.Namespace})
	}
	sess.Out.Write(entries[0].Payload)
	if len(entries) == 2 {
		sess.Note("generations", "%s has another generation; for its payload add --generation %s", entries[0].ID, entries[1].Generation)
	} else if len(entries) > 2 {
		sess.Note("generations", "%s has other generations; for a payload add --generation with one of: %s", entries[0].ID, Generations(entries[1:]))
	}
	return nil
}

// printEntries prints entries with their payloads. Show and Peek do not report
// whether their read was confirmed, so it calls Status for that.
func printEntries(ctx context.Context, sess *session.Session, s session.Store, q string, entries []queue.Entry) error {
	st, err := session.Inspect(ctx, s, filestore.InspectOptions{Queues: []string{q}})
	if err != nil {
		return err
	}
	sess.WarnUnconfirmed(ctx, st.Confirmed, st.Owner)
	for _, e := range entries {
		if !sess.JSON && e.State == queue.Ready && st.Queues[q].Importing {
			e.State = importing
		}
		printEntry(sess, e, st.Confirmed, len(entries) > 1 && entries[0].ID == entries[1].ID)
	}
	return nil
}
