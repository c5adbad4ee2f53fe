package core

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

const defaultPage = 100

// List implements queue.Store. It chooses the index that serves o.
func (s *Client) List(ctx context.Context, name string, o queue.ListOptions) (queue.Page, error) {
	o.Limit = cmp.Or(o.Limit, defaultPage)
	switch {
	case o.State == "" && byFailedName(o):
		o.State = queue.Failed
	case o.State == "" && byTime(o):
		o.State = queue.Finished
	}
	if err := cmp.Or(checkFilter(name, o), checkState(o)); err != nil {
		return queue.Page{}, err
	}
	switch {
	case o.FailedName != "" || o.Namespace != nil && !byTime(o):
		return s.listByName(ctx, name, o)
	case selectsFinished(o.State):
		return s.listFinished(ctx, name, o)
	case o.State != "" && name != "":
		return s.listLive(ctx, name, o)
	}
	return s.listParts(ctx, name, o)
}

func byFailedName(o queue.ListOptions) bool { return o.FailedName != "" || o.Namespace != nil }

func byTime(o queue.ListOptions) bool { return !o.Since.IsZero() || !o.Until.IsZero() }

func selectsFinished(state queue.State) bool {
	return state == queue.Finished || slices.Contains(validate.FinishedStates, state)
}

func selectsLive(state queue.State) bool {
	return state == queue.Live || state == queue.Pending || state.Live()
}

func checkFilter(name string, o queue.ListOptions) error {
	err := cmp.Or(checkLimit(o.Limit), rules.CheckText("key", o.Key), validate.Group(o.Group), validate.Kind(o.Kind))
	if name != "" {
		err = cmp.Or(err, rules.CheckQueue(name))
	}
	if o.ID != "" {
		err = cmp.Or(err, rules.CheckID(o.ID))
	}
	if o.FailedName != "" {
		err = cmp.Or(err, rules.CheckFailedName(o.FailedName))
	}
	if o.Namespace != nil {
		err = cmp.Or(err, rules.CheckNamespace(*o.Namespace))
	}
	return cmp.Or(err, validate.TimeRange(o.Since, o.Until))
}

// checkState refuses an unknown state, and one that contradicts another field.
func checkState(o queue.ListOptions) error {
	const onlyFinished = "applies only to finished messages"
	live := selectsLive(o.State)
	switch {
	case o.State != "" && !live && !selectsFinished(o.State):
		const states = "live, pending, ready, scheduled, blocked, processing, finished, completed, failed, cancelled or expired"
		return invalidField("State", fmt.Sprintf("is %.200q, must be %s", o.State, states))
	case byFailedName(o) && o.State != queue.Failed:
		return invalidField("State", "must be failed or empty to select by failed name or namespace")
	case live && !o.Since.IsZero():
		return invalidField("Since", onlyFinished)
	case live && !o.Until.IsZero():
		return invalidField("Until", onlyFinished)
	}
	return nil
}

func invalidCursor(cursor string) error {
	return fmt.Errorf("the cursor %.200q is not from an earlier page: %w", cursor, queue.ErrInvalid)
}

// listLive lists the live messages of one queue. The cursor is a sequence number.
func (s *Client) listLive(ctx context.Context, name string, o queue.ListOptions) (queue.Page, error) {
	var from uint64
	if o.After != "" {
		last, err := strconv.ParseUint(o.After, 10, 53)
		if err != nil {
			return queue.Page{}, invalidCursor(o.After)
		}
		from = last + 1
	}
	return read(ctx, s, nil, call("list", name, from, o), func(tx *Tx) (queue.Page, error) {
		return tx.list(name, from, o), nil
	})
}

// listFinished lists the messages that have ended, newest first.
func (s *Client) listFinished(ctx context.Context, name string, o queue.ListOptions) (queue.Page, error) {
	r, err := newFinishedRange(name, o)
	page, err := read(ctx, s, err, call("listFinished", r, o), func(tx *Tx) (queue.Page, error) {
		return tx.listFinished(r, o), nil
	})
	if err != nil {
		return page, err
	}
	if o.Namespace != nil {
		page.Entries = slices.DeleteFunc(page.Entries, func(e queue.Entry) bool { return e.Namespace != *o.Namespace })
	}
	empty := len(page.Entries) == 0 && o.After == "" && page.Next == ""
	if empty && o.State != queue.Failed && o.State != queue.Expired { // those need no retention
		page.Hint, err = s.retentionHint(ctx, name)
	}
	return page, err
}

// retentionHint returns the Page.Hint for a queue, or for all queues if name is
// empty.
func (s *Client) retentionHint(ctx context.Context, name string) (string, error) {
	var o queue.StatusOptions
	if name != "" {
		o.Queues = []string{name}
	}
	st, err := s.Status(ctx, o)
	if err != nil {
		return "", err
	}
	var without []string
	for name, q := range st.Queues {
		if q.Settings.Retention == 0 {
			without = append(without, name)
		}
	}
	if without == nil {
		return "", nil
	}
	return noRetention(slices.Min(without)), nil
}

// A nameRange selects a part of failedTable or originIndex.
type nameRange struct {
	Queue         string // empty: all
	Namespace     string
	AllNamespaces bool // only with ListOptions.FailedName
}

// listByName lists failed messages in name order. The cursor is a failed name or,
// for one name in all namespaces, a namespace, a space and that name.
func (s *Client) listByName(ctx context.Context, name string, o queue.ListOptions) (queue.Page, error) {
	r := nameRange{Queue: name, AllNamespaces: o.Namespace == nil}
	namespace := ""
	failedName := o.After
	if r.AllNamespaces {
		namespace, failedName, _ = strings.Cut(o.After, " ")
	} else {
		r.Namespace = *o.Namespace
	}
	if o.After != "" && cmp.Or(rules.CheckNamespace(namespace), rules.CheckFailedName(failedName)) != nil {
		return queue.Page{}, invalidCursor(o.After)
	}
	c := call("listFailed", r, o)
	list := (*Tx).listFailed
	if o.FailedName != "" {
		c.Name = "listNamed"
		list = (*Tx).listNamed
	}
	page, err := read(ctx, s, nil, c, func(tx *Tx) (queue.Page, error) { return list(tx, r, o), nil })
	page.Entries = slices.DeleteFunc(page.Entries, func(e queue.Entry) bool {
		return e.EndedAt.Before(o.Since) || !o.Until.IsZero() && !e.EndedAt.Before(o.Until)
	})
	return page, err
}

// failedPart stands for the failed messages in a list of queue names. It sorts
// before every name.
const failedPart = ""

// listParts fills a page from several listings: the failed messages, unless o has
// a state, and then the live messages of each queue. The cursor is the name of a
// part, a colon and that part's cursor.
func (s *Client) listParts(ctx context.Context, name string, o queue.ListOptions) (queue.Page, error) {
	first, position, ok := strings.Cut(o.After, ":")
	if !ok && o.After != "" {
		return queue.Page{}, invalidCursor(o.After)
	}
	parts, page, err := s.parts(ctx, name, o.State)
	if err != nil {
		return queue.Page{}, err
	}
	start, found := slices.BinarySearch(parts, first)
	parts = parts[start:]
	if !found {
		position = ""
	}
	for len(parts) > 0 && len(page.Entries) < o.Limit {
		rest := o
		rest.After = position
		rest.Limit = o.Limit - len(page.Entries)
		p, err := s.listPart(ctx, name, parts[0], rest)
		if err != nil {
			return queue.Page{}, err
		}
		page.Entries = append(page.Entries, p.Entries...)
		page.Revision = p.Revision
		page.Confirmed = page.Confirmed && p.Confirmed
		position = p.Next
		if position != "" {
			break
		}
		parts = parts[1:]
	}
	if len(parts) > 0 {
		page.Next = parts[0] + ":" + position
	}
	return page, nil
}

// parts returns the sorted names of the listings that may contain messages with
// a state, and an empty page.
func (s *Client) parts(ctx context.Context, name string, state queue.State) (parts []string, _ queue.Page, _ error) {
	if state == "" {
		parts = append(parts, failedPart)
	}
	if name != "" {
		return append(parts, name), queue.Page{Confirmed: true}, nil
	}
	st, err := s.Status(ctx, queue.StatusOptions{})
	for name, q := range st.Queues {
		counts := map[queue.State]uint64{
			queue.Live: q.Unacked(), queue.Pending: q.Pending, queue.Processing: q.Processing,
			queue.Ready: q.Ready, queue.Scheduled: q.Scheduled, queue.Blocked: q.Blocked,
		}
		if counts[cmp.Or(state, queue.Live)] > 0 {
			parts = append(parts, name)
		}
	}
	slices.Sort(parts)
	return parts, queue.Page{Revision: st.Revision, Confirmed: st.Confirmed}, err
}

func (s *Client) listPart(ctx context.Context, name, part string, o queue.ListOptions) (queue.Page, error) {
	if part == failedPart {
		o.State = queue.Failed
		return s.listFinished(ctx, name, o)
	}
	o.State = cmp.Or(o.State, queue.Live)
	return s.listLive(ctx, part, o)
}
