package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Usage is the total size of one queue's payloads, in bytes.
type Usage struct {
	Queue                  string
	Live, Failed, Retained int64
}

// Report collects the findings of a health check.
type Report struct {
	Findings []queue.Finding
	Usage    []Usage // of the selected queues that have payloads, largest first

	// empty lists the queues that were not examined, because they have no live or
	// failed messages. They may still retain payloads.
	empty []string
}

// StatusFunc is an engine's Status method.
type StatusFunc func(context.Context, queue.StatusOptions) (queue.Status, error)

// Examine returns the findings that follow from the records, which are the same
// on every engine. It only reads. A store that cannot be read is a finding; the
// errors are those of queue.Store.Health.
func Examine(ctx context.Context, r Runner, status StatusFunc, o queue.HealthOptions) (*Report, error) {
	if err := CheckQueues(o.Queues); err != nil {
		return nil, err
	}
	if o.MaxWait < 0 || o.MaxWait > rules.MaxLease {
		return nil, invalidField("MaxWait", fmt.Sprintf("is %v, must be from 0 to 100 years", o.MaxWait))
	}
	report := &Report{}
	err := report.examine(ctx, &Client{runner: r}, status, o)
	slices.SortStableFunc(report.Usage, func(a, b Usage) int { return cmp.Compare(b.Live+b.Failed+b.Retained, a.Live+a.Failed+a.Retained) })
	return report, report.AddError(ctx, err)
}

// queuesPerRead limits how long a health check holds up other calls.
const queuesPerRead = 100

func (r *Report) examine(ctx context.Context, s *Client, status StatusFunc, o queue.HealthOptions) error {
	names := slices.Compact(slices.Sorted(slices.Values(o.Queues)))
	if len(names) == 0 {
		all, err := status(ctx, queue.StatusOptions{})
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(all.Queues)) {
			if q := all.Queues[name]; q.Complete() && q.Failed == 0 {
				r.empty = append(r.empty, name)
			} else {
				names = append(names, name)
			}
		}
	}
	facts, err := read(ctx, s, nil, call("storeFacts"), func(tx *Tx) (StoreFacts, error) { return tx.storeFacts(), nil })
	if err != nil {
		return err
	}
	j := judge{r, facts, cmp.Or(o.MaxWait, rules.DefaultMaxWait)}
	j.clock()
	for _, t := range facts.Ticks {
		if len(o.Queues) == 0 || slices.Contains(names, t.Queue) {
			j.tick(t)
		}
	}
	for some := range slices.Chunk(names, queuesPerRead) {
		queues, err := read(ctx, s, nil, call("queueFacts", some), func(tx *Tx) (out []QueueFacts, _ error) {
			for _, q := range tx.selectQueues(some) {
				out = append(out, q.facts())
			}
			return out, nil
		})
		if err != nil {
			return err
		}
		for _, q := range queues {
			pauses, err := s.readPauses(ctx, q)
			if err != nil {
				return err
			}
			holders, err := s.readHolders(ctx, q, j.Now-millis(j.maxWait))
			if err != nil {
				return err
			}
			j.queue(q, pauses, holders)
		}
	}
	return r.explainUnclaimed(ctx, s)
}

func (s *Client) readPauses(ctx context.Context, q QueueFacts) ([]PauseFacts, error) {
	if !q.HasPauses {
		return nil, nil
	}
	return read(ctx, s, nil, call("pauseFacts", q.Name), func(tx *Tx) ([]PauseFacts, error) {
		return tx.queue(q.Name).pauseFacts(), nil
	})
}

// maxHolderReads limits a health check to the oldest 10,000 messages that a
// queue has in processing.
const maxHolderReads = 10000 / holdersPerRead

func (s *Client) readHolders(ctx context.Context, q QueueFacts, idleSince int64) (list []HolderFacts, _ error) {
	if !q.HasHolders {
		return nil, nil
	}
	var from uint64
	for range maxHolderReads {
		page, err := read(ctx, s, nil, call("holderFacts", q.Name, from, idleSince), func(tx *Tx) (HolderPage, error) {
			return tx.queue(q.Name).holderFacts(from, idleSince), nil
		})
		if err != nil {
			return nil, err
		}
		list = append(list, page.Holders...)
		if page.Next == 0 {
			break
		}
		from = page.Next
	}
	return list, nil
}

// maxExplained limits the payloads that one health check reads.
const maxExplained = 10

// explainUnclaimed reads the next message of the queues that nobody claims from.
// A read error stops every claim, because it does not prove that the message is
// damaged.
func (r *Report) explainUnclaimed(ctx context.Context, s *Client) error {
	explained := 0
	for i, f := range r.Findings {
		if f.Code != queue.FindingUnclaimed || explained == maxExplained {
			continue
		}
		explained++
		_, err := s.Peek(ctx, f.Queue, 1)
		if ctx.Err() != nil || errors.Is(err, queue.ErrClosed) || errors.Is(err, queue.ErrUnavailable) {
			return err
		}
		if err != nil {
			f.Code = queue.FindingUnreadable
			f.Severity = queue.Problem
			f.Detail = "every claim fails: " + err.Error()
			f.Remedy = "check the disk and the permissions, and run: holdfast verify"
			r.Findings[i] = f
		}
	}
	return nil
}

// A RemedyError is an engine's error that has more exact advice than its sentinel
// implies. Its text ends with "; " and that advice.
type RemedyError interface {
	error
	Remedy() string
}

// AddError turns the error of a read into a finding. It returns only the errors
// that are the caller's own: a bad argument, a closed handle or the end of ctx.
func (r *Report) AddError(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil || errors.Is(err, queue.ErrInvalid) || errors.Is(err, queue.ErrClosed) {
		return err
	}
	code := queue.FindingUnavailable
	remedy := "run holdfast verify and follow its advice"
	switch {
	case errors.Is(err, queue.ErrFull):
		code = queue.FindingLowSpace
		remedy = "free some space on the store's disk"
	case errors.Is(err, queue.ErrUnavailable):
		remedy = "check that the server is running and can be reached"
	case errors.Is(err, ErrCopying):
		remedy = "wait for the command that fills it, or run that again"
	case errors.Is(err, queue.ErrCorrupt):
		remedy = "stop all programs and move what is intact into a new store with holdfast salvage"
	case errors.Is(err, queue.ErrReplaced):
		remedy = "check that the store is in its place, then restart this program"
	case errors.Is(err, queue.ErrDenied), errors.Is(err, queue.ErrUnsafe):
		remedy = "correct the permissions or settings that the error names"
	}
	if e, ok := errors.AsType[RemedyError](err); ok {
		remedy = e.Remedy()
	}
	detail := strings.TrimSuffix(err.Error(), "; "+remedy)
	r.Add(queue.Finding{Code: code, Severity: queue.Outage, Detail: detail, Remedy: remedy})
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
