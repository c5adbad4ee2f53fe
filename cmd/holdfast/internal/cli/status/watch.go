//go:build unix

package status

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// Refresh intervals. Each refresh takes the shared lock, so continuous polling
// would delay writers.
const (
	DefaultInterval = 2 * time.Second
	MinInterval     = 100 * time.Millisecond
)

// A watch holds the state of status --watch.
type watch struct {
	before *Snapshot        // the previous snapshot
	shown  *Snapshot        // the snapshot shown last
	rates  map[string]Rates // the rates shown last
	screen string           // current terminal contents
	down   bool             // the last read found the server unavailable
}

// watchStatus polls the store until ctx is canceled, which is not an error. On
// a terminal it redraws a table. Otherwise, and with --json, it appends output
// whenever the status changes.
func watchStatus(ctx context.Context, sess *session.Session, queues []string, interval time.Duration) error {
	var w watch
	for {
		v, err := TakeSnapshot(ctx, sess, queues, false)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			w.show(sess, v)
		case w.before == nil || !errors.Is(err, queue.ErrUnavailable):
			return err
		case !w.down:
			sess.NoteUnavailable(err)
		}
		w.down = err != nil
		if err := sess.Out.Flush(); err != nil {
			return nil // cli.Run reports the write error
		}
		select {
		case <-ctx.Done():
			return nil
		case <-sess.After(interval):
		}
	}
}

// show prints v if it differs from the last output.
func (w *watch) show(sess *session.Session, v *Snapshot) {
	rates := map[string]Rates{}
	for name := range v.Status.Queues {
		rates[name] = RatesOf(w.before, v, name)
	}
	w.before = v
	switch isNew := w.isNew(v, rates); {
	case sess.JSON && isNew:
		sess.PrintJSON(watchLineOf(v, rates))
	case !sess.JSON && sess.IsTerminal(sess.Stdout) && sess.Env("TERM") != "dumb":
		redraw(sess, w, v, rates)
	case !sess.JSON && isNew:
		appendLines(sess, w.shown == nil, v, rates)
	}
	w.shown = v
	w.rates = rates
}

// isNew reports whether the status or rates have changed. It ignores ages.
func (w *watch) isNew(v *Snapshot, rates map[string]Rates) bool {
	if w.shown == nil || w.down || !reflect.DeepEqual(w.shown.Status, v.Status) {
		return true
	}
	for name, f := range rates {
		if f.differs(w.rates[name]) {
			return true
		}
	}
	return false
}

// watchLine is the JSON output of status --watch.
type watchLine struct {
	At time.Time `json:"at"`
	Line
	Watch map[string]watchedLine `json:"watch"`
}

type watchedLine struct {
	Oldest *time.Time `json:"oldest"` // when the oldest live message was enqueued; null: none
	Rates
}

func watchLineOf(v *Snapshot, rates map[string]Rates) watchLine {
	l := watchLine{v.At.UTC(), lineOf(v.Status), map[string]watchedLine{}}
	for name, f := range rates {
		l.Watch[name] = watchedLine{wire.OrNull(v.Oldest[name]), f}
	}
	return l
}

// QueueColumns describes the cells returned by QueueRow.
var QueueColumns = []display.Column{
	{Title: "QUEUE", MinWidth: 10, KeepEnd: true},
	{Title: "READY", AlignRight: true},
	{Title: "SCHEDULED", Short: "SCHED", AlignRight: true, DropOrder: 2},
	{Title: "BLOCKED", Short: "BLOCK", AlignRight: true, DropOrder: 3}, // behind a key or an older generation
	{Title: "PROCESSING", Short: "PROC", AlignRight: true},
	{Title: "FAILED", Short: "FAIL", AlignRight: true},
	{Title: "OLDEST", AlignRight: true, DropOrder: 4},
	{Title: "IN/S", AlignRight: true, DropOrder: 6},
	{Title: "OUT/S", AlignRight: true, DropOrder: 5},
	{Title: "", MinWidth: 6, DropOrder: 1}, // notes
}

// QueueRow returns the cells for QueueColumns.
func QueueRow(v *Snapshot, name string, f Rates) []string {
	q := v.Status.Queues[name]
	return []string{
		name, display.Uint(q.Ready), display.Uint(q.Scheduled), display.Uint(q.Blocked), display.Uint(q.Processing), display.Uint(q.Failed),
		v.Age(name), rateText(f.In), rateText(f.Out), QueueNote(q),
	}
}

// QueueNote lists a queue's unusual conditions, such as being paused.
func QueueNote(q queue.QueueStatus) string {
	var notes []string
	if q.Overdue > 0 {
		notes = append(notes, display.Uint(q.Overdue)+" overdue")
	}
	if q.Paused {
		notes = append(notes, pauseNote(q))
	}
	if q.Importing {
		notes = append(notes, "importing")
	}
	return strings.Join(append(notes, featureNotes(q)...), ", ")
}

// pauseNote describes the pause of a paused queue.
func pauseNote(q queue.QueueStatus) string {
	if q.PausedUntil.IsZero() {
		return "paused"
	}
	return "paused until " + display.Time(q.PausedUntil)
}

// featureNotes describes a queue's flows, expiries, schedules and settings.
func featureNotes(q queue.QueueStatus) (notes []string) {
	if q.Waiting > 0 {
		notes = append(notes, display.Plural(int64(q.Waiting), "blocked parent"))
	}
	if n := q.Counters.Expired; n > 0 {
		notes = append(notes, display.Plural(int64(n), "expired message")+" so far")
	}
	if q.Periodic > 0 {
		notes = append(notes, display.Plural(int64(q.Periodic), "periodic message"))
	}
	return append(notes, display.SettingsText(q.Settings)...)
}

// redraw updates the terminal if the table has changed. It overwrites lines in
// place to avoid flicker.
func redraw(sess *session.Session, w *watch, v *Snapshot, rates map[string]Rates) {
	width, height := sess.TerminalSize(sess.Stdout)
	screen := strings.Join(frame(sess, v, rates, width, height), "\x1b[K\n") + "\x1b[K\n"
	if screen == w.screen {
		return
	}
	if w.screen == "" {
		sess.Printf("\x1b[2J")
	}
	w.screen = screen
	sess.Printf("\x1b[H%s\x1b[J", screen)
}

// frame returns the lines to draw, leaving the last row free for the cursor.
func frame(sess *session.Session, v *Snapshot, rates map[string]Rates, width, height int) []string {
	style := sess.Style()
	lines := []string{display.Truncate(display.Time(v.At)+", revision "+display.Uint(v.Status.Revision), width)}
	if busy := v.busyText(); busy != "" {
		lines = append(lines, style.Warn(display.Truncate(display.Printable(busy), width)))
	}
	for _, f := range v.Status.Damage {
		lines = append(lines, style.Warn(display.Truncate(damageText(f), width)))
	}
	if len(v.Status.Queues) == 0 {
		return append(lines, "no queues")
	}
	var rows [][]string
	for _, name := range v.Names() {
		rows = append(rows, QueueRow(v, name, rates[name]))
	}
	table := display.Table(QueueColumns, rows, width)
	if maxRows := height - 1 - len(lines); height > 0 && len(table) > maxRows {
		hidden := len(table) - max(maxRows-1, 1)
		table = append(table[:max(maxRows-1, 1)], display.Truncate("… "+display.Plural(int64(hidden), "more queue"), width))
	}
	table[0] = style.Bold(table[0])
	return append(lines, table...)
}

// appendLines writes a line for each queue, with the time, for a file or a pipe.
func appendLines(sess *session.Session, head bool, v *Snapshot, rates map[string]Rates) {
	columns := append([]display.Column{{Title: "TIME"}, {Title: "REVISION"}}, QueueColumns...)
	columns[len(columns)-1].Title = "NOTE"
	var rows [][]string
	for _, name := range v.Names() {
		row := QueueRow(v, name, rates[name])
		if last := len(row) - 1; !v.Status.Confirmed {
			row[last] = strings.TrimPrefix(row[last]+", unconfirmed", ", ")
		}
		rows = append(rows, append([]string{display.Time(v.At), display.Uint(v.Status.Revision)}, row...))
	}
	lines := display.Table(withFixedWidths(columns), rows, 0)
	if !head {
		lines = lines[1:]
	}
	for _, line := range lines {
		sess.Printf("%s\n", line)
	}
	if len(rows) == 0 {
		sess.Printf("%s, revision %d: no queues\n", display.Time(v.At), v.Status.Revision)
	}
}

// withFixedWidths pads the titles and disables dropping, so that rows printed
// at different times usually line up.
func withFixedWidths(columns []display.Column) []display.Column {
	out := make([]display.Column, len(columns))
	for i, c := range columns {
		out[i] = display.Column{Title: c.Title, AlignRight: c.AlignRight}
		if c.Title == "QUEUE" {
			out[i].Title = display.Pad(c.Title, 24, false)
		} else if c.Title != "NOTE" {
			out[i].Title = display.Pad(c.Title, 8, c.AlignRight)
		}
	}
	return out
}
