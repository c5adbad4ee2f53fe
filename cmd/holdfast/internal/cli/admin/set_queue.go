//go:build unix

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// setQueue shows the settings of one queue, or changes them.
func setQueue(ctx context.Context, sess *session.Session, name string, args []string) error {
	o, err := parseQueueSettings(args)
	if err != nil {
		return err
	}
	if err := rules.CheckQueue(name); err != nil {
		return err
	}
	open := sess.WithChange
	if len(args) == 0 {
		open = sess.WithReadOnly
	}
	return clierr.With(open(ctx, func(s session.Store) error {
		sess.WarnMisspelled(ctx, s, name)
		// Reading first means that a failed read cannot hide a change.
		st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{name}})
		if err != nil {
			return err
		}
		if len(args) > 0 {
			_, err = ops.Resolve(ctx, s, s.Configure(ctx, name, o))
			if !ops.Committed(err) {
				return err
			}
			sess.RecordChange("set", strings.Join(args, " ")+" of "+name)
		}
		printQueueSettings(sess, name, configured(st.Queues[name], o))
		return err
	}), clierr.Details{Queue: name})
}

// parseQueueSettings parses and validates NAME=VALUE arguments.
func parseQueueSettings(args []string) (o queue.ConfigureOptions, err error) {
	for _, arg := range args {
		name, value, ok := strings.Cut(arg, "=")
		switch name {
		case "failed_namespace":
			o.FailedNamespace = &value
		case "retention":
			o.Retention, err = parseNew(session.ParseDuration, value)
		case "max_pending":
			o.MaxPending, err = parseNew(strconv.Atoi, value)
		case "concurrency":
			o.Concurrency, err = parseNew(strconv.Atoi, value)
		case "rate":
			o.Rate, ok = parseRate(value)
		case "group_concurrency":
			o.GroupConcurrency, err = parseNew(strconv.Atoi, value)
		case "group_rate":
			o.GroupRate, ok = parseRate(value)
		default:
			ok = false
		}
		if !ok || err != nil {
			return o, clierr.Usagef("invalid setting %q; examples are failed_namespace=NAME, retention=24h, max_pending=1000, concurrency=4 and rate=30/1s", arg)
		}
		if err := validate.ConfigureOptions(o); err != nil {
			if bad, ok := errors.AsType[*queue.FieldError](err); ok {
				bad.Field = name
			}
			return o, err
		}
	}
	return o, nil
}

// parseNew returns a pointer to the parsed text.
func parseNew[T any](parse func(string) (T, error), text string) (*T, error) {
	value, err := parse(text)
	return &value, err
}

// configured returns q as it is after a Configure with o.
func configured(q queue.QueueStatus, o queue.ConfigureOptions) queue.QueueStatus {
	s := &q.Settings
	q.FailedNamespace = *cmp.Or(o.FailedNamespace, &q.FailedNamespace)
	s.Retention = *cmp.Or(o.Retention, &s.Retention)
	s.MaxPending = *cmp.Or(o.MaxPending, &s.MaxPending)
	s.Concurrency = *cmp.Or(o.Concurrency, &s.Concurrency)
	s.Rate = *cmp.Or(o.Rate, &s.Rate)
	s.GroupConcurrency = *cmp.Or(o.GroupConcurrency, &s.GroupConcurrency)
	s.GroupRate = *cmp.Or(o.GroupRate, &s.GroupRate)
	return q
}

// parseRate parses 0, or a rate such as 30/1s or 30/s.
func parseRate(text string) (_ *queue.Rate, ok bool) {
	if text == "0" {
		return &queue.Rate{}, true
	}
	count, period, _ := strings.Cut(text, "/")
	if slices.Contains([]string{"s", "m", "h", "d"}, period) {
		period = "1" + period
	}
	n, countErr := strconv.Atoi(count)
	per, periodErr := session.ParseDuration(period)
	return &queue.Rate{Count: n, Per: per}, countErr == nil && periodErr == nil && n > 0 && per > 0
}

// rateText is the inverse of parseRate.
func rateText(r queue.Rate) string {
	if r.Count == 0 {
		return "0"
	}
	return fmt.Sprint(r.Count, "/", r.Per)
}

func printQueueSettings(sess *session.Session, name string, q queue.QueueStatus) {
	s := q.Settings
	if sess.JSON {
		sess.PrintJSON(struct {
			Queue string `json:"queue"`
			Space string `json:"failed_namespace"`
			wire.Settings
		}{name, q.FailedNamespace, wire.SettingsOf(s)})
		return
	}
	sess.Printf("failed_namespace=%s\nretention=%s\nmax_pending=%d\nconcurrency=%d\nrate=%s\n", q.FailedNamespace, s.Retention, s.MaxPending, s.Concurrency, rateText(s.Rate))
	sess.Printf("group_concurrency=%d\ngroup_rate=%s\n", s.GroupConcurrency, rateText(s.GroupRate))
}
