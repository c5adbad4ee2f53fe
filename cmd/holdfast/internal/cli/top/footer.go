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

// wrapped breaks printable text into lines of the window's width.
func (m *model) wrapped(text string) []string {
	return strings.Split(ansi.Wrap(text, m.width, ""), "\n")
}

// footerLines limits the height of a notice. A prompt may be taller if it fits.
const footerLines = 4

// footer renders the confirmation prompt, or else the notice and the key hints.
func (m *model) footer() []string {
	var lines []string
	switch {
	case m.confirming != nil:
		question := display.Printable(m.confirming.question())
		height := max(footerLines, m.height-headLines) - 1 // word wrapping may need an extra line
		lines = m.wrapped(display.TruncateMiddle(question, height*m.width-len(" [y/N]")) + " [y/N]")
		for i := range lines {
			lines[i] = m.style.Warn(lines[i])
		}
		return lines
	case m.running != nil && m.notice == "":
		what := m.running.verb + " " + cmp.Or(m.running.entry.ID, m.running.queue) + " …"
		if m.quitting {
			what += " then quit"
		}
		lines = []string{display.TruncateMiddle(display.Printable(what), m.width)}
	case m.notice != "":
		lines = m.wrapped(display.Printable(m.notice))
		lines = lines[:min(len(lines), footerLines)]
		if m.noticeIsError {
			for i := range lines {
				lines[i] = m.style.Warn(lines[i])
			}
		}
	case m.now == nil:
	case !m.now.Status.Confirmed && m.now.Status.Owner != nil:
		lines = m.recoveryHint()
	case m.now.Truncated && m.page != onQueues:
		lines = []string{m.text("lists and filters stop at %d messages", status.MaxListed)}
	}
	return append(lines, m.keyLine())
}

// recoveryHint names the process whose commit is unfinished. It shows the
// recover command only if that fits on one line.
func (m *model) recoveryHint() []string {
	who := "an unknown process"
	if o := m.now.Status.Owner; o.Token != "" {
		who = fmt.Sprintf("pid %d on %s", o.PID, o.Host)
	}
	lines := []string{m.text("unfinished commit by %s", who)}
	if ansi.StringWidth(m.recoverCommand) > m.width {
		return append(lines, m.text("if it has died, recover the store"))
	}
	return append(lines, m.text("if it has died, run:"), m.recoverCommand)
}

// keyLine lists as many key hints as fit.
func (m *model) keyLine() string {
	if m.typing {
		return display.Truncate("enter applies the filter, esc clears it", m.width)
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
