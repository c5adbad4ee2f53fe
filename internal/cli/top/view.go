//go:build unix

package top

import (
	"cmp"
	"fmt"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/status"
	"example.com/holdfast/queue"
)

var claimColumns = []display.Column{
	{Title: "QUEUE", MinWidth: 6, DropOrder: 1},
	{Title: "ID", MinWidth: 10},
	{Title: "HELD BY", MinWidth: 8},
	{Title: "SEEN", AlignRight: true, DropOrder: 2},
	{Title: "DEADLINE", AlignRight: true},
	{Title: "CLAIMS", AlignRight: true, DropOrder: 4},
	{Title: "LAST ERROR", MinWidth: 10, DropOrder: 3},
}

func (m *model) claimRow(e queue.Entry) []string {
	return []string{e.Queue, e.ID, cmp.Or(e.Label, "-"), display.ShortAge(m.now.At.Sub(m.seen[e.Receipt])), m.deadline(e), display.Uint(e.Attempts), e.LastError}
}

// deadline formats the time until or since a claim's deadline.
func (m *model) deadline(e queue.Entry) string {
	switch left := e.Deadline.Sub(m.now.At); {
	case e.Deadline.IsZero():
		return "none"
	case e.Overdue || left < 0:
		return display.ShortAge(-left) + " over"
	default:
		return display.ShortAge(left)
	}
}

var failedColumns = []display.Column{
	{Title: "NAME", MinWidth: 10},
	{Title: "QUEUE", MinWidth: 6, DropOrder: 1},
	{Title: "AGO", AlignRight: true},
	{Title: "CLAIMS", AlignRight: true, DropOrder: 2},
	{Title: "LAST ERROR", MinWidth: 12},
}

func (m *model) failedRow(e queue.Entry) []string {
	return []string{e.FailedName, e.Queue, display.ShortAge(m.now.At.Sub(e.FailedAt)), display.Uint(e.Attempts), cmp.Or(e.LastError, "-")}
}

// View draws the screen. All text from the store must be escaped with
// display.Printable, as display.Table and model.text do.
func (m *model) View() tea.View {
	v := tea.NewView(strings.Join(m.screen(), "\n"))
	v.AltScreen = true
	return v
}

// headLines counts the three header lines and the column titles.
const headLines = 4

// visibleRows returns the number of table rows that fit.
func (m *model) visibleRows() int { return max(1, m.height-headLines-len(m.foot())) }

func (m *model) screen() []string {
	foot := m.foot()
	lines := m.head()
	switch {
	case m.help:
		lines = append(lines, m.keyLines()...)
	case m.detail:
		lines = append(lines, m.detailLines()...)
	default:
		lines = append(lines, m.table()...)
	}
	body := max(0, m.height-len(foot))
	for len(lines) < body {
		lines = append(lines, "")
	}
	return append(lines[:body:body], foot...)
}

// text formats a line, escapes it and truncates it to the window.
func (m *model) text(format string, args ...any) string {
	return display.Truncate(display.Printable(fmt.Sprintf(format, args...)), m.width)
}

// head returns the title, status and tab lines.
func (m *model) head() []string {
	title, second := m.text("holdfast top %s", m.dir), ""
	if m.now != nil {
		at := m.now.At.Local().Format("15:04:05")
		title = display.Pad(m.text("holdfast top %s", m.dir), max(0, m.width-len(at)-1), false) + " " + at
	}
	switch {
	case m.refreshErr != nil && clierr.TimedOut(m.refreshErr):
		second = m.style.Warn(m.text("no look within %s: the disk or the store does not answer", status.SnapshotTimeout))
	case m.refreshErr != nil:
		second = m.style.Warn(m.text("no look: %v", m.refreshErr))
	case m.now == nil:
		second = "looking…"
	case !m.now.Status.Confirmed:
		second = m.style.Warn(m.text("%s", m.now.BusyText(m.dir)))
	default:
		second = m.text("%s", m.totals())
	}
	return []string{m.style.Bold(title), second, m.tabs()}
}

func (m *model) totals() string {
	var sum queue.QueueStatus
	for _, q := range m.now.Status.Queues {
		sum.Ready += q.Ready
		sum.Processing += q.Processing
		sum.Failed += q.Failed
	}
	line := fmt.Sprintf("%d ready, %d processing, %d failed", sum.Ready, sum.Processing, sum.Failed)
	if full := fmt.Sprintf("%s; revision %d", line, m.now.Status.Revision); len(full) <= m.width {
		return full
	}
	return line
}

func (m *model) tabs() string {
	names := []string{"1:queues", "2:claims", "3:failed"}
	names[m.page] = "[" + names[m.page] + "]"
	line := strings.Join(names, "  ")
	if m.filter != "" || m.typing {
		line += "  /" + m.filter
	}
	if m.typing {
		line += "_"
	}
	return m.text("%s", line)
}

// table renders the current page, scrolled to the highlighted row.
func (m *model) table() []string {
	rows := m.rows()
	if len(rows) == 0 {
		return []string{m.empty()}
	}
	columns := [pages][]display.Column{status.QueueColumns, claimColumns, failedColumns}[m.page]
	cells := make([][]string, len(rows))
	for i, r := range rows {
		cells[i] = r.cells
	}
	const mark = 2 // width of the "> " marker
	lines := display.Table(columns, cells, max(1, m.width-mark))
	at, room := m.cursor(rows), m.visibleRows()
	first := min(m.top[m.page], max(0, len(rows)-room))
	first = min(max(first, at-room+1), at)
	m.top[m.page] = first
	out := []string{m.style.Bold("  " + lines[0])}
	for i := first; i < min(first+room, len(rows)); i++ {
		if i == at {
			out = append(out, m.style.Reverse(display.Pad("> "+lines[i+1], m.width, false)))
			continue
		}
		out = append(out, "  "+lines[i+1])
	}
	return out
}

func (m *model) empty() string {
	switch {
	case m.now == nil:
		return ""
	case m.filter != "":
		return m.text("nothing here has %q; esc shows all", m.filter)
	}
	return [pages]string{"no queues", "no claims: nothing is in the hands of a worker", "no failed messages"}[m.page]
}

// keyLines renders the help.
func (m *model) keyLines() []string {
	var lines []string
	for _, k := range bindings {
		if k.page < 0 || k.page == m.page {
			lines = append(lines, display.Truncate(display.Pad(k.key, 6, false)+k.long, m.width))
		}
	}
	return lines
}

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
			{"state", cmp.Or(status.QueueNote(q), "-")}, {"oldest", m.now.Age(r.queue)},
			{"failed in", cmp.Or(q.FailedNamespace, "the common namespace")},
			{"came", fmt.Sprintf("%d enqueued, %d reprocessed", c.Enqueued, c.Reprocessed)},
			{"left", fmt.Sprintf("%d completed, %d failed, %d superseded, %d cleared, %d cancelled", c.Completed, c.Failed, c.Superseded, c.Cleared, c.Cancelled)},
			{"came back", fmt.Sprintf("%d retried, %d released, %d reaped", c.Retried, c.Released, c.Reaped)},
		}...)
	case onClaims:
		fields = append(fields, [][2]string{{"id", e.ID}, {"state", display.StateText(e)}, {"held by", cmp.Or(e.Label, "- (the claim has no label)")},
			{"seen for", display.ShortAge(m.now.At.Sub(m.seen[e.Receipt]))}, {"receipt", e.Receipt.String()}}...)
	case onFailed:
		fields = append(fields, [][2]string{{"name", e.FailedName}, {"id", e.ID}, {"namespace", e.Namespace}, {"failed", display.Time(e.FailedAt)}}...)
	}
	if m.page != onQueues {
		fields = append(fields, [][2]string{{"key", e.Key}, {"enqueued", display.Time(e.EnqueuedAt)}, {"attempts", display.AttemptsText(e)},
			{"payload", fmt.Sprintf("%d bytes", e.PayloadBytes)}, {"last error", e.LastError}}...)
		fields = append(fields, display.OptionalFields(e)...)
	}
	var lines []string
	for _, f := range fields {
		if f[1] != "" {
			lines = append(lines, m.wrapped(display.Pad(f[0], 11, false)+display.Printable(f[1]))...)
		}
	}
	return lines
}

// wrapped breaks printable text into lines of the window's width.
func (m *model) wrapped(text string) []string {
	return strings.Split(ansi.Wrap(text, m.width, ""), "\n")
}

// footLines limits the height of a notice. A prompt may be taller if it fits.
const footLines = 4

// foot renders the confirmation prompt, or else the notice and the key hints.
func (m *model) foot() []string {
	var lines []string
	switch {
	case m.confirming != nil:
		question := display.Printable(m.confirming.question())
		room := max(footLines, m.height-headLines) - 1 // word wrapping may need an extra line
		lines = m.wrapped(display.Truncate(question, room*m.width-len(" [y/N]")) + " [y/N]")
		for i := range lines {
			lines[i] = m.style.Warn(lines[i])
		}
		return lines
	case m.running != nil && m.notice == "":
		what := m.running.verb + " " + cmp.Or(m.running.entry.ID, m.running.queue) + " …"
		if m.quitting {
			what += " then quit"
		}
		lines = []string{m.text("%s", what)}
	case m.notice != "":
		lines = m.wrapped(display.Printable(m.notice))
		lines = lines[:min(len(lines), footLines)]
		if m.noticeIsError {
			for i := range lines {
				lines[i] = m.style.Warn(lines[i])
			}
		}
	case m.now != nil && m.now.Truncated:
		lines = []string{m.text("there are more claims or failed messages than are listed; holdfast ls and failed ls have all")}
	}
	return append(lines, m.keyLine())
}

// keyLine lists as many key hints as fit.
func (m *model) keyLine() string {
	if m.typing {
		return display.Truncate("enter keeps the filter, esc drops it", m.width)
	}
	line := ""
	for _, k := range bindings {
		if k.page >= 0 && k.page != m.page {
			continue
		}
		next := strings.TrimPrefix(line+"  "+k.key+" "+k.short, "  ")
		if ansi.StringWidth(next) > m.width {
			break
		}
		line = next
	}
	return line
}
