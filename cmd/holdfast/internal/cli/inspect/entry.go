//go:build unix

package inspect

import (
	"cmp"
	"context"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// PageSize is the number of entries requested per page.
const PageSize = 5000

// EachLive visits a queue's live messages in enqueue order. An empty state
// selects all of them.
func EachLive(ctx context.Context, s session.Store, q string, state queue.State, visit func(queue.Entry)) error {
	return eachInState(ctx, s, q, cmp.Or(state, queue.Live), visit)
}

func eachInState(ctx context.Context, s session.Store, q string, state queue.State, visit func(queue.Entry)) error {
	o := queue.ListOptions{Limit: PageSize, State: state}
	return eachPage(&o, func() (queue.Page, error) { return s.List(ctx, q, o) }, func(p queue.Page) {
		for _, e := range p.Entries {
			visit(e)
		}
	})
}

// eachPage calls get for each page, advancing o.After between calls.
func eachPage(o *queue.ListOptions, get func() (queue.Page, error), visit func(queue.Page)) error {
	for {
		p, err := get()
		if err != nil {
			return err
		}
		visit(p)
		if p.Next == "" {
			return nil
		}
		o.After = p.Next
	}
}

// printEntry prints an entry with its payload. several says that other generations
// of its ID are printed too.
func printEntry(sess *session.Session, e queue.Entry, confirmed, several bool) {
	if sess.JSON {
		sess.PrintJSONPayload(display.EntryLineOf(e, confirmed), e.Payload)
		return
	}
	sess.Printf("%s %s\n", e.Queue, e.ID)
	sess.PrintField("state", "%s", display.StateText(e))
	if e.Blocker.Reason != "" {
		sess.PrintField("waiting for", "%s", display.BlockerText(e.Blocker))
	}
	if e.FailedName != "" {
		sess.PrintField("failed", "as %s at %s", e.FailedName, display.Time(e.FailedAt))
	} else if !e.EndedAt.IsZero() {
		sess.PrintField("ended", "%s", display.Time(e.EndedAt))
	}
	if e.Namespace != "" {
		sess.PrintField("namespace", "%s", e.Namespace)
	}
	if e.Key != "" {
		sess.PrintField("key", "%s", e.Key)
	}
	sess.PrintFields(display.OptionalFields(e))
	sess.PrintField("enqueued", "%s", display.Time(e.EnqueuedAt))
	if !e.NotBefore.IsZero() && e.State != queue.Scheduled { // StateText covers that case
		sess.PrintField("not before", "%s", display.Time(e.NotBefore))
	}
	sess.PrintField("attempts", "%s", display.AttemptsText(e))
	printHistory(sess, e.History)
	if e.Error != "" {
		sess.PrintField("last error", "%s", e.Error)
	}
	if e.Receipt.Store != "" {
		sess.PrintField("receipt", "%s", e.Receipt)
	}
	if sess.Verbose {
		sess.PrintField("generation", "%s, sequence %d", e.Generation, e.Seq)
		sess.PrintField("object", "%s", e.Location)
		sess.PrintField("fence", "%d", e.Fence)
	} else if several {
		sess.PrintField("generation", "%s", e.Generation)
	}
	sess.PrintField("payload", "%s", display.Plural(int64(e.PayloadBytes), "byte"))
	if len(e.Payload) > 0 {
		sess.Printf("  %s\n", display.Printable(string(display.AppendCompact(nil, e.Payload))))
	}
}
