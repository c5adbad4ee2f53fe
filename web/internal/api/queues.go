//go:build unix

package api

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

type queueIn struct {
	Queue string `json:"queue" required:"true"`
}

type resumeIn struct {
	queueIn
	Group string `json:"group" doc:"only this group; default: the queue itself"`
}

type pauseIn struct {
	resumeIn
	ForMS int64 `json:"for_ms" doc:"the length of the pause; 0: until it is resumed. A longer pause stays in force"`
}

func pause(ctx context.Context, s *Server, in pauseIn) (nothing, error) {
	o := queue.PauseOptions{Group: in.Group}
	if err := wire.SetDuration(&o.For, "for_ms", in.ForMS); err != nil {
		return nothing{}, err
	}
	_, err := s.resolve(ctx, s.Store.Pause(ctx, in.Queue, o))
	return nothing{}, err
}

func resume(ctx context.Context, s *Server, in resumeIn) (nothing, error) {
	_, err := s.resolve(ctx, s.Store.Resume(ctx, in.Queue, queue.ResumeOptions{Group: in.Group}))
	return nothing{}, err
}

type listGroupsIn struct {
	queueIn
	After string `json:"after" empty:"true" doc:"the previous page's next"`
	limitIn
}

type listGroupsOut struct {
	Groups []wire.GroupStatus `json:"groups" doc:"sorted by name"`
	Next   string             `json:"next" doc:"pass as after to continue; empty on the last page"`
}

func listGroups(ctx context.Context, s *Server, in listGroupsIn) (listGroupsOut, error) {
	limit, err := in.limit()
	if err != nil {
		return listGroupsOut{}, err
	}
	page, err := s.Reader.ListGroups(ctx, in.Queue, queue.ListGroupsOptions{After: in.After, Limit: limit})
	return listGroupsOut{convert(page.Groups, wire.GroupStatusOf), page.Next}, err
}

type deleteQueueOut struct {
	Deleted uint64 `json:"deleted" doc:"the number of messages removed"`
}

func deleteQueue(ctx context.Context, s *Server, in queueIn) (deleteQueueOut, error) {
	n, err := s.Store.DeleteQueue(ctx, in.Queue)
	n, err = ops.Result(ctx, s.Store, n, err)
	return deleteQueueOut{n}, err
}

type configureIn struct {
	queueIn
	wire.SettingsUpdate
}

func configure(ctx context.Context, s *Server, in configureIn) (wire.Settings, error) {
	o, err := in.Value()
	if err != nil {
		return wire.Settings{}, err
	}
	if o != (queue.ConfigureOptions{}) {
		_, err = s.resolve(ctx, s.Store.Configure(ctx, in.Queue, o))
		if !ops.Committed(err) {
			return wire.Settings{}, err
		}
	}
	st, readErr := s.Store.Status(ctx, queue.StatusOptions{Queues: []string{in.Queue}})
	if err != nil && readErr != nil {
		return wire.Settings{}, unknownResult{err}
	}
	return wire.SettingsOf(st.Queues[in.Queue].Settings), cmp.Or(err, readErr)
}

func setPeriodic(ctx context.Context, s *Server, in wire.Periodic) (wire.Periodic, error) {
	p, err := in.Value()
	if err != nil {
		return in, err
	}
	p.Next, err = s.Store.SetPeriodic(ctx, p)
	p.Next, err = ops.Result(ctx, s.Store, p.Next, err)
	return wire.PeriodicOf(p), err
}

type periodicNameIn struct {
	queueIn
	Name string `json:"name" required:"true"`
}

func runPeriodic(ctx context.Context, s *Server, in periodicNameIn) (wire.Enqueued, error) {
	done, err := s.Store.RunPeriodic(ctx, in.Queue, in.Name)
	done, err = ops.Result(ctx, s.Store, done, err)
	return wire.Enqueued(done), err
}

func deletePeriodic(ctx context.Context, s *Server, in periodicNameIn) (nothing, error) {
	_, err := s.resolve(ctx, s.Store.DeletePeriodic(ctx, in.Queue, in.Name))
	return nothing{}, err
}

type periodicOut struct {
	Periodic []wire.Periodic `json:"periodic" doc:"sorted by queue and name"`
}

func periodic(ctx context.Context, s *Server, in anyQueueIn) (periodicOut, error) {
	st, err := in.status(ctx, s)
	if err != nil {
		return periodicOut{}, err
	}
	var all []queue.Periodic
	for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
		if st.Queues[name].Periodic == 0 {
			continue
		}
		some, err := s.Reader.ListPeriodic(ctx, name)
		if err != nil {
			return periodicOut{}, err
		}
		all = append(all, some...)
	}
	return periodicOut{convert(all, wire.PeriodicOf)}, nil
}
