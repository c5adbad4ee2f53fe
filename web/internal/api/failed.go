//go:build unix

package api

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

// maxSelections is the number of recently used selections that the server keeps.
const maxSelections = 16

type failedIn struct {
	Queue      string  `json:"queue" required:"true"`
	ID         string  `json:"id" required:"true"`
	Generation string  `json:"generation" doc:"default: the latest failure of the ID"`
	Attempts   *uint64 `json:"attempts" doc:"if set, the message must have this many attempts"`
}

func (in failedIn) ref() queue.Ref {
	return queue.Ref{Queue: in.Queue, ID: in.ID, Generation: in.Generation}
}

// entry returns the failed message without its payload, or ErrNotFailed.
func (in failedIn) entry(ctx context.Context, s queue.Store) (queue.Entry, error) {
	e, err := ops.Failure(ctx, s, in.ref())
	if err != nil {
		return e, err
	}
	e.Payload = nil
	e.Checkpoint = nil
	if in.Attempts != nil && *in.Attempts != e.Attempts {
		return e, fmt.Errorf("%s/%s has failed again since it was listed: %w", e.Queue, e.ID, queue.ErrNotFailed)
	}
	return e, nil
}

// target returns the failure that in names.
func (in failedIn) target(ctx context.Context, s *Server) (ops.Target, error) {
	e, err := in.entry(ctx, s.Store)
	if err != nil {
		return ops.Target{}, err
	}
	return ops.Targets([]queue.Entry{e})[0], nil
}

type reprocessIn struct {
	failedIn
	WithoutChildren bool `json:"without_children" doc:"run a parent although a required child expired, or was cancelled or purged"`
	FromStart       bool `json:"from_start" doc:"delete the checkpoint, so that every step runs again"`
}

func reprocess(ctx context.Context, s *Server, in reprocessIn) (nothing, error) {
	target, err := in.target(ctx, s)
	if err != nil {
		return nothing{}, err
	}
	target.WithoutChildren = in.WithoutChildren
	target.AcceptDoubtful = true
	target.FromStart = in.FromStart
	_, err = ops.Apply(ctx, s.Store, ops.Reprocess.Change(target))
	return nothing{}, err
}

func purge(ctx context.Context, s *Server, in failedIn) (nothing, error) {
	target, err := in.target(ctx, s)
	if err != nil {
		return nothing{}, err
	}
	_, err = ops.Apply(ctx, s.Store, ops.Purge.Change(target))
	return nothing{}, err
}

// A selection is a fixed set of failures and the progress made on it.
type selection struct {
	sync.Mutex
	targets  []ops.Target // not yet done or skipped
	progress progressOut
}

type selectIn struct {
	filterIn
	Messages []failedIn `json:"messages" doc:"instead of a filter, the messages to select; those that no longer match are left out"`
}

type selectOut struct {
	Selection string         `json:"selection"`
	Count     int            `json:"count"`
	Queues    map[string]int `json:"queues" doc:"the count for each queue"`
}

func (in selectIn) targets(ctx context.Context, s *Server) ([]ops.Target, error) {
	if in.Messages == nil { // an empty array selects nothing
		return ops.Select(ctx, s.Reader, in.filter(queue.Failed))
	}
	if in.filterIn != (filterIn{}) {
		return nil, badf("messages cannot be combined with a filter")
	}
	var entries []queue.Entry
	seen := map[queue.Ref]bool{}
	for _, m := range in.Messages {
		if e, err := m.entry(ctx, s.Reader); err == nil && !seen[e.Ref()] {
			entries = append(entries, e)
			seen[e.Ref()] = true
		} else if err != nil && !errors.Is(err, queue.ErrNotFailed) {
			return nil, err
		}
	}
	return ops.Targets(entries), nil
}

func selectFailed(ctx context.Context, s *Server, in selectIn) (selectOut, error) {
	targets, err := in.targets(ctx, s)
	if err != nil {
		return selectOut{}, err
	}
	out := selectOut{rand.Text(), len(targets), map[string]int{}}
	for _, t := range targets {
		out.Queues[t.Queue]++
	}
	s.selections.Add(out.Selection, &selection{targets: targets})
	return out, nil
}

type selectionIn struct {
	Selection string `json:"selection" required:"true" doc:"from /v1/select-failed"`
}

type progressOut struct {
	Done      int          `json:"done" doc:"over all requests for this selection"`
	Skipped   int          `json:"skipped"`
	Remaining int          `json:"remaining" doc:"repeat the request until this is 0"`
	Reasons   []reasonLine `json:"reasons" doc:"the skipped messages, by error code"`
}

type reasonLine struct {
	Code       string `json:"code" enum:"ErrorCode"`
	Count      int    `json:"count"`
	Message    string `json:"message" doc:"the error for one of them"`
	FailedName string `json:"failed_name" doc:"the name of that message"`
}

// onSelection returns a handler that applies an action to the next part of a
// selection.
func onSelection(action ops.Action) func(context.Context, *Server, selectionIn) (progressOut, error) {
	return func(ctx context.Context, s *Server, in selectionIn) (_ progressOut, err error) {
		sel, ok := s.selections.Get(in.Selection)
		if !ok {
			return progressOut{}, &serverError{"no_selection", "the selection has expired, or the server has restarted; select the messages again"}
		}
		sel.Lock()
		defer sel.Unlock()
		p := &sel.progress
		sel.targets, err = action.Step(ctx, s.Store, sel.targets, func(t ops.Target, refusal error) {
			if refusal == nil {
				p.Done++
				return
			}
			p.Skipped++
			line, _ := s.errorResponse(refusal)
			if i := slices.IndexFunc(p.Reasons, func(r reasonLine) bool { return r.Code == line.Code }); i >= 0 {
				p.Reasons[i].Count++
			} else {
				p.Reasons = append(p.Reasons, reasonLine{line.Code, 1, line.Error, t.FailedName})
			}
		})
		return progressOut{p.Done, p.Skipped, len(sel.targets), append([]reasonLine{}, p.Reasons...)}, err
	}
}
