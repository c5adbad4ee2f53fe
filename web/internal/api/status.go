//go:build unix

package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/monitor"
)

// maxOldest limits the queues per response that report their oldest message.
const maxOldest = 100

// sampleEvery is the time between two samples of the history.
const sampleEvery = 5 * time.Second

type statusIn struct {
	Queues []string `json:"queue" doc:"may be repeated; default: all queues"`
	Oldest bool     `json:"oldest" doc:"also report each queue's oldest live message, for up to 100 queues"`
}

func status(ctx context.Context, s *Server, in statusIn) (out statusLine, err error) {
	var st filestore.Inspection
	if file, ok := filestore.As(s.Reader); ok {
		st, err = file.Inspect(ctx, filestore.InspectOptions{Queues: in.Queues})
	} else {
		st.Status, err = s.Reader.Status(ctx, queue.StatusOptions{Queues: in.Queues})
	}
	if err != nil {
		return out, err
	}
	out = statusLine{
		Store: s.Store.ID(), Now: s.now().UTC(), Revision: st.Revision, Confirmed: st.Confirmed, Owner: (*ownerLine)(st.Owner),
		ReadOnly: !callerOf(ctx).MayWrite,
		Location: s.Location, Queues: map[string]queueLine{},
	}
	listed := 0
	for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
		l := queueLine{Queue: wire.QueueOf(st.Queues[name], st.Confirmed)}
		if in.Oldest && l.Unacked > 0 && listed < maxOldest {
			listed++
			p, err := s.Reader.List(ctx, name, queue.ListOptions{State: queue.Live, Limit: 1})
			if err != nil {
				return out, err
			}
			if len(p.Entries) > 0 {
				l.Oldest = wire.OrNull(p.Entries[0].EnqueuedAt)
			}
		}
		out.Queues[name] = l
	}
	return out, nil
}

type anyQueueIn struct {
	Queue string `json:"queue" doc:"default: all queues"`
}

func (in anyQueueIn) status(ctx context.Context, s *Server) (queue.Status, error) {
	var o queue.StatusOptions
	if in.Queue != "" {
		o.Queues = []string{in.Queue}
	}
	return s.Reader.Status(ctx, o)
}

type historyIn struct {
	anyQueueIn
	Range string `json:"range" enum:"HistoryRange" doc:"hour (the default) or day"`
}

func history(_ context.Context, s *Server, in historyIn) (out monitor.Series, err error) {
	ring := s.history[cmp.Or(in.Range, "hour")]
	if ring == nil {
		return out, badf("range must be hour or day")
	}
	if in.Queue != "" {
		err = rules.CheckQueue(in.Queue)
	}
	return ring.Series(in.Queue), err
}

// recordHistory samples the status until the server or the store is closed. A
// failed or unconfirmed read leaves a gap. It reads through Store, which unlike
// Reader can recover after another process has died. It logs when the reads
// begin to fail, and when they succeed again.
func (s *Server) recordHistory() {
	var failingSince time.Time
	for s.ending.Err() == nil {
		st, err := s.Store.Status(s.ending, queue.StatusOptions{})
		switch {
		case errors.Is(err, queue.ErrClosed), s.ending.Err() != nil:
			return
		case err != nil && failingSince.IsZero():
			failingSince = time.Now()
			s.Logger.Error("cannot read the store", "error", err)
		case err == nil && !failingSince.IsZero():
			s.Logger.Info("the store can be read again", "after", time.Since(failingSince).Round(time.Second))
			failingSince = time.Time{}
		}
		if err == nil && st.Confirmed {
			for _, ring := range s.history {
				ring.Add(s.now(), st)
			}
		}
		select {
		case <-time.After(sampleEvery):
		case <-s.ending.Done():
		}
	}
}

// A statsLine is the JSON form of filestore.Stats.
type statsLine struct {
	Calls        uint64 `json:"calls" doc:"calls that ran under the store's lock"`
	Rounds       uint64 `json:"batches" doc:"batches in which those calls ran"`
	LargestRound uint64 `json:"largest_batch"`
	Commits      uint64 `json:"commits"`
	Retries      uint64 `json:"retries" doc:"commits retried because disk space ran out"`
	Uncertain    uint64 `json:"uncertain" doc:"commits whose outcome was uncertain"`
	LockWaits    uint64 `json:"lock_waits" doc:"times that a lone call had to wait for the lock"`
	Parses       uint64 `json:"parses" doc:"times that the state was reloaded after another writer's commit"`
	Syncs        uint64 `json:"syncs" doc:"calls to fsync during commits"`
	BytesWritten uint64 `json:"bytes_written"`
	ObjectsMade  uint64 `json:"objects_created"`
	IndexObjects uint64 `json:"index_objects"`
	IndexReads   uint64 `json:"index_reads"`
	LastRevision uint64 `json:"last_revision" doc:"the revision of this server's latest commit"`
}

func statsOf(s filestore.Stats) statsLine {
	return statsLine{
		s.Calls, s.Rounds, s.LargestRound, s.Commits, s.Retries, s.Uncertain, s.LockWaits, s.Parses, s.Syncs,
		s.BytesWritten, s.ObjectsMade, s.IndexObjects, s.IndexReads, s.LastRevision,
	}
}

func stats(_ context.Context, s *Server, _ nothing) (statsLine, error) {
	file, ok := filestore.As(s.Store)
	if !ok {
		return statsLine{}, fmt.Errorf("commit statistics are for the file engine only: %w", errors.ErrUnsupported)
	}
	return statsOf(file.Stats()), nil
}
