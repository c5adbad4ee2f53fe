package ops

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// batchSize is the number of entries in one read of a scan. It bounds the time
// for which the scan delays writers.
const batchSize = 1000

// A Filter selects messages. A message must match every field that is set.
type Filter struct {
	Queue string
	State queue.State // as in queue.ListOptions
	Key   string
	Group string
	Kind  string
	Text  string // part of the ID, failed name, key or last error, in any case; see minRandomMatch

	Since, Until time.Time // as in queue.ListOptions; they select finished messages only

	// These select failed messages only.
	Pattern    string // the ID of an [ErrorPattern]
	Damaged    bool   // those that have Entry.Damaged
	FailedName string
	Namespace  *string
}

// Selected returns the state that f lists. Unless it is given, the other fields
// imply it. Empty: live and failed messages.
func (f Filter) Selected() queue.State {
	switch {
	case f.State != "":
		return f.State
	case f.onlyFailed():
		return queue.Failed
	case !f.Since.IsZero() || !f.Until.IsZero():
		return queue.Finished
	}
	return ""
}

func (f Filter) onlyFailed() bool {
	return f.Pattern != "" || f.Damaged || f.FailedName != "" || f.Namespace != nil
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
		return f.Pattern == "" || f.Pattern == patternID(Pattern(e))
	}
}

// A Page is a part of the result of [Search].
type Page struct {
	queue.Page
	Scanned int // messages examined
}

// Search returns up to limit matching messages that follow the cursor after, in
// the order of queue.Store.List. It stops early once it has examined about budget
// messages, so only an empty Next marks the end.
func Search(ctx context.Context, s queue.Store, f Filter, after string, limit, budget int) (Page, error) {
	o := queue.ListOptions{
		After: after, Limit: batchSize, State: f.Selected(), Key: f.Key, Group: f.Group, Kind: f.Kind,
		Since: f.Since, Until: f.Until, FailedName: f.FailedName,
	}
	if f.onlyFailed() && o.State != queue.Failed {
		return Page{}, fmt.Errorf("pattern, damaged, failed name and namespace select failed messages, not %s ones: %w", o.State, queue.ErrInvalid)
	}
	out := Page{Page: queue.Page{Confirmed: true}}
	match := f.matcher()
	for len(out.Entries) < limit && budget > 0 {
		wanted := limit - len(out.Entries)
		if f.Text == "" && !f.onlyFailed() {
			o.Limit = min(wanted, batchSize)
		}
		p, err := s.List(ctx, f.Queue, o)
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
			o.Limit = matches[wanted]
			continue
		}
		for _, i := range matches {
			out.Entries = append(out.Entries, p.Entries[i])
		}
		out.Confirmed = out.Confirmed && p.Confirmed
		out.Revision = p.Revision
		out.Hint = p.Hint
		out.Next = p.Next
		out.Scanned += len(p.Entries)
		if p.Next == "" {
			break
		}
		budget -= len(p.Entries) + 1
		if len(p.Entries) < o.Limit {
			budget -= rules.MaxClaim // the store skipped that many
		}
		o.After = p.Next
	}
	return out, nil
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
