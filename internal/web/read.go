//go:build unix

package web

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	holdfast "example.com/holdfast/v2"

	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

const (
	maxPage   = 1000 // entries per response
	maxOldest = 100  // queues per response that report their oldest message
)

type statusIn struct {
	Queues []string `json:"queue" doc:"may stand there several times. Left out: all"`
	Oldest bool     `json:"oldest" doc:"say when the first live message of each queue was enqueued, of the first 100 that have some"`
}

func status(ctx context.Context, s *Server, in statusIn) (out statusLine, err error) {
	for _, name := range in.Queues {
		if err := queue.CheckQueue(name); err != nil {
			return out, err
		}
	}
	var st holdfast.Inspection
	if file, ok := s.Store.(fileStore); ok {
		st, err = file.Inspect(ctx, holdfast.InspectOptions{Queues: in.Queues})
	} else {
		st.Status, err = s.Store.Status(ctx, queue.StatusOptions{Queues: in.Queues})
	}
	if err != nil {
		return out, err
	}
	out = statusLine{
		Store: s.Store.ID(), Now: s.now().UTC(), Revision: st.Revision, Confirmed: st.Confirmed, Owner: st.Owner,
		Queues: map[string]queueLine{},
	}
	listed := 0
	for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
		l := queueLine{Queue: forms.QueueOf(st.Queues[name], st.Confirmed)}
		if in.Oldest && l.Unacked > 0 && listed < maxOldest {
			listed++
			p, err := s.Store.List(ctx, name, queue.ListOptions{Limit: 1})
			if err != nil {
				return out, err
			}
			if len(p.Entries) > 0 {
				l.Oldest = forms.OrNull(p.Entries[0].EnqueuedAt)
			}
		}
		out.Queues[name] = l
	}
	return out, nil
}

type listIn struct {
	Key   string `json:"key" doc:"only messages with this key. A filtered page may be short or empty: continue until next is empty"`
	After string `json:"after" doc:"next of the page before. Left out: from the start"`
	Limit int    `json:"limit" doc:"the most entries, 1,000 at most. Left out: 100"`
}

func (in listIn) options() (queue.ListOptions, error) {
	if in.Limit < 0 || in.Limit > maxPage {
		return queue.ListOptions{}, badf("limit is %d: from 1 to %d", in.Limit, maxPage)
	}
	return queue.ListOptions{After: in.After, Limit: in.Limit, Key: in.Key}, nil
}

type messagesIn struct {
	Queue string `json:"queue" required:"true"`
	State string `json:"state" doc:"only messages in this state: ready, scheduled, blocked or processing"`
	listIn
}

func messages(ctx context.Context, s *Server, in messagesIn) (out pageLine, err error) {
	o, err := in.options()
	if err != nil {
		return out, err
	}
	o.State = queue.State(in.State)
	p, err := s.Store.List(ctx, in.Queue, o)
	return pageOf(p), err
}

type messageOfIn struct {
	Queue string `json:"queue" required:"true"`
	ID    string `json:"id" required:"true"`
}

type entriesLine struct {
	Entries []entryLine `json:"entries"`
}

func message(ctx context.Context, s *Server, in messageOfIn) (out entriesLine, err error) {
	entries, err := s.Store.Show(ctx, in.Queue, in.ID)
	for _, e := range entries {
		out.Entries = append(out.Entries, entryOf(e))
	}
	return out, err
}

type failedListIn struct {
	Namespace string `json:"namespace" doc:"left out: the default one"`
	Queue     string `json:"queue" doc:"only those that came from this queue"`
	listIn
}

func failed(ctx context.Context, s *Server, in failedListIn) (out pageLine, err error) {
	o, err := in.options()
	if err != nil {
		return out, err
	}
	p, err := s.Store.ListFailed(ctx, queue.FailedFilter{Namespace: in.Namespace, Queue: in.Queue}, o)
	return pageOf(p), err
}

func failedMessage(ctx context.Context, s *Server, in failedIn) (entryLine, error) {
	e, err := s.Store.ShowFailed(ctx, in.Name, queue.FailedFilter{Namespace: in.Namespace})
	return entryOf(e), err
}

// A statsLine is the JSON form of holdfast.Stats.
type statsLine struct {
	Calls        uint64 `json:"calls" doc:"that were served under the lock"`
	Rounds       uint64 `json:"rounds" doc:"in which they were: calls that come together share one"`
	LargestRound uint64 `json:"largest_round"`
	Commits      uint64 `json:"commits"`
	Retries      uint64 `json:"retries" doc:"commits decided anew for want of room"`
	Uncertain    uint64 `json:"uncertain" doc:"commits that may have happened or not"`
	LockWaits    uint64 `json:"lock_waits" doc:"times that a call alone found the lock taken"`
	Parses       uint64 `json:"parses" doc:"times that the state was read anew, after commits of others"`
	Syncs        uint64 `json:"syncs" doc:"calls of fsync by commits"`
	BytesWritten uint64 `json:"bytes_written"`
	ObjectsMade  uint64 `json:"objects_made"`
	IndexObjects uint64 `json:"index_objects"`
	IndexReads   uint64 `json:"index_reads"`
	LastRevision uint64 `json:"last_revision" doc:"of this server's newest commit"`
}

func statsOf(s holdfast.Stats) statsLine {
	return statsLine{
		s.Calls, s.Rounds, s.LargestRound, s.Commits, s.Retries, s.Uncertain, s.LockWaits, s.Parses, s.Syncs,
		s.BytesWritten, s.ObjectsMade, s.IndexObjects, s.IndexReads, s.LastRevision,
	}
}

func stats(_ context.Context, s *Server, _ nothing) (statsLine, error) {
	file, ok := s.Store.(fileStore)
	if !ok {
		return statsLine{}, fmt.Errorf("handle statistics are for the file engine only: %w", errors.ErrUnsupported)
	}
	return statsOf(file.Stats()), nil
}
