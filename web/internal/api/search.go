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

// filterIn rejects null, so that a script's missing value cannot widen a purge.
type filterIn struct {
	anyQueueIn
	Text  string    `json:"q" null:"false" doc:"text to find in the ID, failed name, key or last error, ignoring case"`
	Key   string    `json:"key" null:"false" doc:"only messages with exactly this key"`
	Group string    `json:"group" null:"false" doc:"only messages in exactly this group, such as a tenant"`
	Kind  string    `json:"kind" null:"false" doc:"only messages of exactly this kind"`
	Since time.Time `json:"since" null:"false" doc:"only finished messages that ended at or after this time"`
	Until time.Time `json:"until" null:"false" doc:"only finished messages that ended before this time"`

	ErrorGroup string `json:"error_group" null:"false" doc:"only failed messages in the error group with this ID from /v1/failed-groups"`
}

func (in filterIn) filter(state queue.State) ops.Filter {
	return ops.Filter{
		Queue: in.Queue, State: state, Text: in.Text, Key: in.Key, Group: in.Group, Kind: in.Kind,
		Since: in.Since, Until: in.Until, ErrorGroup: in.ErrorGroup,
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
	State queue.State `json:"state" enum:"StateFilter" doc:"finished selects all the states in which a message can end; default: live and failed messages, or finished ones with since or until"`
	After string      `json:"after" doc:"the previous page's next"`
	limitIn
}

type listedLine struct {
	wire.Entry
	Headline string `json:"error_headline,omitempty" doc:"the line of the error that says what went wrong"`
}

func listedOf(e queue.Entry) listedLine {
	return listedLine{wire.EntryOf(e), ops.Headline(e.Error)}
}

type pageLine struct {
	Entries   []listedLine `json:"entries"`
	Next      string       `json:"next" doc:"pass as after to continue, even if this page is short or empty; empty on the last page"`
	Scanned   int          `json:"scanned" doc:"the number of messages examined"`
	Confirmed bool         `json:"confirmed" doc:"as in /v1/status"`
}

func messages(ctx context.Context, s *Server, in messagesIn) (pageLine, error) {
	limit, err := in.limit()
	if err != nil {
		return pageLine{}, err
	}
	p, err := ops.Search(ctx, s.Reader, in.filter(in.State), in.After, limit, maxScan)
	return pageLine{convert(p.Entries, listedOf), p.Next, p.Scanned, p.Confirmed}, err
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

type groupsIn struct {
	filterIn
	limitIn
}

type groupsOut struct {
	Groups      []wire.Group `json:"groups" doc:"largest first"`
	Total       int          `json:"total" doc:"the number of messages, including those in groups beyond the limit"`
	TotalGroups int          `json:"total_groups"`
	Confirmed   bool         `json:"confirmed" doc:"as in /v1/status"`
}

func failedGroups(ctx context.Context, s *Server, in groupsIn) (groupsOut, error) {
	limit, err := in.limit()
	if err != nil {
		return groupsOut{}, err
	}
	groups, confirmed, err := ops.FailureGroups(ctx, s.Reader, in.filter(queue.Failed))
	total := 0
	for _, g := range groups {
		total += g.Count
	}
	return groupsOut{convert(groups[:min(limit, len(groups))], wire.GroupOf), total, len(groups), confirmed}, err
}
