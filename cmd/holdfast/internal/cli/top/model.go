//go:build unix

package top

import (
	"context"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/queue"
)

// A backend reads and changes the store. Both methods have a timeout.
type backend interface {
	refresh(ctx context.Context) (*status.Snapshot, error)
	do(ctx context.Context, d action) (notice string, err error)
}

// The pages of the view.
const (
	onQueues = iota
	onProcessing
	onFailed
	pages
)

// A model is the Bubble Tea model of top. Blocking work runs in commands, which
// report back through Update.
type model struct {
	ctx   context.Context
	store backend
	dir   string
	style display.Style
	tick  tea.Cmd // returns a tickMsg when a refresh is due

	recoverCommand string

	width, height int

	before, now *status.Snapshot
	seen        map[queue.Receipt]time.Time // when each claim was first seen
	refreshing  bool
	stale       bool  // refresh again after the current refresh
	refreshErr  error // if set, now is out of date

	page          int
	selected      [pages]string // key of the selected row
	lastIndex     [pages]int    // its most recent index
	top           [pages]int    // the first row in view
	filter        string
	typing        bool // keys go to the filter
	detail        bool // show the selected row in full
	help          bool
	confirming    *action // waits for y
	running       *action
	stop          context.CancelFunc // cancels running
	notice        string
	noticeIsError bool
	quitting      bool // quit when running has finished
}

// Messages returned by commands.
type (
	tickMsg      struct{}
	refreshedMsg struct {
		v   *status.Snapshot
		err error
	}
	actionDoneMsg struct {
		notice string
		err    error
	}
)

func newModel(ctx context.Context, store backend, dir string, st display.Style, tick tea.Cmd) *model {
	return &model{ctx: ctx, store: store, dir: dir, style: st, tick: tick, width: 80, height: 24, seen: map[queue.Receipt]time.Time{}}
}

// Init starts the first refresh.
func (m *model) Init() tea.Cmd { return m.refresh() }

func (m *model) refresh() tea.Cmd {
	m.refreshing = true
	m.stale = false
	return func() tea.Msg {
		v, err := m.store.refresh(m.ctx)
		return refreshedMsg{v, err}
	}
}

// Update handles keys, resizes and command results.
func (m *model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		if msg.Width > 0 && msg.Height > 0 {
			m.width = msg.Width
			m.height = msg.Height
		}
	case tickMsg:
		if !m.refreshing {
			return m, m.refresh()
		}
	case refreshedMsg:
		return m, m.onRefresh(msg)
	case actionDoneMsg:
		return m, m.onActionDone(msg)
	case tea.KeyPressMsg:
		return m, m.press(msg)
	}
	return m, nil
}

// onRefresh stores a new snapshot. After an error it keeps the previous one.
func (m *model) onRefresh(msg refreshedMsg) tea.Cmd {
	m.refreshing = false
	m.refreshErr = msg.err
	if msg.err == nil {
		m.before = m.now
		m.now = msg.v
		seen := map[queue.Receipt]time.Time{}
		for _, e := range msg.v.Claims {
			since, ok := m.seen[e.Receipt]
			if !ok {
				since = msg.v.At
			}
			seen[e.Receipt] = since
		}
		m.seen = seen
		if m.detail && !slices.ContainsFunc(m.rows(), m.isSelected) {
			m.detail = false
			m.notice = "that row is no longer listed"
			m.noticeIsError = false
		}
	}
	if m.stale {
		return m.refresh()
	}
	return m.tick
}

// onActionDone shows an action's result and starts a refresh.
func (m *model) onActionDone(msg actionDoneMsg) tea.Cmd {
	m.running = nil
	m.stop = nil
	m.notice = msg.notice
	m.noticeIsError = msg.err != nil
	if msg.err != nil {
		m.notice = msg.err.Error()
	}
	switch {
	case m.quitting:
		return tea.Quit
	case m.refreshing:
		m.stale = true
		return nil
	}
	return m.refresh()
}

// begin starts the change that was confirmed.
func (m *model) begin(d action) tea.Cmd {
	ctx, cancel := context.WithCancel(m.ctx)
	m.running = &d
	m.stop = cancel
	m.notice = ""
	return func() tea.Msg {
		defer cancel()
		notice, err := m.store.do(ctx, d)
		return actionDoneMsg{notice, err}
	}
}

// A row holds the cells of one table row and the target for actions on it.
type row struct {
	key   string // stable across refreshes
	queue string
	entry queue.Entry
	cells []string
}

// rows returns the current page's rows that match the filter.
func (m *model) rows() []row {
	if m.now == nil {
		return nil
	}
	var rows []row
	switch m.page {
	case onQueues:
		for _, name := range m.now.Names() {
			rows = append(rows, row{key: name, queue: name, cells: status.QueueRow(m.now, name, status.RatesOf(m.before, m.now, name))})
		}
	case onProcessing:
		for _, e := range m.now.Claims {
			rows = append(rows, row{e.Receipt.String(), e.Queue, e, m.processingRow(e)})
		}
	case onFailed:
		for _, e := range m.now.Failed {
			rows = append(rows, row{e.Namespace + "/" + e.FailedName + "/" + e.Generation, e.Queue, e, m.failedRow(e)})
		}
	}
	if m.filter == "" {
		return rows
	}
	return slices.DeleteFunc(rows, func(r row) bool { return !r.matches(m.filter) })
}

// matches reports whether a text field of the row contains text, ignoring case.
func (r row) matches(text string) bool {
	text = strings.ToLower(text)
	for _, in := range []string{r.queue, r.entry.ID, r.entry.FailedName, r.entry.Label, r.entry.Key, r.entry.Error} {
		if strings.Contains(strings.ToLower(in), text) {
			return true
		}
	}
	return false
}

// cursor returns the index of the selected row, or its last index if it is
// gone.
func (m *model) cursor(rows []row) int {
	if i := slices.IndexFunc(rows, m.isSelected); i >= 0 {
		m.lastIndex[m.page] = i
		return i
	}
	return max(0, min(m.lastIndex[m.page], len(rows)-1))
}

func (m *model) isSelected(r row) bool { return r.key == m.selected[m.page] }
