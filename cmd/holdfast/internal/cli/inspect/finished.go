//go:build unix

package inspect

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

// PrintSearch is like PrintListing for the messages that match filter.
func PrintSearch(ctx context.Context, sess *session.Session, s session.Store, f PageFlags, filter ops.Filter, row func(*queue.Entry) string) error {
	filter.Key = f.key
	return PrintListing(ctx, sess, f, row, func(o queue.ListOptions) (queue.Page, error) {
		p, err := ops.Search(ctx, s, filter, o.After, o.Limit, math.MaxInt)
		return p.Page, err
	})
}

func finishedRow(e *queue.Entry) string {
	if e == nil {
		return "ID\tQUEUE\tSTATE\tKIND\tATTEMPTS\tENDED\tLAST ERROR"
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%d\t%s\t%s", e.ID, e.Queue, e.State, cmp.Or(display.Printable(e.Kind), "-"),
		e.Attempts, display.Time(e.EndedAt), cmp.Or(ShortError(e.Error), "-"))
}

// ShortError returns the part of an error that fits in a column.
func ShortError(text string) string {
	return display.TruncateRunes(display.Printable(strings.Join(strings.Fields(ops.Headline(text)), " ")), 60)
}

// printHistory prints a line for each attempt.
func printHistory(sess *session.Session, history []queue.Attempt) {
	for _, a := range history {
		text := "running"
		if a.Ended != "" {
			text = fmt.Sprintf("%s after %s", a.Ended, a.Duration)
		}
		if a.Delayed {
			text += ", with a delay"
		}
		if a.Worker != "" {
			text += " (" + a.Worker + ")"
		}
		if a.Error != "" {
			text += ": " + ops.Headline(a.Error)
		}
		sess.PrintField(fmt.Sprint("attempt ", a.Number), "%s, %s", display.Time(a.StartedAt), text)
	}
}
