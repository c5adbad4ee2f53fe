//go:build unix

package doctorcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/doctor"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// storeFloor is the free space below which a store enqueues nothing.
const storeFloor = holdfast.DefaultMinFreeBytes

// trial makes a store in dir and takes a message through each of its ends.
func trial(ctx context.Context, sess *session.Session, dir string) error {
	const q = "trial"
	err := session.Use(ctx, sess.Engine.Create, dir, sess.Options(), func(s session.Store) error {
		for _, id := range []string{"acked", "failed", "kept"} {
			if _, err := s.Enqueue(ctx, q, queue.Message{ID: id, Payload: []byte(`{"trial":true}`)}); err != nil {
				return err
			}
		}
		// A holder would stay open until this process ends, in a directory that is removed
		// before.
		claimed, err := s.Claim(ctx, q, queue.ClaimOptions{Max: 2, WithoutHolder: true})
		if err != nil {
			return err
		}
		if len(claimed.Deliveries) != 2 {
			return fmt.Errorf("a claim of two gave %s", display.Plural(int64(len(claimed.Deliveries)), "message"))
		}
		if err := s.Ack(ctx, claimed.Deliveries[0].Receipt); err != nil {
			return err
		}
		_, err = s.Fail(ctx, claimed.Deliveries[1].Receipt, queue.FailOptions{Cause: "a trial"})
		return err
	})
	if err != nil {
		return err
	}
	r, err := sess.Engine.Verify(ctx, dir, sess.Options(), holdfast.VerifyOptions{})
	switch {
	case err != nil:
		return err
	case !r.OK:
		return fmt.Errorf("verify found %s, the first: %s: %s", display.Plural(int64(len(r.Faults)), "fault"), r.Faults[0].File, r.Faults[0].Reason)
	case r.Messages != 1 || r.Failed != 1:
		return fmt.Errorf("of one message kept and one failed there are %d and %d", r.Messages, r.Failed)
	}
	return nil
}

// A storeLine is what is told of the store that is there already.
type storeLine struct {
	ID          string               `json:"id"`
	Revision    uint64               `json:"revision"`
	Confirmed   bool                 `json:"settled"`
	Pending     uint64               `json:"pending"`
	Processing  uint64               `json:"processing"`
	Failed      uint64               `json:"failed"`
	OnDeadOwner holdfast.OnDeadOwner `json:"on_dead_owner"`
	Error       string               `json:"error"`  // why nothing is told; empty: it could be read
	Weight      doctor.Weight        `json:"weight"` // fit, or warning where something is to be done about it

	next string // what that is
}

// existingStore looks at the store in the directory; nil: there is none. Payloads are not
// read: that is for verify. Who else may write the directory is told by its own check,
// and must not hide that there is no store.
func existingStore(ctx context.Context, sess *session.Session) *storeLine {
	l := storeLine{Weight: doctor.Fit}
	o := sess.ReadOptions()
	o.AllowUnsafeRoot = true
	err := session.Use(ctx, sess.Engine.OpenReadOnly, sess.Dir, o, func(s session.Store) error {
		st, err := s.Status(ctx, queue.StatusOptions{})
		if err != nil {
			return err
		}
		set, err := s.Settings(ctx)
		if err != nil {
			return err
		}
		l.ID, l.Revision, l.Confirmed, l.OnDeadOwner = s.ID(), st.Revision, st.Confirmed, set.OnDeadOwner
		for _, q := range st.Queues {
			l.Pending += q.Pending
			l.Processing += q.Processing
			l.Failed += q.Failed
		}
		if !st.Confirmed && st.Owner != nil {
			l.Weight, l.next = doctor.Warning, "holdfast recover --dir "+display.ShellQuote(sess.Dir)
		}
		return nil
	})
	switch {
	case errors.Is(err, holdfast.ErrNoStore):
		return nil
	case errors.Is(err, holdfast.ErrInterruptedInit), errors.Is(err, holdfast.ErrStaleLock):
		return &storeLine{Error: err.Error(), Weight: doctor.Warning, next: sess.NextCommand(clierr.KindOf(err), clierr.DetailsOf(err))}
	case err != nil:
		return &storeLine{Error: err.Error(), Weight: doctor.Warning, next: "holdfast verify --dir " + display.ShellQuote(sess.Dir)}
	}
	return &l
}

// contentsWarning warns of what stands in the directory, and gives the next command.
func contentsWarning(sess *session.Session, x checkResult) (warning, next string) {
	switch {
	case x.Store == nil && x.Holds != "":
		return fmt.Sprintf("init wants an empty directory, and %s is there", x.Holds), "holdfast init --dir " + display.ShellQuote(filepath.Join(x.Dir, "holdfast"))
	case x.Store == nil, x.Store.Weight == doctor.Fit:
		return "", ""
	case x.Store.Error != "":
		return "the store that is there cannot be read: " + x.Store.Error, x.Store.next
	}
	return "the store that is there stands inside a commit, of a process that was killed or is at work", x.Store.next
}
