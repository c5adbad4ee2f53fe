package ops

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// batchSize is the number of entries in one read of a scan. It bounds the time
// for which the scan delays writers.
const batchSize = 1000

// A Filter selects messages. A message must match every field that is set.
type Filter struct {
	Queue string
	State queue.State // or [Finished]. Empty: live or failed
	Key   string
	Group string
	Kind  string
	Text  string // part of the ID, failed name, key or last error, in any case; see minRandomMatch

	Since, Until time.Time // as in queue.ListOptions; they select finished messages only

	ErrorGroup string  // the ID of a [FailureGroup]; selects failed messages only
	Damaged    bool    // selects the failed messages that have Entry.Damaged
	Namespace  *string // of failed messages
}

// Finished is the Filter.State for all the states in which a message can end.
const Finished queue.State = "finished"

// OnlyFinished reports whether f selects only messages that have ended.
func (f Filter) OnlyFinished() bool {
	if f.State == "" {
		return !f.Since.IsZero() || !f.Until.IsZero()
	}
	return !f.State.Live()
}

// minRandomMatch is the shortest text that may match part of a UUID or a
// generation. Shorter text, such as "403", occurs in them by chance.
const minRandomMatch = 8

var uuids = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

func (f Filter) matcher() func(queue.Entry) bool {
	text := strings.ToLower(f.Text)
	short := text != "" && len(text) < minRandomMatch
	contains := func(s string) bool {
		s = strings.ToLower(s)
		return strings.Contains(s, text) && (!short || strings.Contains(uuids.ReplaceAllString(s, "\x00"), text))
	}
	pattern := shape(text)
	inError := func(e queue.Entry) bool { // as stored, or as a list shows it
		return contains(e.Error) || contains(Headline(e.Error)) ||
			pattern != text && strings.Contains(shape(strings.ToLower(Pattern(e))), pattern)
	}
	return func(e queue.Entry) bool {
		if f.Namespace != nil && e.Namespace != *f.Namespace {
			return false
		}
		if f.Damaged && !e.Damaged {
			return false
		}
		name := e.FailedName
		if short {
			name, _, _ = strings.Cut(name, "~")
		}
		if !contains(e.ID) && !contains(name) && !contains(e.Key) && !inError(e) {
			return false
		}
		return f.ErrorGroup == "" || f.ErrorGroup == groupID(Pattern(e))
	}
}

// A Page is a part of the result of [Search].
type Page struct {
	queue.Page
	Scanned int // messages examined
}

// finishedSource stands for the finished messages in a list of queue names. It sorts
// before every name.
const finishedSource = ""

// Search returns up to limit matching messages that follow the cursor after.
// Finished messages come first, newest first; live ones follow by queue
// and enqueue order. Search stops early once it has examined about budget
// messages, so only an empty Next marks the end.
func Search(ctx context.Context, s queue.Store, f Filter, after string, limit, budget int) (Page, error) {
	first, position, ok := strings.Cut(after, ":")
	if !ok && after != "" {
		return Page{}, fmt.Errorf("the cursor %q is not from an earlier page: %w", after, queue.ErrInvalid)
	}
	sources, confirmed, err := f.sources(ctx, s)
	if err != nil {
		return Page{}, err
	}
	start, found := slices.BinarySearch(sources, first)
	sources = sources[start:]
	if !found {
		position = ""
	}
	out := Page{Page: queue.Page{Confirmed: confirmed}}
	match := f.matcher()
	size := batchSize
	for len(sources) > 0 && len(out.Entries) < limit && budget > 0 {
		wanted := limit - len(out.Entries)
		if f.Text == "" && f.ErrorGroup == "" && !f.Damaged && f.Namespace == nil {
			size = min(wanted, batchSize)
		}
		p, err := f.list(ctx, s, sources[0], position, size)
		if err != nil {
			return Page{}, err
		}
		var matches []int
		for i := 0; i < len(p.Entries) && len(matches) <= wanted; i++ {
			if match(p.Entries[i]) {
				matches = append(matches, i)
			}
		}
		if len(matches) > wanted {
			// The store's cursors are opaque. To get one that points into this
			// batch, read it again up to the first match that does not fit.
			size = matches[wanted]
			continue
		}
		for _, i := range matches {
			out.Entries = append(out.Entries, p.Entries[i])
		}
		out.Confirmed = out.Confirmed && p.Confirmed
		out.Revision = p.Revision
		out.Scanned += len(p.Entries)
		budget -= len(p.Entries) + 1
		position = p.Next
		if position == "" {
			sources = sources[1:]
		} else if len(p.Entries) < size {
			budget -= rules.MaxClaim // the store skipped that many
		}
	}
	if len(sources) > 0 {
		out.Next = sources[0] + ":" + position
	}
	return out, nil
}

// sources returns the sorted names of the listings that may contain matches.
func (f Filter) sources(ctx context.Context, s queue.Store) (names []string, confirmed bool, err error) {
	switch {
	case f.State != "" && f.State != Finished && !f.State.Live() && !slices.Contains(validate.FinishedStates, f.State):
		return nil, false, fmt.Errorf("state %q is not ready, scheduled, blocked, processing, %s or one of %s: %w",
			f.State, Finished, validate.FinishedStates, queue.ErrInvalid)
	case f.State == queue.Failed, f.State == "" && f.ErrorGroup != "":
		return []string{finishedSource}, true, nil
	case f.ErrorGroup != "":
		return nil, false, fmt.Errorf("only failed messages have an error group: %w", queue.ErrInvalid)
	case f.OnlyFinished():
		return []string{finishedSource}, true, nil
	case !f.Since.IsZero() || !f.Until.IsZero():
		return nil, false, fmt.Errorf("since and until apply to finished messages, not to %s ones: %w", f.State, queue.ErrInvalid)
	case f.State == "":
		names = []string{finishedSource}
	}
	if f.Queue != "" {
		return append(names, f.Queue), true, nil
	}
	st, err := s.Status(ctx, queue.StatusOptions{})
	for name, q := range st.Queues {
		counts := map[queue.State]uint64{
			"": q.Unacked(), queue.Ready: q.Ready, queue.Scheduled: q.Scheduled, queue.Blocked: q.Blocked, queue.Processing: q.Processing,
		}
		if counts[f.State] > 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, st.Confirmed, err
}

func (f Filter) list(ctx context.Context, s queue.Store, source, after string, limit int) (queue.Page, error) {
	o := queue.ListOptions{After: after, Limit: limit, State: f.State, Key: f.Key, Group: f.Group, Kind: f.Kind, Since: f.Since, Until: f.Until}
	if source != finishedSource {
		return s.List(ctx, source, o)
	}
	switch {
	case f.State == Finished:
		o.State = ""
	case f.ErrorGroup != "" || !f.OnlyFinished():
		o.State = queue.Failed
	}
	return s.ListFinished(ctx, f.Queue, o)
}

// eachFailed visits every failed message that matches f.
func eachFailed(ctx context.Context, s queue.Store, f Filter, visit func(queue.Entry)) (confirmed bool, err error) {
	f.State = queue.Failed
	confirmed = true
	for after := ""; ; {
		p, err := Search(ctx, s, f, after, batchSize, batchSize)
		if err != nil {
			return false, err
		}
		for _, e := range p.Entries {
			visit(e)
		}
		after = p.Next
		confirmed = confirmed && p.Confirmed
		if after == "" {
			return confirmed, nil
		}
	}
}
