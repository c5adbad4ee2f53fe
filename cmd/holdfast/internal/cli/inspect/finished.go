//go:build unix

package inspect

import (
	"cmp"
	"fmt"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

// idText returns a message's ID, with its failed name and namespace unless they
// are the default ones.
func idText(e *queue.Entry) string {
	var notes []string
	if e.FailedName != "" && e.FailedName != e.ID {
		notes = append(notes, "failed name "+e.FailedName)
	}
	if e.Namespace != "" {
		notes = append(notes, "namespace "+e.Namespace)
	}
	if notes == nil {
		return e.ID
	}
	return e.ID + " (" + strings.Join(notes, ", ") + ")"
}

func failedRow(e *queue.Entry) string {
	if e == nil {
		return "ID\tQUEUE\tATTEMPTS\tBYTES\tFAILED\tERROR"
	}
	return fmt.Sprintf("%s\t%s\t%d\t%d\t%s\t%s", idText(e), e.Queue, e.Attempts, e.PayloadBytes,
		display.Time(e.FailedAt), shortError(e.Error))
}

func finishedRow(e *queue.Entry) string {
	if e == nil {
		return "ID\tQUEUE\tSTATE\tKIND\tATTEMPTS\tENDED\tLAST ERROR"
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%d\t%s\t%s", idText(e), e.Queue, e.State, cmp.Or(display.Printable(e.Kind), "-"),
		e.Attempts, display.Time(e.EndedAt), cmp.Or(shortError(e.Error), "-"))
}

// shortError returns the part of an error that fits in a column.
func shortError(text string) string {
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
