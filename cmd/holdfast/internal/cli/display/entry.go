//go:build unix

package display

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// EntryLine is the JSON form of an entry, without its payload.
type EntryLine struct {
	wire.Entry
	Confirmed bool `json:"confirmed"`
}

// EntryLineOf converts an entry to its JSON form.
func EntryLineOf(e queue.Entry, confirmed bool) EntryLine {
	return EntryLine{wire.EntryOf(e), confirmed}
}

// AttemptsText formats a message's attempts, and notes those that do not count
// as failures.
func AttemptsText(e queue.Entry) string {
	var notes []string
	if e.Uncounted > 0 {
		notes = append(notes, fmt.Sprintf("%d released or reprocessed", e.Uncounted))
	}
	if e.EarlierFailures > 0 {
		notes = append(notes, fmt.Sprintf("%d failed before the last checkpoint", e.EarlierFailures))
	}
	if e.Expiries > 0 {
		notes = append(notes, fmt.Sprintf("%d reaped", e.Expiries))
	}
	if e.UncountedExpiries > 0 {
		notes = append(notes, fmt.Sprintf("%d of them since the last checkpoint", e.Expiries-e.UncountedExpiries))
	}
	if len(notes) == 0 {
		return Uint(e.Attempts)
	}
	return fmt.Sprintf("%d (%s)", e.Attempts, strings.Join(notes, ", "))
}

// StateText formats a message's state with its deadline or due time.
func StateText(e queue.Entry) string {
	var b strings.Builder
	b.WriteString(string(e.State))
	switch {
	case e.State == queue.Processing && e.Deadline.IsZero():
		b.WriteString(", no deadline")
	case e.State == queue.Processing && e.Overdue:
		fmt.Fprintf(&b, ", overdue since %s", Time(e.Deadline))
	case e.State == queue.Processing:
		fmt.Fprintf(&b, " until %s", Time(e.Deadline))
	case e.State == queue.Scheduled:
		fmt.Fprintf(&b, " for %s", Time(e.NotBefore))
	case e.State == queue.Blocked && e.LiveChildren > 0:
		fmt.Fprintf(&b, " by %d of %d children", e.LiveChildren, e.Children)
	}
	if e.Cancelling {
		b.WriteString(", cancelling")
	}
	if e.Label != "" {
		fmt.Fprintf(&b, " (%s)", e.Label)
	}
	if e.Returned != "" {
		fmt.Fprintf(&b, ", was %s", e.Returned)
	}
	return b.String()
}

// BlockerText formats what a message is waiting for, and until when.
func BlockerText(b queue.Blocker) string {
	if b.Until.IsZero() {
		return b.String()
	}
	return fmt.Sprintf("%s, until %s", b, Time(b.Until))
}

// OptionalFields returns the names and values of the fields that only some
// messages have. An unused one has an empty value or is left out.
func OptionalFields(e queue.Entry) [][2]string {
	fields := [][2]string{{"group", e.Group}, {"kind", e.Kind}, {"progress", string(AppendCompact(nil, e.Progress))}}
	if !e.NotAfter.IsZero() {
		fields = append(fields, [2]string{"not after", Time(e.NotAfter)})
	}
	if e.Priority != 0 {
		fields = append(fields, [2]string{"priority", strconv.Itoa(e.Priority)})
	}
	for _, name := range slices.Sorted(maps.Keys(e.Headers)) {
		fields = append(fields, [2]string{"header", name + "=" + e.Headers[name]})
	}
	if e.Parent.ID != "" {
		fields = append(fields, [2]string{"parent", e.Parent.Queue + " " + e.Parent.ID})
	}
	if e.Children > 0 {
		text := strconv.Itoa(e.Children)
		if e.State.Live() || e.State == queue.Failed {
			text += fmt.Sprintf(" (%d unfinished)", e.LiveChildren)
		}
		fields = append(fields, [2]string{"children", text})
	}
	if e.Doubtful {
		fields = append(fields, [2]string{"doubtful", queue.ErrDoubtful.Error()})
	}
	if e.LostChild {
		fields = append(fields, [2]string{"lost child", queue.ErrChildLost.Error()})
	}
	return append(fields, checkpointFields(e.Checkpoint)...)
}

// shownSteps is how many of the latest steps are listed. JSON output has all.
const shownSteps = 10

func checkpointFields(checkpoint []byte) (fields [][2]string) {
	steps := wire.StepsOf(checkpoint)
	if steps == nil {
		return [][2]string{{"checkpoint", string(AppendCompact(nil, checkpoint))}}
	}
	if earlier := len(steps) - shownSteps; earlier > 0 {
		fields = append(fields, [2]string{"step", fmt.Sprintf("(%d earlier)", earlier)})
		steps = steps[earlier:]
	}
	for _, s := range steps {
		text := fmt.Sprintf("%s, finished at %s in attempt %d", s.Name, Time(s.FinishedAt), s.Attempt)
		if s.SleepUntil != nil {
			text = fmt.Sprintf("%s, a sleep until %s", s.Name, Time(*s.SleepUntil))
		}
		fields = append(fields, [2]string{"step", text})
	}
	return fields
}

// SettingsText lists the nonzero settings in the syntax of the set command.
func SettingsText(s queue.Settings) []string {
	var words []string
	if s.Retention != 0 {
		words = append(words, fmt.Sprint("retention=", s.Retention))
	}
	if s.MaxPending != 0 {
		words = append(words, fmt.Sprint("max_pending=", s.MaxPending))
	}
	if s.Concurrency != 0 {
		words = append(words, fmt.Sprint("concurrency=", s.Concurrency))
	}
	if s.Rate.Count != 0 {
		words = append(words, fmt.Sprint("rate=", s.Rate.Count, "/", s.Rate.Per))
	}
	if s.GroupConcurrency != 0 {
		words = append(words, fmt.Sprint("group_concurrency=", s.GroupConcurrency))
	}
	if s.GroupRate.Count != 0 {
		words = append(words, fmt.Sprint("group_rate=", s.GroupRate.Count, "/", s.GroupRate.Per))
	}
	return words
}

// MinAbbreviation is the shortest part of a generated ID or token that a
// mutating command accepts.
const MinAbbreviation = 8

// ShortReceipt returns the shortest suffix of r that commands accept.
func ShortReceipt(r queue.Receipt) string {
	token := cmp.Or(r.Nonce, r.Generation)
	dot := strings.LastIndexByte(token, '.')
	if dot < MinAbbreviation {
		return r.String()
	}
	return token[dot-MinAbbreviation:] + ":" + strconv.FormatUint(r.Attempt, 10)
}
