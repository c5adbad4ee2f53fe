package core

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"example.com/holdfast/queue"
)

// Usage is the total size of one queue's payloads, in bytes.
type Usage struct {
	Queue        string
	Live, Failed int64
}

// Report collects the findings of a health check.
type Report struct {
	Findings []queue.Finding
	Usage    []Usage // of the selected queues that have payloads, largest first
}

// StatusFunc is an engine's Status method.
type StatusFunc func(context.Context, queue.StatusOptions) (queue.Status, error)

// Examine returns the findings that follow from the records, which are the same
// on every engine. It only reads. A store that cannot be read is a finding; the
// errors are those of queue.Inspector.Health.
func Examine(ctx context.Context, r Runner, status StatusFunc, o queue.HealthOptions) (*Report, error) {
	report := &Report{}
	_, err := status(ctx, queue.StatusOptions{Queues: o.Queues})
	return report, report.AddError(ctx, err)
}

// AddError turns the error of a read into a finding. It returns only the errors
// that are the caller's own: a bad argument, a closed handle or the end of ctx.
func (r *Report) AddError(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil || errors.Is(err, queue.ErrInvalid) || errors.Is(err, queue.ErrClosed) {
		return err
	}
	remedy := "run holdfast verify and follow its advice"
	switch {
	case errors.Is(err, queue.ErrUnavailable):
		remedy = "check that the server is running and can be reached"
	case errors.Is(err, queue.ErrCopying):
		remedy = "wait for holdfast copy, or run it again"
	case errors.Is(err, queue.ErrReplaced):
		remedy = "check that the store is in its place, then restart this program"
	case errors.Is(err, queue.ErrDenied), errors.Is(err, queue.ErrUnsafe):
		remedy = "correct the permissions or settings that the error names"
	}
	r.Add(queue.Finding{Code: queue.FindingUnavailable, Severity: queue.Outage, Detail: err.Error(), Remedy: remedy})
	return nil
}

// Add adds a finding, unless the report has one with its code and queue.
func (r *Report) Add(f queue.Finding) {
	same := func(other queue.Finding) bool { return other.Code == f.Code && other.Queue == f.Queue }
	if !slices.ContainsFunc(r.Findings, same) {
		r.Findings = append(r.Findings, f)
	}
}

// Health returns the findings in their documented order.
func (r *Report) Health() queue.Health {
	slices.SortFunc(r.Findings, func(a, b queue.Finding) int {
		return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Code, b.Code))
	})
	return queue.Health{Findings: r.Findings}
}

// Health implements queue.Store. An engine with findings of its own replaces it.
func (s *Client) Health(ctx context.Context, o queue.HealthOptions) (queue.Health, error) {
	report, err := Examine(ctx, s.runner, s.Status, o)
	if err != nil {
		return queue.Health{}, err
	}
	return report.Health(), nil
}

// AcceptClock implements queue.Store.
func (s *Client) AcceptClock(ctx context.Context) error {
	return errors.ErrUnsupported
}
