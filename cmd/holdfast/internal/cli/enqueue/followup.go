//go:build unix

package enqueue

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/work"
	"example.com/holdfast/queue"
)

// AddsFollowUps reports whether cmd is enqueue with --follow-up. It also looks at
// the command line, args, because parsing stops at the first invalid flag.
func AddsFollowUps(cmd *cobra.Command, args []string) bool {
	given, err := cmd.Flags().GetBool("follow-up")
	return err == nil && (given || slices.Contains(args, "--follow-up"))
}

// enqueueFollowUps passes all of the input to the job's worker, or none of it.
// It prints nothing, because the messages have no IDs yet and the job's stdout
// may be its result.
func enqueueFollowUps(ctx context.Context, sess *session.Session, args []string, f enqueueFlags) error {
	batch, err := work.NewFollowUpBatch(sess)
	if err != nil {
		return err
	}
	if f.ndjson {
		if err := addLines(ctx, sess, batch, args[0], f); err != nil {
			return err
		}
		return batch.Send(ctx)
	}
	root, err := readOne(sess, args, f)
	if err != nil {
		return err
	}
	if err := batch.Add(root); err != nil {
		return suggestString(sess, nameJSONField(err), args, 1)
	}
	return batch.Send(ctx)
}

// addLines adds the lines of the input to batch, and stops at an invalid one.
func addLines(ctx context.Context, sess *session.Session, batch *work.FollowUpBatch, name string, f enqueueFlags) error {
	in, err := openInput(sess, f.file)
	if err != nil {
		return err
	}
	defer in.Close()
	lines := make(chan line)
	reading, stop := context.WithCancel(ctx)
	defer stop()
	go readLines(reading, in, MaxPayload, lines)
	for {
		var l line
		var more bool
		select {
		case l, more = <-lines:
		case <-ctx.Done():
		}
		switch {
		case !more:
			return ctx.Err()
		case l.err != nil:
			return l.err
		case l.blank():
			continue
		}
		m, err := l.message(f.Message, f.envelope)
		if err == nil {
			err = batch.Add(queue.Flow{Queue: name, Message: m})
		}
		if err != nil {
			return clierr.With(nameJSONField(err), clierr.Details{Line: l.number})
		}
	}
}
