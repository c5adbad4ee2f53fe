//go:build unix

package top

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

var processingColumns = []display.Column{
	{Title: "QUEUE", MinWidth: 10, KeepEnd: true, DropOrder: 1},
	{Title: "ID", MinWidth: 14, KeepEnd: true},
	{Title: "WORKER", MinWidth: 8, KeepEnd: true, DropOrder: 2},
	{Title: "KEY", MinWidth: 10, KeepEnd: true, DropOrder: 3},
	{Title: "SEEN", AlignRight: true, DropOrder: 4},
	{Title: "DEADLINE", AlignRight: true},
	{Title: "ATTEMPT", AlignRight: true, DropOrder: 6},
	{Title: "LAST ERROR", MinWidth: 10, DropOrder: 5},
}

func (m *model) processingRow(e queue.Entry) []string {
	return []string{e.Queue, e.ID, e.Label, e.Key, display.ShortAge(m.now.At.Sub(m.seen[e.Receipt])), m.deadline(e), display.Uint(e.Attempts), errorSummary(e.Error)}
}

// deadline formats the time until or since a claim's deadline.
func (m *model) deadline(e queue.Entry) string {
	switch left := e.Deadline.Sub(m.now.At); {
	case e.Deadline.IsZero():
		return "none"
	case e.Overdue || left < 0:
		return display.ShortAge(-left) + " ago"
	default:
		return "in " + display.ShortAge(left)
	}
}

var failedColumns = []display.Column{
	{Title: "ID", MinWidth: 14, KeepEnd: true},
	{Title: "QUEUE", MinWidth: 10, KeepEnd: true, DropOrder: 1},
	{Title: "FAILED", AlignRight: true},
	{Title: "ATTEMPTS", AlignRight: true, DropOrder: 2},
	{Title: "LAST ERROR", MinWidth: 12},
}

func (m *model) failedRow(e queue.Entry) []string {
	return []string{e.ID, e.Queue, display.ShortAge(m.now.At.Sub(e.FailedAt)) + " ago", display.Uint(e.Attempts), cmp.Or(errorSummary(e.Error), "-")}
}

// errorSummary shortens an error for a table. The detail view shows the rest.
func errorSummary(text string) string {
	return exitStatus.ReplaceAllString(ops.Headline(text), "$2 ($1)")
}

// exitStatus matches the error of a command. In a narrow column its prefix would
// make all errors look alike.
var exitStatus = regexp.MustCompile(`^(exit status \d+): (.+)`)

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
func (m *model) visibleRows() int { return max(1, m.height-headLines-len(m.footer())) }

func (m *model) screen() []string {
	footer := m.footer()
	lines := m.head()
	switch {
	case m.help:
		lines = append(lines, m.keyLines()...)
	case m.detail:
		lines = append(lines, m.detailLines()...)
	default:
		lines = append(lines, m.table()...)
	}
	body := max(0, m.height-len(footer))
	for len(lines) < body {
		lines = append(lines, "")
	}
	return append(lines[:body:body], footer...)
}

// text formats a line, escapes it and truncates it to the window.
func (m *model) text(format string, args ...any) string {
	return display.Truncate(display.Printable(fmt.Sprintf(format, args...)), m.width)
}

// head returns the title, status and tab lines.
func (m *model) head() []string {
	const name = "holdfast top "
	title := m.text("%s", name+m.dir)
	second := ""
	if m.now != nil {
		at := m.now.At.Local().Format("15:04:05 MST")
		if len(at)+2 > m.width {
			at, _, _ = strings.Cut(at, " ")
		}
		width := max(1, m.width-len(at)-1)
		title = display.Pad(name+display.TruncateMiddle(display.Printable(m.dir), width-len(name)), width, false) + " " + at
	}
	switch {
	case m.refreshErr != nil && clierr.TimedOut(m.refreshErr):
		second = m.style.Warn(m.text("refresh timed out after %s", status.SnapshotTimeout))
	case m.refreshErr != nil:
		second = m.style.Warn(m.text("refresh failed: %v", m.refreshErr))
	case m.now == nil:
		second = "loading…"
	case !m.now.Status.Confirmed:
		second = m.style.Warn(m.text("unconfirmed: showing the last commit"))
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
	names := []string{"1:queues", "2:processing", "3:failed"}
	names[m.page] = "[" + names[m.page] + "]"
	line := strings.Join(names, "  ")
	if len(line) > m.width {
		line = names[m.page]
	}
	if m.filter != "" || m.typing {
		line += "  /" + m.filter
	}
	if m.typing {
		line += "_"
	}
	if _, filter, ok := strings.Cut(line, "/"); ok && ansi.StringWidth(line) > m.width {
		return display.TruncateMiddle(display.Printable(names[m.page]+"  /"+filter), m.width)
	}
	return m.text("%s", line)
}

// table renders the current page, scrolled to the highlighted row.
func (m *model) table() []string {
	rows := m.rows()
	if len(rows) == 0 {
		return []string{m.empty()}
	}
	columns := [pages][]display.Column{status.QueueColumns, processingColumns, failedColumns}[m.page]
	cells := make([][]string, len(rows))
	for i, r := range rows {
		cells[i] = r.cells
	}
	const mark = 2 // width of the "> " marker
	lines := display.Table(columns, cells, max(1, m.width-mark))
	at := m.cursor(rows)
	height := m.visibleRows()
	first := min(m.top[m.page], max(0, len(rows)-height))
	first = min(max(first, at-height+1), at)
	m.top[m.page] = first
	out := []string{m.style.Bold("  " + lines[0])}
	for i := first; i < min(first+height, len(rows)); i++ {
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
		return m.text("no match for %q; esc clears", m.filter)
	}
	return m.text("no %s", [pages]string{"queues", "processing messages", "failed messages"}[m.page])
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
