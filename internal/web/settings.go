//go:build unix

package web

import (
	"context"

	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

type configureIn struct {
	queueIn
	forms.SettingsUpdate
}

func configure(ctx context.Context, s *Server, in configureIn) (forms.Settings, error) {
	settings, only, err := in.Value()
	if err == nil && len(only) > 0 {
		_, err = s.resolve(ctx, s.Store.Configure(ctx, in.Queue, settings, only...))
	}
	if err != nil {
		return forms.Settings{}, err
	}
	st, err := s.Store.Status(ctx, queue.StatusOptions{Queues: []string{in.Queue}})
	return forms.SettingsOf(st.Queues[in.Queue].Settings), err
}

func setPeriodic(ctx context.Context, s *Server, in forms.Periodic) (forms.Periodic, error) {
	p, err := in.Value()
	if err != nil {
		return in, err
	}
	p.Next, err = s.Store.SetPeriodic(ctx, p)
	u, err := s.resolve(ctx, err)
	if u != nil && err == nil { // u lacks the next tick, and the call is idempotent
		p.Next, err = s.Store.SetPeriodic(ctx, p)
	}
	return forms.PeriodicOf(p), err
}

type deletePeriodicIn struct {
	queueIn
	Name string `json:"name" required:"true"`
}

func deletePeriodic(ctx context.Context, s *Server, in deletePeriodicIn) (nothing, error) {
	_, err := s.resolve(ctx, s.Store.DeletePeriodic(ctx, in.Queue, in.Name))
	return nothing{}, err
}

type periodicOut struct {
	Periodic []forms.Periodic `json:"periodic" doc:"sorted by name"`
}

func periodic(ctx context.Context, s *Server, in queueIn) (periodicOut, error) {
	all, err := s.Store.ListPeriodic(ctx, in.Queue)
	return periodicOut{convert(all, forms.PeriodicOf)}, err
}
