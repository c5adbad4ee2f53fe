package workertable

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// facts holds what a scenario can check, by the names that the table uses.
type facts map[string]any

func (r *runner) checkQueue(want []string) error {
	q, err := r.status()
	if err != nil {
		return err
	}
	return r.check(facts{"pending": q.Pending, "failed": q.Failed, "completed": q.Counters.Completed}, want)
}

func (r *runner) checkMessage(ref queue.Ref, want []string) error {
	outcome, err := r.store.Outcome(r.ctx, ref)
	if err != nil {
		return err
	}
	if outcome.State == queue.Unknown {
		return r.check(facts{"state": outcome.State}, want)
	}
	e, err := r.store.Show(r.ctx, ref)
	if err != nil {
		return err
	}
	var last queue.Attempt
	var ends []string
	for _, last = range e.History {
		ends = append(ends, string(last.Ended))
	}
	var delay time.Duration
	if !e.NotBefore.IsZero() {
		delay = e.NotBefore.Sub(last.StartedAt.Add(last.Duration))
	}
	if last.Ended != "" && last.Ended != queue.AttemptCompleted && last.Error == "" {
		return fmt.Errorf("the attempt was %s without a reason", last.Ended)
	}
	did := slices.DeleteFunc(r.worker.Effects(), func(effect string) bool { return effect == Waiting })
	return r.check(facts{
		"state": e.State, "blocker": e.Blocker.Reason, "attempts": e.Attempts, "snoozes": e.Snoozes,
		"error": e.Error, "result": string(outcome.Result), "history": strings.Join(ends, ","),
		"end": last.Ended, "reason": last.Error, "delay": delay, "backoff": delay, "did": strings.Join(did, ","),
	}, want)
}

// check compares facts with words of the form NAME=VALUE. A bare value is the end
// of the last attempt.
func (r *runner) check(got facts, want []string) error {
	for _, word := range want {
		name, value, named := strings.Cut(word, "=")
		if !named {
			name, value = "end", word
		}
		fact, known := got[name]
		if !known {
			return fmt.Errorf("there is no %s in %v", name, got)
		}
		if !r.matches(name, fact, value) {
			return fmt.Errorf("%s is %q, want %q", name, fmt.Sprint(fact), value)
		}
		if name != "reason" {
			continue
		}
		logged := func() (bool, error) { return strings.Contains(r.worker.Log(), value), nil }
		if until("the log", logged) != nil {
			return errors.New("the log lacks the reason " + value)
		}
	}
	return nil
}

func (r *runner) matches(name string, fact any, want string) bool {
	if delay, ok := fact.(time.Duration); ok {
		most, err := time.ParseDuration(want)
		least := most
		if name == "backoff" && !slices.Contains(r.features, "fixed-random") {
			least = 0
		}
		// The store rounds the end of a delay up to a millisecond.
		return err == nil && least <= delay && delay <= most+time.Millisecond
	}
	if (name == "reason" || name == "error") && want != "" {
		return strings.Contains(fmt.Sprint(fact), want) // each worker adds words of its own
	}
	return fmt.Sprint(fact) == want
}
