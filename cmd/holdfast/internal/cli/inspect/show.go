//go:build unix

package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	var selected showFlags
	cmd := &cobra.Command{
		Use:   "show [QUEUE] ID",
		Short: "Show a message, its attempts and its payload",
		Long: `Show a message in any state with its attempts, its error, and what a pending one
is waiting for. You can shorten the ID of a live or failed one to any unique
prefix or suffix. Other messages are kept only for their retention; "holdfast
outcome" has their results.

If the ID was enqueued again while it was processing or after it failed, all
generations are shown. Without a QUEUE, ID is a NAME from "holdfast ls --state
failed".`,
		Example: `  holdfast show mail welcome-42
  holdfast show mail welcome-42 --payload > payload.json`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if payload && sess.JSON {
				return clierr.Usagef("use --payload or --json, not both")
			}
			if len(args) == 2 {
				if err := rules.CheckQueue(args[0]); err != nil {
					return err
				}
			}
			selected.onlyFailed = cmd.Flags().Changed("namespace")
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				entries, err := selected.lookUp(ctx, sess, s, args)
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
	cmd.Flags().StringVar(&selected.generation, "generation", "", "show only this `GENERATION` of the ID")
	cmd.Flags().StringVar(&selected.namespace, "namespace", "", "only a failed message in this `NAMESPACE`")
	cmd.Flags().BoolVarP(&sess.Verbose, "verbose", "v", false, "also show the generation, storage location and fence")
	return cmd
}

// showFlags selects among the generations of an ID.
type showFlags struct {
	generation string // a prefix, a suffix or empty
	namespace  string
	onlyFailed bool // --namespace was given
}

func (f showFlags) selects(generation, failedName, namespace string) bool {
	if f.onlyFailed && (failedName == "" || namespace != f.namespace) {
		return false
	}
	return strings.HasPrefix(generation, f.generation) || strings.HasSuffix(generation, f.generation)
}

// lookUp returns the messages that the operands name, with their payloads.
func (f showFlags) lookUp(ctx context.Context, sess *session.Session, s session.Store, args []string) (entries []queue.Entry, err error) {
	if len(args) == 2 {
		err = WithID(ctx, sess, s, ForRead, args[0], args[1], func(id string) (err error) {
			entries, err = f.entriesOf(ctx, s, args[0], id)
			return err
		})
		return entries, err
	}
	err = WithFailed(ctx, sess, s, ForRead, f.namespace, args[0], func(name string) error {
		e, err := ops.Named(ctx, s, f.namespace, name)
		if err != nil {
			return err
		}
		if !f.selects(e.Generation, e.FailedName, e.Namespace) {
			return clierr.Wrapf(queue.ErrNotFound, "%s has no generation %q", name, f.generation)
		}
		e, err = s.Show(ctx, e.Ref())
		entries = []queue.Entry{e}
		return err
	})
	return entries, err
}

// entriesOf returns the live generations of an ID in delivery order or, if there
// are none, the one that ended last. Its failed generations follow.
func (f showFlags) entriesOf(ctx context.Context, s session.Store, q, id string) ([]queue.Entry, error) {
	found, err := Find(ctx, s, id, q)
	if err != nil {
		return nil, err
	}
	if len(found) > 1 && found[1].State.Live() { // Find returns the newest first
		found[0], found[1] = found[1], found[0]
	}
	var refs []queue.Ref
	for _, out := range found {
		if f.selects(out.Ref.Generation, out.FailedName, out.Namespace) {
			refs = append(refs, out.Ref)
		}
	}
	if refs == nil { // an earlier generation, or none
		refs = append(refs, queue.Ref{Queue: q, ID: id, Generation: f.generation})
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
		case f.selects(e.Generation, e.FailedName, e.Namespace):
			entries = append(entries, e)
		}
	}
	switch {
	case len(entries) > 0:
		return entries, nil
	case f.generation != "" && len(found) > 0:
		return nil, clierr.Wrapf(queue.ErrNotFound, "%s %s has no generation %q", q, id, f.generation)
	}
	return nil, cmp.Or(missing, clierr.Wrapf(queue.ErrNotFound, "%s %s has not failed in namespace %q", q, id, f.namespace))
}

// printPayload writes the raw payload of the first entry.
func printPayload(sess *session.Session, entries []queue.Entry) error {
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
		printEntry(sess, e, st.Confirmed)
	}
	return nil
}
