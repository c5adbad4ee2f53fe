//go:build unix

package top

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
)

// detailLines renders all fields of the selected row.
func (m *model) detailLines() []string {
	rows := m.rows()
	if len(rows) == 0 {
		return []string{m.empty()}
	}
	r := rows[m.cursor(rows)]
	fields := [][2]string{{"queue", r.queue}}
	e := r.entry
	switch m.page {
	case onQueues:
		q := m.now.Status.Queues[r.queue]
		c := q.Counters
		fields = append(fields, [][2]string{
			{"pending", fmt.Sprintf("%d ready, %d scheduled, %d blocked", q.Ready, q.Scheduled, q.Blocked)},
			{"processing", display.Uint(q.Processing)}, {"failed", display.Uint(q.Failed)},
			{"notes", status.QueueNote(q)}, {"oldest", m.now.Age(r.queue)},
			{"namespace", cmp.Or(q.FailedNamespace, "default")},
			{"added", fmt.Sprintf("%d enqueued, %d reprocessed", c.Enqueued, c.Reprocessed)},
			{"finished", fmt.Sprintf("%d completed, %d failed, %d superseded, %d cleared, %d cancelled", c.Completed, c.Failed, c.Superseded, c.Cleared, c.Cancelled)},
			{"requeued", fmt.Sprintf("%d retried, %d released, %d reaped", c.Retried, c.Released, c.Reaped)},
		}...)
	case onProcessing:
		fields = append(fields, [][2]string{{"id", e.ID}, {"state", display.StateText(e)}, {"worker", cmp.Or(e.Label, "-")},
			{"seen for", display.ShortAge(m.now.At.Sub(m.seen[e.Receipt]))}, {"receipt", e.Receipt.String()}}...)
	case onFailed:
		fields = append(fields, [][2]string{{"name", e.FailedName}, {"id", e.ID}, {"namespace", e.Namespace}, {"failed", display.Time(e.FailedAt)}}...)
	}
	if m.page != onQueues {
		fields = append(fields, [][2]string{{"key", e.Key}, {"enqueued", display.Time(e.EnqueuedAt)}, {"attempts", display.AttemptsText(e)},
			{"payload", display.Plural(int64(e.PayloadBytes), "byte")}, {"last error", e.Error}}...)
		fields = append(fields, display.OptionalFields(e)...)
	}
	var lines []string
	for _, f := range fields {
		if f[1] == "" {
			continue
		}
		const labelWidth = 11
		label := f[0]
		for line := range strings.SplitSeq(f[1], "\n") {
			for part := range strings.SplitSeq(ansi.Wrap(display.Printable(line), max(1, m.width-labelWidth), ""), "\n") {
				lines = append(lines, m.text("%-*s%s", labelWidth, label, part))
				label = ""
			}
		}
	}
	return lines
}
