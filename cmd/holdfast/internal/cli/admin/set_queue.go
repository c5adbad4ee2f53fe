//go:build unix

package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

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
	if _, err := editQueue(queue.QueueStatus{}, args); err != nil {
		return err
	}
	if err := rules.CheckQueue(name); err != nil {
		return err
	}
	open := sess.WithChange
	if len(args) == 0 {
		open = sess.WithReadOnly
	}
	var only []queue.Setting
	for _, arg := range args {
		if setting, _, _ := strings.Cut(arg, "="); setting != "failed_namespace" {
			only = append(only, queue.Setting(setting))
		}
	}
	return clierr.With(open(ctx, func(s session.Store) error {
		st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{name}})
		if err != nil {
			return err
		}
		q, err := editQueue(st.Queues[name], args)
		if err != nil {
			return err
		}
		if len(only) > 0 {
			if _, err := ops.Resolve(ctx, s, s.Configure(ctx, name, q.Settings, only...)); err != nil {
				return err
			}
			ctx = context.WithoutCancel(ctx) // an interrupt must not leave it half done
		}
		if len(only) < len(args) {
			if _, err := ops.Resolve(ctx, s, s.SetFailedNamespace(ctx, name, q.FailedNamespace)); err != nil {
				return err
			}
		}
		if len(args) > 0 {
			sess.RecordChange("set", strings.Join(args, " ")+" of "+name)
		}
		printQueueSettings(sess, name, q)
		return nil
	}), clierr.Details{Queue: name})
}

// editQueue applies NAME=VALUE arguments to q.
func editQueue(q queue.QueueStatus, args []string) (_ queue.QueueStatus, err error) {
	for _, arg := range args {
		name, value, ok := strings.Cut(arg, "=")
		switch s := &q.Settings; name {
		case "failed_namespace":
			q.FailedNamespace = value
		case "retention":
			s.Retention, err = session.ParseDuration(value)
		case "max_pending":
			s.MaxPending, err = strconv.Atoi(value)
		case "concurrency":
			s.Concurrency, err = strconv.Atoi(value)
		case "rate":
			s.Rate, s.Per, ok = parseRate(value)
		case "group_concurrency":
			s.GroupConcurrency, err = strconv.Atoi(value)
		case "group_rate":
			s.GroupRate, s.GroupPer, ok = parseRate(value)
		default:
			ok = false
		}
		if !ok || err != nil {
			return q, clierr.Usagef("invalid setting %q; examples are failed_namespace=NAME, retention=24h, max_pending=1000, concurrency=4 and rate=30/1s", arg)
		}
		if bad, ok := errors.AsType[*queue.FieldError](validate.Settings(q.Settings)); ok {
			bad.Field = name
			return q, bad
		}
	}
	return q, rules.CheckNamespace(q.FailedNamespace)
}

// parseRate parses 0, or a rate such as 30/1s or 30/s.
func parseRate(text string) (n int, per time.Duration, ok bool) {
	count, period, _ := strings.Cut(text, "/")
	if slices.Contains([]string{"s", "m", "h", "d"}, period) {
		period = "1" + period
	}
	n, countErr := strconv.Atoi(count)
	per, periodErr := session.ParseDuration(period)
	return n, per, text == "0" || countErr == nil && periodErr == nil && n > 0 && per > 0
}

// rateText is the inverse of parseRate.
func rateText(n int, per time.Duration) string {
	if n == 0 {
		return "0"
	}
	return fmt.Sprint(n, "/", per)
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
	sess.Printf("failed_namespace=%s\nretention=%s\nmax_pending=%d\nconcurrency=%d\nrate=%s\n", q.FailedNamespace, s.Retention, s.MaxPending, s.Concurrency, rateText(s.Rate, s.Per))
	sess.Printf("group_concurrency=%d\ngroup_rate=%s\n", s.GroupConcurrency, rateText(s.GroupRate, s.GroupPer))
}
