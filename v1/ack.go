//go:build unix

package holdfast

import "context"

// Ack marks the work of c as done. On nil the entry is durably removed.
//
// Ack also succeeds if an earlier call or another consumer already removed the
// claim. It returns ErrPathMismatch, leaving the newer entry alone, if the ID
// has since been enqueued or claimed again. After ErrUncertain, retry with the
// same Claim; that is safe even if the ID has been reused.
func (s *Store) Ack(ctx context.Context, c *Claim) error {
	return c.settling(func() error {
		return s.transfer(ctx, c.ID, func(t *transfer) error { return t.ack(c) })
	})
}

// AckID acknowledges the current claim of id, as the npm package does. Use it
// after a restart, when the Claim is lost. Unlike Ack, it cannot detect that
// the claim belongs to a newer entry.
func (s *Store) AckID(ctx context.Context, id string) error {
	return s.transfer(ctx, id, func(t *transfer) error { return t.ack(nil) })
}

// ack acknowledges c, or the current claim if c is nil.
func (t *transfer) ack(c *Claim) error {
	if err := t.finishInterrupted(); err != nil {
		return err
	}
	claimed, _, err := t.resumeClaim()
	if err != nil {
		return err
	}
	marker, marked, err := regular(t.q, t.delivered, ErrNotFile)
	if err != nil {
		return err
	}
	// An earlier attempt may have renamed c and then failed. Any entry that has
	// the ID now is newer and must be left alone.
	ended := c != nil && (c.isEnded() || marked && marker.Identity == c.identity())
	if claimed && !ended {
		if err := t.checkClaim(c); err != nil {
			return err
		}
		// Commit point. The rename replaces any marker left by an earlier entry.
		if err := t.q.Rename(t.processing, t.delivered); err != nil {
			return err
		}
		marked = true
		ended = true
		c.end()
		if err := t.sync(); err != nil {
			return err
		}
	}
	if marked {
		if err := t.q.Remove(t.delivered); err != nil {
			return err
		}
	}
	// Sync even if nothing changed: an earlier attempt may have failed here.
	if err := t.sync(); err != nil {
		return err
	}
	if ended {
		return nil
	}
	_, exists, err := regular(t.q, t.pending, ErrNotFile)
	if err != nil {
		return err
	}
	if exists {
		return &Error{File: t.pending, What: ErrPathMismatch, Why: "the ID is pending but not claimed; load it before acknowledging it"}
	}
	return nil
}

// checkClaim returns ErrPathMismatch unless c is nil or the current claim.
func (t *transfer) checkClaim(c *Claim) error {
	if c == nil {
		return nil
	}
	same, err := t.same(c.identity())
	if err != nil {
		return err
	}
	if !same {
		return &Error{File: t.processing, What: ErrPathMismatch, Why: "is a newer claim than the one that was loaded; nothing was changed"}
	}
	return nil
}
