//go:build unix

package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

type messageOut struct {
	wire.Outcome
	Entry     *shownLine     `json:"entry" doc:"null if only its outcome is known, as after a purge"`
	Ancestors []wire.Outcome `json:"ancestors" doc:"its parents in a flow, starting at the root"`
	Others    []wire.Outcome `json:"others" doc:"other generations of its ID"`
	Confirmed bool           `json:"confirmed" doc:"as in /v1/status"`
}

func message(ctx context.Context, s *Server, in refIn) (out messageOut, err error) {
	o, e, err := ops.Show(ctx, s.Reader, queue.Ref(in))
	if err != nil {
		return out, err
	}
	out = messageOut{Outcome: wire.OutcomeOf(o), Ancestors: []wire.Outcome{}}
	if e != nil {
		out.Entry = new(entryOf(*e))
	}
	for e != nil && e.Parent.ID != "" {
		o, e, err = ops.Show(ctx, s.Reader, e.Parent)
		if err != nil && !errors.Is(err, queue.ErrNotFound) {
			return out, err
		}
		out.Ancestors = slices.Insert(out.Ancestors, 0, wire.OutcomeOf(o))
	}
	found, err := find(ctx, s, findIn{in.ID, anyQueueIn{in.Queue}})
	out.Others = slices.DeleteFunc(found.Matches, func(o wire.Outcome) bool { return o.ID != in.ID || o.Ref == out.Ref })
	out.Confirmed = found.Confirmed
	return out, err
}

type childrenIn struct {
	refIn
	After string `json:"after" empty:"true" doc:"the previous page's next"`
	Limit int    `json:"limit" doc:"1 to 1,000; default: all children"`
}

type childLine struct {
	wire.Outcome
	Children int `json:"children,omitempty" doc:"the number of its own children; reported only with limit"`
}

type childrenOut struct {
	Children []childLine         `json:"children" doc:"in the order in which the flow listed them"`
	Total    int                 `json:"total"`
	States   map[queue.State]int `json:"states" doc:"the number of children in each state, on all pages"`
	Next     string              `json:"next" doc:"pass as after to continue; empty on the last page"`
}

// children reads all of a parent's children to count their states.
// rules.MaxFlowMessages bounds that work.
func children(ctx context.Context, s *Server, in childrenIn) (out childrenOut, err error) {
	from, err := strconv.Atoi(cmp.Or(in.After, "0"))
	if err != nil || from < 0 {
		return out, badf("after must be the next of an earlier page")
	}
	if err := checkRange("limit", in.Limit, 0, maxPage); err != nil {
		return out, err
	}
	all, err := s.Reader.Children(ctx, queue.Ref(in.refIn))
	if err != nil {
		return out, err
	}
	out = childrenOut{Children: []childLine{}, Total: len(all), States: map[queue.State]int{}}
	for _, o := range all {
		out.States[o.State]++
	}
	page := all[min(from, len(all)):]
	if in.Limit > 0 && len(page) > in.Limit {
		page = page[:in.Limit]
		out.Next = strconv.Itoa(from + in.Limit)
	}
	for _, o := range page {
		var own []queue.Outcome
		if in.Limit > 0 {
			own, err = s.Reader.Children(ctx, o.Ref)
			if err != nil && !errors.Is(err, queue.ErrNotFound) {
				return out, err
			}
		}
		out.Children = append(out.Children, childLine{wire.OutcomeOf(o), len(own)})
	}
	return out, nil
}
