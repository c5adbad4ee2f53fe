package core

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Listed reports whether n has a retained or failed message, and so is in
// endedIndex and recentIndex.
func (n OutcomeNote) Listed() bool { return n.Message != nil || n.FailedName != "" }

// Rank maps a time or a sequence number to one that sorts the newest first.
func Rank[T int64 | uint64](n T) int64 { return MaxNumber - int64(min(max(n, 0), MaxNumber)) }

func ranks(endedAt int64, seq uint64) string { return number(Rank(endedAt)) + " " + number(Rank(seq)) }

// finishedKeys returns the keys of a note in endedIndex and recentIndex, or
// empty ones.
func (q *queueTx) finishedKeys(note Note) (ended, recent string) {
	n, _ := note.(OutcomeNote)
	if !n.Listed() {
		return "", ""
	}
	position := string(n.State) + " " + ranks(n.EndedAt, n.Seq)
	return prefix(endedIndex, q.name) + position, recentIndex + " " + position + " " + q.name
}

// finishedRange selects a part of endedIndex or recentIndex.
type finishedRange struct {
	Queue    string // empty: all
	States   []queue.State
	From, To string // bounds for the part of a key that follows the state
}

func newFinishedRange(name string, o queue.ListOptions) (finishedRange, error) {
	r := finishedRange{Queue: name, States: validate.FinishedStates, To: never}
	if o.State != queue.Finished {
		r.States = []queue.State{o.State}
	}
	if !o.Since.IsZero() {
		r.To = number(Rank(roundUp(o.Since)) + 1)
	}
	if !o.Until.IsZero() {
		r.From = number(Rank(roundUp(o.Until)) + 1)
	}
	if o.After == "" {
		return r, nil
	}
	position, ok := parseFinishedCursor(o.After, name == "")
	if !ok {
		return r, invalidCursor(o.After)
	}
	r.From = max(r.From, position+"\n") // in Redis, a tab and a name follow the position
	return r, nil
}

// finishedCursor returns the cursor of the page that follows n.
func finishedCursor(queueName string, n OutcomeNote) string {
	return fmt.Sprintf("%d,%d,%s", max(0, n.EndedAt), n.Seq, queueName)
}

// parseFinishedCursor returns the position that a cursor has in an index.
func parseFinishedCursor(cursor string, allQueues bool) (position string, ok bool) {
	fields := strings.SplitN(cursor, ",", 3)
	if len(fields) != 3 {
		return "", false
	}
	endedAt, errTime := strconv.ParseUint(fields[0], 10, 53)
	seq, errSeq := strconv.ParseUint(fields[1], 10, 53)
	position = ranks(int64(endedAt), seq)
	if allQueues {
		position += " " + fields[2]
	}
	return position, cmp.Or(errTime, errSeq, rules.CheckQueue(fields[2])) == nil
}

// A finishedHead is the next entry of one state's part of a finishedRange.
type finishedHead struct {
	indexEntry
	prefix string // of that part's keys
}

func (h finishedHead) position() string { return h.key[len(h.prefix):] }

// listFinished merges the states of r, with the same bound as list.
func (tx *Tx) listFinished(r finishedRange, o queue.ListOptions) queue.Page {
	page := queue.Page{Revision: tx.Revision(), Confirmed: !tx.Unconfirmed}
	var heads []finishedHead
	advance := func(prefix, from string) {
		if from >= r.To {
			return
		}
		for _, e := range tx.entries(prefix+from, prefix+r.To, 1) {
			heads = append(heads, finishedHead{e, prefix})
		}
	}
	for _, state := range r.States {
		if r.Queue == "" {
			advance(prefix(recentIndex, string(state)), r.From)
		} else {
			advance(prefix(endedIndex, r.Queue)+string(state)+" ", r.From)
		}
	}
	last := ""
	for skipped := 0; len(heads) > 0; {
		slices.SortFunc(heads, func(a, b finishedHead) int { return strings.Compare(a.position(), b.position()) })
		head := heads[0]
		q, n := tx.resolveFinished(head.indexEntry)
		e, m := q.finishedEntry(n)
		match := m != nil && matches(o, e)
		switch {
		case match && len(page.Entries) == o.Limit, skipped == rules.MaxClaim:
			page.Next = last
			return page
		case match:
			page.Entries = append(page.Entries, e)
		default:
			skipped++
		}
		last = finishedCursor(q.name, n)
		heads = heads[1:]
		advance(head.prefix, after(head.position()))
	}
	return page
}

// queueOfFinished returns the queue name in a key of endedIndex or recentIndex.
func queueOfFinished(key string) string {
	if strings.HasPrefix(key, recentIndex) {
		return key[strings.LastIndexByte(key, ' ')+1:]
	}
	name, _ := splitKey(key)
	return name
}

// resolveFinished returns the outcome that an index entry points to.
func (tx *Tx) resolveFinished(e indexEntry) (*queueTx, OutcomeNote) {
	q := tx.queue(queueOfFinished(e.key))
	note := storedNote[Note](q, e.id)
	if ended, recent := q.finishedKeys(note); e.key != ended && e.key != recent {
		abortIf(inconsistent("index entry %q has no outcome", e.key))
	}
	return q, note.(OutcomeNote)
}

// finishedEntry returns the message that has the outcome n, or nil if reads must
// not see it.
func (q *queueTx) finishedEntry(n OutcomeNote) (e queue.Entry, m *Message) {
	switch {
	case !n.Listed() || q.Removal == deleteQueue || q.tx.expired(n):
		return e, nil
	case n.FailedName != "":
		f := q.tx.failedOf(n)
		return q.tx.failedEntry(n.Namespace, n.FailedName, f), f.Message
	}
	e = q.tx.entry(q.name, n.ID, n.Message)
	e.EndedAt = time.UnixMilli(n.EndedAt)
	e.Cancelling = false
	e.LiveChildren = 0 // its children no longer update the count
	return e, n.Message
}
