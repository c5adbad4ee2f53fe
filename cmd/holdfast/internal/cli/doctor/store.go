//go:build unix

package doctor

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// testStore creates a store in dir, acks one message, fails another and verifies
// the result.
func testStore(ctx context.Context, sess *session.Session, dir string) error {
	const q = "doctor"
	err := session.Use(ctx, sess.Engine.Create, dir, sess.Options(), func(s session.FileStore) error {
		for _, id := range []string{"acked", "failed", "kept"} {
			if _, err := s.Enqueue(ctx, q, queue.Message{ID: id, Payload: []byte(`{"doctor":true}`)}); err != nil {
				return err
			}
		}
		// A holder file would stay open after the directory has been removed.
		claimed, err := s.Claim(ctx, q, queue.ClaimOptions{Max: 2, WithoutHolder: true})
		if err != nil {
			return err
		}
		if len(claimed.Deliveries) != 2 {
			return fmt.Errorf("claimed %s, want 2", display.Plural(int64(len(claimed.Deliveries)), "message"))
		}
		if err := s.Ack(ctx, claimed.Deliveries[0].Receipt); err != nil {
			return err
		}
		_, err = s.Fail(ctx, claimed.Deliveries[1].Receipt, queue.FailOptions{Error: "test failure"})
		return err
	})
	if err != nil {
		return err
	}
	r, err := sess.Engine.Verify(ctx, dir, sess.Options(), filestore.VerifyOptions{})
	switch {
	case err != nil:
		return err
	case !r.OK:
		return fmt.Errorf("verify found %s, the first: %s: %s", display.Plural(int64(len(r.Faults)), "fault"), r.Faults[0].File, r.Faults[0].Reason)
	case r.Messages != 1 || r.Failed != 1:
		return fmt.Errorf("found %d pending and %d failed messages, want one of each", r.Messages, r.Failed)
	}
	return nil
}

// A storeLine summarizes an existing store.
type storeLine struct {
	ID          string        `json:"id"`
	Revision    uint64        `json:"revision"`
	Confirmed   bool          `json:"confirmed"`
	Pending     uint64        `json:"pending"`
	Processing  uint64        `json:"processing"`
	Failed      uint64        `json:"failed"`
	OnDeadOwner string        `json:"on_dead_owner"`
	Error       string        `json:"error"`    // set if the store is unreadable
	Severity    checkSeverity `json:"severity"` // ok or warning

	next string // suggested command for a warning
}

// existingStore summarizes the store in the directory, or returns nil if there
// is none. It reads no payloads. It allows unsafe permissions, which a separate
// check reports.
func existingStore(ctx context.Context, sess *session.Session) *storeLine {
	l := storeLine{Severity: severityOK}
	o := sess.ReadOptions()
	o.AllowUnsafeRoot = true
	err := session.Use(ctx, sess.Engine.OpenReadOnly, sess.Dir, o, func(s session.FileStore) error {
		st, err := s.Inspect(ctx, filestore.InspectOptions{})
		if err != nil {
			return err
		}
		set, err := s.Settings(ctx)
		if err != nil {
			return err
		}
		l.ID = s.ID()
		l.Revision = st.Revision
		l.Confirmed = st.Confirmed
		l.OnDeadOwner = string(set.OnDeadOwner)
		for _, q := range st.Queues {
			l.Pending += q.Pending
			l.Processing += q.Processing
			l.Failed += q.Failed
		}
		if !st.Confirmed && st.Owner != nil {
			l.Severity = severityWarning
			l.next = sess.Suggest("holdfast recover {store}")
		}
		return nil
	})
	switch {
	case errors.Is(err, queue.ErrNoStore):
		return nil
	case errors.Is(err, holdfast.ErrInterruptedInit), errors.Is(err, holdfast.ErrStaleLock):
		return &storeLine{Error: err.Error(), Severity: severityWarning, next: sess.NextCommand(clierr.KindOf(err), clierr.DetailsOf(err))}
	case err != nil:
		return &storeLine{Error: err.Error(), Severity: severityWarning, next: sess.Suggest("holdfast verify {store}")}
	}
	return &l
}

// contentsWarning returns a warning about the directory's contents, if any, and
// a command that addresses it.
func contentsWarning(sess *session.Session, x doctorResult) (warning, next string) {
	switch {
	case x.Store == nil && x.FirstEntry != "":
		return fmt.Sprintf("a new store needs an empty directory, but this one contains %s; use a subdirectory", x.FirstEntry), sess.Suggest("holdfast init --dir %s", filepath.Join(x.Dir, "holdfast"))
	case x.Store == nil, x.Store.Severity == severityOK:
		return "", ""
	case x.Store.Error != "":
		return "the existing store cannot be read: " + x.Store.Error, x.Store.next
	}
	return "the existing store has an unfinished commit; it needs recovery unless a process is still writing to it", x.Store.next
}
