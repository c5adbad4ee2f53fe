//go:build unix

package session

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/queue"
)

// MaxConcurrent limits the operands in flight. Concurrent calls share a commit.
const MaxConcurrent = 256

// An Operand is one thing that a command was asked to change.
type Operand struct {
	Key string                                             // operands with equal keys run in order
	Do  func(ctx context.Context) (show func(), err error) // the returned function prints the result
	Err error                                              // if set, reported instead of calling Do
}

type outcome struct {
	print func()
	err   error
}

// EachOperand runs ops concurrently and prints their results in input order. It
// reports errors and continues. After an interrupt it returns a summary.
func (sess *Session) EachOperand(ctx context.Context, verb string, ops []Operand) error {
	results := make([]chan outcome, len(ops))
	for i := range ops {
		results[i] = make(chan outcome, 1)
	}
	groups := GroupByKey(ops)
	jobs := make(chan []int)
	for range min(MaxConcurrent, len(groups)) {
		go func() {
			for group := range jobs {
				for _, i := range group {
					results[i] <- ops[i].run(ctx)
				}
			}
		}()
	}
	go func() {
		defer close(jobs)
		for _, group := range groups {
			jobs <- group
		}
	}()

	done := 0
	refused := 0
	untried := 0
	for i := range ops {
		r := <-results[i]
		switch {
		case r.err == nil:
			done++
			r.print()
		case errors.Is(r.err, queue.ErrIncomplete):
			done++
			r.print()
			sess.Report(r.err)
		case clierr.Interrupted(r.err):
			if len(ops) == 1 {
				return r.err
			}
			untried++
		default:
			refused++
			sess.Report(r.err)
		}
	}
	if untried == 0 {
		return nil
	}
	parts := []string{fmt.Sprintf("stopped: %d of %d %s", done, len(ops), verb)}
	if refused > 0 {
		parts = append(parts, fmt.Sprintf("%d refused", refused))
	}
	return &clierr.StoppedError{Text: strings.Join(append(parts, fmt.Sprintf("%d not tried", untried)), ", ")}
}

func (o *Operand) run(ctx context.Context) outcome {
	if o.Err != nil {
		return outcome{err: o.Err}
	}
	if err := ctx.Err(); err != nil {
		return outcome{err: err}
	}
	show, err := o.Do(ctx)
	return outcome{show, err}
}

// GroupByKey groups the indexes of ops by key, so that duplicates run
// sequentially.
func GroupByKey(ops []Operand) [][]int {
	var groups [][]int
	at := map[string]int{}
	for i, o := range ops {
		g, ok := at[o.Key]
		if !ok {
			g = len(groups)
			at[o.Key] = g
			groups = append(groups, nil)
		}
		groups[g] = append(groups[g], i)
	}
	return groups
}
