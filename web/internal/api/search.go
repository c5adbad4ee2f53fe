//go:build unix

package api

import (
	"cmp"
	"context"
	"time"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

const (
	defaultPage = 100
	maxPage     = 1000
	maxScan     = 10_000 // messages that one search request examines
)

// filterIn is shared by listings and selections, so that a bulk action applies to
// the messages that a listing shows.
type filterIn struct {
	anyQueueIn
	Text  string    `json:"q" doc:"text to find in the ID, failed name, key or last error, ignoring case"`
	Key   string    `json:"key" doc:"only messages with exactly this key"`
	Group string    `json:"group" doc:"only messages in exactly this group, such as a tenant"`
	Kind  string    `json:"kind" doc:"only messages of exactly this kind"`
	Since time.Time `json:"since" doc:"only finished messages that ended at or after this time"`
	Until time.Time `json:"until" doc:"only finished messages that ended before this time"`

	Pattern    string  `json:"pattern" doc:"only failed messages with the error pattern that has this ID in /v1/failures"`
	FailedName string  `json:"failed_name" doc:"only failed messages with exactly this failed name"`
	Namespace  *string `json:"namespace" empty:"true" doc:"only failed messages in this namespace; empty: the default namespace"`
}

func (in filterIn) filter(state queue.State) ops.Filter {
	return ops.Filter{
		Queue: in.Queue, State: state, Text: in.Text, Key: in.Key, Group: in.Group, Kind: in.Kind,
		Since: in.Since, Until: in.Until, Pattern: in.Pattern, FailedName: in.FailedName, Namespace: in.Namespace,
	}
}

type limitIn struct {
	Limit int `json:"limit" doc:"1 to 1,000; default: 100"`
}

func (in limitIn) limit() (int, error) {
	return cmp.Or(in.Limit, defaultPage), checkRange("limit", cmp.Or(in.Limit, defaultPage), 1, maxPage)
}

type messagesIn struct {
	filterIn
	State queue.State `json:"state" enum:"StateFilter" doc:"pending, live and finished select several states; default: live and failed messages, or finished ones with since or until"`
	After string      `json:"after" empty:"true" doc:"the previous page's next"`
	limitIn
	previewIn
}

type listedLine struct {
	wire.Entry
	Headline string `json:"error_headline,omitempty" doc:"the line of the error that says what went wrong"`
	Preview  string `json:"payload_preview,omitempty" doc:"with preview: the start of the payload"`
}

type pageLine struct {
	Entries   []listedLine `json:"entries"`
	Next      string       `json:"next" doc:"pass as after to continue, even if this page is short or empty; empty on the last page"`
	Scanned   int          `json:"scanned" doc:"the number of messages examined"`
	Confirmed bool         `json:"confirmed" doc:"as in /v1/status"`
	Hint      string       `json:"hint,omitempty" doc:"set if there are no finished messages and the queue has no retention; it has the remedy"`
}

func messages(ctx context.Context, s *Server, in messagesIn) (pageLine, error) {
	limit, err := in.limit()
	if err != nil {
		return pageLine{}, err
	}
	p, err := ops.Search(ctx, s.Reader, in.filter(in.State), in.After, limit, maxScan)
	if err != nil {
		return pageLine{}, err
	}
	previews, err := in.previews(ctx, s, p.Entries, p.Confirmed)
	entries := convert(p.Entries, func(e queue.Entry) listedLine {
		return listedLine{wire.EntryOf(e), ops.Headline(e.Error), previews[e.Ref()]}
	})
	return pageLine{entries, p.Next, p.Scanned, p.Confirmed, p.Hint}, err
}

type findIn struct {
	ID string `json:"id" required:"true" doc:"a complete ID or failed name"`
	anyQueueIn
}

type findOut struct {
	Matches   []wire.Outcome `json:"matches"`
	Confirmed bool           `json:"confirmed" doc:"as in /v1/status"`
}

func find(ctx context.Context, s *Server, in findIn) (findOut, error) {
	st, err := in.status(ctx, s)
	if err != nil {
		return findOut{}, err
	}
	found, err := ops.Find(ctx, s.Reader, st, in.ID)
	return findOut{convert(found, wire.OutcomeOf), st.Confirmed}, err
}

type failuresIn struct {
	filterIn
	limitIn
	previewIn
}

type errorPatternLine struct {
	wire.ErrorPattern
	Preview string `json:"payload_preview,omitempty" doc:"with preview: the start of the example's payload"`
}

type failuresOut struct {
	Patterns      []errorPatternLine `json:"patterns" doc:"most frequent first"`
	Total         int                `json:"total" doc:"the number of messages, including those with patterns beyond the limit"`
	TotalPatterns int                `json:"total_patterns"`
	Confirmed     bool               `json:"confirmed" doc:"as in /v1/status"`
}

func failures(ctx context.Context, s *Server, in failuresIn) (failuresOut, error) {
	limit, err := in.limit()
	if err != nil {
		return failuresOut{}, err
	}
	patterns, confirmed, err := ops.ErrorPatterns(ctx, s.Reader, in.filter(queue.Failed))
	if err != nil {
		return failuresOut{}, err
	}
	total := 0
	for _, p := range patterns {
		total += p.Count
	}
	listed := patterns[:min(limit, len(patterns))]
	examples := convert(listed, func(p *ops.ErrorPattern) queue.Entry { return p.Example })
	previews, err := in.previews(ctx, s, examples, confirmed)
	lines := convert(listed, func(p *ops.ErrorPattern) errorPatternLine {
		return errorPatternLine{wire.ErrorPatternOf(p), previews[p.Example.Ref()]}
	})
	return failuresOut{lines, total, len(patterns), confirmed}, err
}
