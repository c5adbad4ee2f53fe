package tables

import (
	"errors"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// noteRow stores any type of core.Note. Each type uses some of the columns.
type noteRow struct {
	queue, name string
	noteFields

	timeRank, seqRank int64 // make the SQL indexes sort like core's
}

// noteFields has every field of every type of note, under the same name.
type noteFields struct {
	Queue, ID, Generation string
	State                 queue.State
	EndedAt, Expires      int64
	Result, Error         string
	Namespace, FailedName string
	Seq                   uint64
	Retained              bool
	Next                  int64
	Message, Attempts     string // JSON
}

func newNoteRow(queueName, name string, note core.Note) *noteRow {
	r := &noteRow{queue: queueName, name: name}
	switch n := note.(type) {
	case core.OutcomeNote:
		r.noteFields = noteFields{
			ID: n.ID, Generation: n.Generation, State: n.State, EndedAt: n.EndedAt, Expires: n.Expires,
			Result: n.Result, Error: n.Error, Namespace: n.Namespace, FailedName: n.FailedName,
			Seq: n.Seq, Message: toJSON(n.Message),
		}
		if n.Listed() {
			r.timeRank = core.Rank(n.EndedAt)
			r.seqRank = core.Rank(n.Seq)
		}
	case core.HistoryNote:
		r.noteFields = noteFields{ID: n.ID, Attempts: toJSON(n.Attempts)}
	case core.ChildNote:
		r.noteFields = noteFields{
			Queue: n.Queue, ID: n.ID, Generation: n.Generation, State: n.State, EndedAt: n.EndedAt,
			Result: n.Result, Error: n.Error, Namespace: n.Namespace, FailedName: n.FailedName,
		}
	case core.UniqueNote:
		r.noteFields = noteFields{ID: n.ID, Generation: n.Generation, Expires: n.Expires}
	case core.FlowNote:
		r.noteFields = noteFields{Generation: n.Generation, State: n.State, Expires: n.Expires, Retained: n.Retained, Next: n.Next}
	case core.RemovalNote:
		r.noteFields = noteFields{Expires: n.Expires}
	}
	return r
}

func (r *noteRow) columns(list []column) []column {
	return append(list, []column{
		{"queue", &r.queue}, {"name", &r.name}, {"expires", &r.Expires}, {"child_queue", &r.Queue}, {"id", &r.ID},
		{"generation", &r.Generation}, {"state", (*string)(&r.State)}, {"ended_at", &r.EndedAt},
		{"namespace", &r.Namespace}, {"failed_name", &r.FailedName}, {"error", &r.Error}, {"result", &r.Result},
		{"seq", &r.Seq}, {"time_rank", &r.timeRank}, {"seq_rank", &r.seqRank}, {"message", &r.Message},
		{"attempts", &r.Attempts}, {"retained", &r.Retained}, {"next_child", &r.Next},
	}...)
}

func (r *noteRow) key() string { return "note " + r.queue + " " + r.name }

// record returns nil if the row is not a valid note of the type that its name
// requires, or has a value in a column that the type does not use.
func (r *noteRow) record(any) any {
	note, err := core.Decode(r.key(), r.fill)
	if err != nil || *newNoteRow(r.queue, r.name, note.(core.Note)) != *r {
		return nil
	}
	return note
}

var errInvalidJSON = errors.New("invalid JSON")

// fill copies the columns into the note that p points to.
func (r *noteRow) fill(p any) error {
	switch n := p.(type) {
	case *core.OutcomeNote:
		*n = core.OutcomeNote{
			ID: r.ID, Generation: r.Generation, State: r.State, EndedAt: r.EndedAt, Expires: r.Expires,
			Result: r.Result, Error: r.Error, Namespace: r.Namespace, FailedName: r.FailedName, Seq: r.Seq,
		}
		if !fromJSON(r.Message, &n.Message) {
			return errInvalidJSON
		}
	case *core.HistoryNote:
		n.ID = r.ID
		if !fromJSON(r.Attempts, &n.Attempts) {
			return errInvalidJSON
		}
	case *core.ChildNote:
		*n = core.ChildNote{
			Queue: r.Queue, ID: r.ID, Generation: r.Generation, State: r.State, EndedAt: r.EndedAt,
			Result: r.Result, Error: r.Error, Namespace: r.Namespace, FailedName: r.FailedName,
		}
	case *core.UniqueNote:
		*n = core.UniqueNote{ID: r.ID, Generation: r.Generation, Expires: r.Expires}
	case *core.FlowNote:
		*n = core.FlowNote{Generation: r.Generation, State: r.State, Expires: r.Expires, Retained: r.Retained, Next: r.Next}
	case *core.RemovalNote:
		*n = core.RemovalNote{Expires: r.Expires}
	}
	return nil
}
