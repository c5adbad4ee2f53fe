//go:build unix

package inspect

import (
	"context"
	"errors"
	"slices"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

// Find looks up an exact ID in the given queues, or in all.
func Find(ctx context.Context, s session.Store, id string, queues ...string) ([]queue.Outcome, error) {
	st, err := s.Status(ctx, queue.StatusOptions{Queues: queues})
	if err != nil {
		return nil, err
	}
	found, err := ops.Find(ctx, s, st, id)
	return slices.DeleteFunc(found, func(o queue.Outcome) bool { return o.Ref.ID != id }), err
}

// Redirect rewords err, the refusal of a message that is in the wrong state for
// the running command, and suggests the command that the user probably wants.
func Redirect(sess *session.Session, out queue.Outcome, err error) error {
	q, id := out.Ref.Queue, out.Ref.ID
	running := func(names ...string) bool {
		return slices.Contains(names, strings.TrimPrefix(sess.Command, "holdfast "))
	}
	again := running("retry", "release", "reprocess", "run-now", "load")
	command := "show"
	switch failed := out.FailedName != ""; {
	case failed && again:
		command = "reprocess"
	case failed && running("cancel"):
		command = "purge"
	case failed:
	case !out.State.Live():
		command = "outcome"
	case running("purge"):
		command = "cancel"
	case out.State == queue.Scheduled && again:
		command = "run-now"
	case out.State != queue.Processing && running("ack", "fail"):
		command = "load"
	}
	state := "is " + string(out.State)
	run := sess.Suggest("holdfast "+command+" %s %s {store}", q, id)
	if out.FailedName != "" {
		state = "has failed"
		if command != "show" { // the ID may have other failures
			run = sess.Suggest("holdfast "+command+" %s %s --generation %s {store}", q, id, out.Ref.Generation)
		}
		if out.FailedName != id {
			state += " as " + out.FailedName
		}
		if out.Namespace != "" {
			state += " in namespace " + out.Namespace
		}
	} else if out.State == queue.Failed {
		state = "has failed and was purged"
	}
	return clierr.With(clierr.Wrapf(err, "%s %s %s", q, id, state),
		clierr.Details{Queue: q, ID: id, FailedName: out.FailedName, Namespace: out.Namespace, Run: run})
}

// ExplainMissing adds a suggested command to queue.ErrNotFound if the message
// has finished or its queue's name looks misspelled. Otherwise it says whether the
// queue does not exist or retains nothing.
func ExplainMissing(ctx context.Context, sess *session.Session, s session.Store, ref queue.Ref, err error) error {
	if !errors.Is(err, queue.ErrNotFound) || clierr.DetailsOf(err).Run != "" {
		return err
	}
	found, _ := Find(ctx, s, ref.ID, ref.Queue) // err is right without a hint
	if len(found) > 0 && !found[0].State.Live() {
		return Redirect(sess, found[0], err)
	}
	if similar := session.SimilarQueue(ctx, s, ref.Queue); similar != "" {
		return clierr.With(clierr.Wrapf(err, "queue %s does not exist; did you mean %s?", ref.Queue, similar),
			clierr.Details{Run: sess.Suggest("holdfast show %s %s {store}", similar, ref.ID)})
	}
	if isUnknownQueue(ctx, s, ref.Queue) {
		return clierr.Wrapf(err, "queue %s does not exist", ref.Queue)
	}
	if len(found) == 0 {
		// The error of Show mentions a missing retention.
		if _, showErr := s.Show(ctx, ref); errors.Is(showErr, queue.ErrNotFound) {
			return clierr.Wrapf(err, "%v", showErr)
		}
	}
	return err
}

// isUnknownQueue reports whether a queue does not exist. It is false on error.
func isUnknownQueue(ctx context.Context, s session.Store, name string) bool {
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{name}})
	return err == nil && st.Queues[name] == queue.QueueStatus{}
}
