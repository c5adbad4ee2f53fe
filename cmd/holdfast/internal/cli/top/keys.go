//go:build unix

package top

import (
	"strconv"
	"unicode/utf8"

	tea "charm.land/bubbletea/v2"
)

// A binding describes a key for the help. A page of -1 means all pages.
type binding struct {
	key, short, long string
	page             int
}

// bindings is ordered by importance. The footer shows as many as fit.
var bindings = []binding{
	{"?", "help", "show or hide this help", -1},
	{"q", "quit", "quit", -1},
	{"p", "pause", "pause or resume the queue", onQueues},
	{"x", "requeue", "end the lease and requeue", onProcessing},
	{"r", "reprocess", "reprocess the failed message", onFailed},
	{"d", "purge", "delete the failed message", onFailed},
	{"tab", "next", "next tab; 1, 2 or 3 selects one", -1},
	{"enter", "details", "show or hide details", -1},
	{"/", "filter", "filter the rows; esc clears", -1},
	{"j k", "move", "move; also arrows, pgup and pgdn", -1},
}

// press handles a key. During a confirmation, any key but y declines.
func (m *model) press(msg tea.KeyPressMsg) tea.Cmd {
	key := msg.String()
	switch {
	case key == "ctrl+c":
		return m.quit()
	case m.confirming != nil:
		d := *m.confirming
		m.confirming = nil
		if key == "y" || key == "Y" {
			return m.begin(d)
		}
		m.notice = "nothing was changed"
		m.noticeIsError = false
		return nil
	case m.typing:
		m.edit(key, msg.Text)
		return nil
	}
	return m.command(key)
}

func (m *model) command(key string) tea.Cmd {
	m.notice = ""
	switch key {
	case "q":
		return m.quit()
	case "esc":
		m.escape()
	case "?":
		m.help = !m.help
		m.detail = false
	case "tab", "right", "l":
		m.showPage((m.page + 1) % pages)
	case "shift+tab", "left", "h":
		m.showPage((m.page + pages - 1) % pages)
	case "1", "2", "3":
		m.showPage(int(key[0] - '1'))
	case "/":
		m.typing = true
		m.help = false
		m.detail = false
	case "enter":
		m.help = false
		if rows := m.rows(); m.detail || len(rows) == 0 {
			m.detail = false
		} else {
			m.detail = true
			m.selected[m.page] = rows[m.cursor(rows)].key
		}
	case "up", "k":
		m.move(-1)
	case "down", "j":
		m.move(1)
	case "pgup":
		m.move(-m.visibleRows())
	case "pgdown":
		m.move(m.visibleRows())
	case "home", "g":
		m.move(-1 << 30)
	case "end", "G":
		m.move(1 << 30)
	case "p", "x", "r", "d":
		m.requestAction(key)
	}
	return nil
}

// quit exits the view. It first cancels a running action and waits for its
// result.
func (m *model) quit() tea.Cmd {
	if m.running == nil {
		return tea.Quit
	}
	m.quitting = true
	m.notice = ""
	m.stop()
	return nil
}

// escape cancels a running action, or else closes the help or detail view, or
// else clears the filter.
func (m *model) escape() {
	switch {
	case m.running != nil:
		m.stop()
	case m.help || m.detail:
		m.help = false
		m.detail = false
	default:
		m.filter = ""
	}
}

func (m *model) showPage(page int) {
	m.page = page
	m.help = false
	m.detail = false
}

// move moves the cursor by a number of rows.
func (m *model) move(by int) {
	if rows := m.rows(); len(rows) > 0 {
		m.selected[m.page] = rows[min(max(m.cursor(rows)+by, 0), len(rows)-1)].key
	}
}

// maxFilter limits the filter's length in runes.
const maxFilter = 60

// edit handles a key while the filter is being edited.
func (m *model) edit(key, text string) {
	switch key {
	case "enter":
		m.typing = false
	case "esc":
		m.typing = false
		m.filter = ""
	case "backspace":
		_, n := utf8.DecodeLastRuneInString(m.filter)
		m.filter = m.filter[:len(m.filter)-n]
	case "ctrl+u":
		m.filter = ""
	default:
		if utf8.RuneCountInString(m.filter+text) <= maxFilter {
			m.filter += text
		}
	}
}

// requestAction asks the user to confirm key's action on the selected row.
func (m *model) requestAction(key string) {
	rows := m.rows()
	verb := map[string]string{"p": "pause", "x": "requeue", "r": "reprocess", "d": "purge"}[key]
	page := map[string]int{"p": onQueues, "x": onProcessing, "r": onFailed, "d": onFailed}[key]
	switch {
	case page != m.page:
		m.notice = verb + " is available on tab " + strconv.Itoa(page+1)
	case m.running != nil:
		m.notice = m.running.verb + " is still running; esc cancels it"
	case len(rows) == 0:
		m.notice = "nothing to " + verb
	default:
		r := rows[m.cursor(rows)]
		if verb == "pause" && m.now.Status.Queues[r.queue].Paused {
			verb = "resume"
		}
		m.selected[m.page] = r.key // follow this row across refreshes
		m.confirming = &action{verb: verb, queue: r.queue, entry: r.entry}
	}
}
