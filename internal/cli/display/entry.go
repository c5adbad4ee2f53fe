//go:build unix

package display

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

// EntryLine is the JSON form of an entry, without its payload.
type EntryLine struct {
	forms.Entry
	Confirmed bool `json:"settled"`
}

// EntryLineOf converts an entry to its JSON form.
func EntryLineOf(e queue.Entry, confirmed bool) EntryLine {
	return EntryLine{forms.EntryOf(e), confirmed}
}

// AttemptsText formats a message's attempts, uncounted attempts and lease
// expiries.
func AttemptsText(e queue.Entry) string {
	text := strconv.FormatUint(e.Attempts, 10)
	if e.Uncounted > 0 {
		text += fmt.Sprintf(", %d excused", e.Uncounted)
	}
	if e.Expiries > 0 {
		text += fmt.Sprintf(", %d lapsed", e.Expiries)
	}
	return text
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
	}
	if e.Label != "" {
		fmt.Fprintf(&b, " (%s)", e.Label)
	}
	if e.Returned != "" {
		fmt.Fprintf(&b, ", returned: %s", e.Returned)
	}
	return b.String()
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
