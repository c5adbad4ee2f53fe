//go:build unix

package consume

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A leaseFinder expands abbreviated receipts. It lists the current leases at
// most once, on the first abbreviation.
type leaseFinder struct {
	s      session.Store
	listed bool
	texts  []string
}

func (l *leaseFinder) find(ctx context.Context, given string) (queue.Receipt, error) {
	r, err := queue.ParseReceipt(given)
	if err == nil {
		if id := l.s.ID(); r.Store != id && strings.HasSuffix(id, r.Store) {
			r.Store = id // only the store ID was abbreviated
		}
		return r, nil
	}
	hint := clierr.Details{}
	parts := strings.Split(given, ":") // store ID, queue, ...
	if len(parts) > 1 && len(parts[0]) >= display.MinAbbreviation && strings.HasSuffix(l.s.ID(), parts[0]) && rules.CheckQueue(parts[1]) == nil {
		hint = clierr.Details{Queue: parts[1]}
	}
	if !identifiesClaim(given) {
		return r, clierr.With(clierr.Wrapf(err, "%q is not a receipt; claim prints receipts, and ls shows their short form", display.TruncateRunes(given, 200)), hint)
	}
	if err := l.list(ctx); err != nil {
		return r, err
	}
	m := inspect.Matcher{Given: given}
	for _, text := range l.texts {
		if strings.HasSuffix(text, given) {
			m.Add(text)
		}
	}
	text, matchErr := m.Unique("receipt")
	switch {
	case errors.Is(matchErr, inspect.ErrNoMatch):
		return r, clierr.With(fmt.Errorf("no processing message has a receipt that ends with %q: %w", given, queue.ErrInvalidReceipt), hint)
	case matchErr != nil:
		return r, clierr.With(matchErr, hint)
	}
	return queue.ParseReceipt(text)
}

// identifiesClaim reports whether an abbreviated receipt is specific enough: it
// needs the full attempt number and enough of the generation's random token.
//
//	…u4uxfcv2.0:1
//	 token    | attempt
//	          index in its commit
func identifiesClaim(given string) bool {
	i := strings.LastIndexByte(given, ':')
	if i < 0 {
		return false
	}
	attempt, err := strconv.ParseUint(given[i+1:], 10, 64)
	if err != nil || attempt == 0 || strconv.FormatUint(attempt, 10) != given[i+1:] {
		return false
	}
	generation := given[strings.LastIndexByte(given[:i], ':')+1 : i]
	return strings.LastIndexByte(generation, '.') >= display.MinAbbreviation
}

func (l *leaseFinder) list(ctx context.Context) error {
	if l.listed {
		return nil
	}
	st, err := l.s.Status(ctx, queue.StatusOptions{})
	if err != nil {
		return err
	}
	for q, gauges := range st.Queues {
		if gauges.Processing == 0 {
			continue
		}
		err := inspect.EachLive(ctx, l.s, q, queue.Processing, func(e queue.Entry) {
			if e.Receipt.Store != "" {
				l.texts = append(l.texts, e.Receipt.String())
			}
		})
		if err != nil {
			return err
		}
	}
	l.listed = true
	return nil
}
