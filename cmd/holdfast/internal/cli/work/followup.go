//go:build unix

package work

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/usersocket"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// A FollowUpBatch holds the messages of one "holdfast enqueue --follow-up" until
// they are sent to the job's worker.
type FollowUpBatch struct {
	sess  *session.Session
	flows []flowForm
	size  followUpSize
}

// NewFollowUpBatch returns an empty batch, or a usage error outside a job.
func NewFollowUpBatch(sess *session.Session) (*FollowUpBatch, error) {
	if sess.Env(stepsVariable) == "" {
		err := clierr.Usagef(`--follow-up is for a job under "holdfast work", but $%s is not set`, stepsVariable)
		return nil, clierr.With(err, clierr.Details{Advice: "to enqueue the message now, leave out --follow-up"})
	}
	return &FollowUpBatch{sess: sess}, nil
}

// Add validates a flow, or a message as a flow without children, and adds it.
func (b *FollowUpBatch) Add(f queue.Flow) error {
	if err := core.CheckChange(wire.FollowUp(f)); err != nil {
		return err
	}
	b.size.add(f)
	if err := b.size.check(); err != nil {
		return err
	}
	b.flows = append(b.flows, formOf(f))
	return nil
}

// Send passes the batch to the worker, which attaches all of it or none. Nothing
// is durable until the job is acked.
func (b *FollowUpBatch) Send(ctx context.Context) error {
	reply, err := askWorker(ctx, b.sess, followUpRequest{Store: b.sess.Location(), Flows: b.flows})
	switch {
	case errors.Is(err, usersocket.ErrOtherUser):
		return clierr.With(fmt.Errorf("no follow-up was added: %w", err),
			clierr.Details{External: true, Advice: "run this command as the worker's user"})
	case err != nil:
		return clierr.With(fmt.Errorf("no follow-up was added: cannot reach the worker: %v", err),
			clierr.Details{External: true, Advice: "add follow-ups before the job ends, as the worker's user"})
	case reply.TooLarge:
		return errTooManyFollowUps
	case reply.OtherStore:
		return errOtherStore
	case reply.Error != "":
		return clierr.With(errors.New("no follow-up was added: "+reply.Error), clierr.Details{External: true})
	}
	return nil
}

// ReportRefusal tells the job's worker why a follow-up was not added, so that
// it does not ack a job that ignores the exit status. Without a worker to reach,
// it does nothing.
func ReportRefusal(ctx context.Context, sess *session.Session, refusal error) {
	if sess.Env(stepsVariable) == "" {
		return
	}
	// An interrupted command has lost its follow-ups too.
	_, _ = askWorker(context.WithoutCancel(ctx), sess, followUpRequest{Refusal: sess.Redact(refusal.Error())})
}

func askWorker(ctx context.Context, sess *session.Session, request followUpRequest) (reply followUpReply, err error) {
	token, address, _ := strings.Cut(sess.Env(stepsVariable), ":")
	conn, err := usersocket.Dial(ctx, address)
	if err != nil {
		return reply, err
	}
	defer conn.Close()
	out := json.NewEncoder(conn)
	if err := out.Encode(stepRequest{Token: token, FollowUp: true}); err != nil {
		return reply, err
	}
	if err := out.Encode(request); err != nil {
		return reply, err
	}
	err = json.NewDecoder(conn).Decode(&reply)
	return reply, err
}
