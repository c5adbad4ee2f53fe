//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
)

// Fail moves the entry of c to the failed directory. On nil the move is
// durable. After ErrUncertain, call Fail again.
//
// If another failed entry has the same ID, Fail keeps both and returns
// ErrAlreadyExists. It returns ErrPathMismatch if a newer claim replaced c, and
// ErrNotFound if another consumer removed it.
func (s *Store) Fail(ctx context.Context, c *Claim) error {
	return c.settling(func() error {
		return s.transfer(ctx, c.ID, func(t *transfer) error { return t.quarantine(c) })
	})
}

// FailID is like Fail for the current claim of id. As in the npm package, it
// claims the pending entry first if necessary. It returns ErrNotFound if id has
// no entry.
func (s *Store) FailID(ctx context.Context, id string) error {
	return s.transfer(ctx, id, func(t *transfer) error { return t.quarantine(nil) })
}

func (t *transfer) quarantine(c *Claim) error {
	if t.s.fail == nil {
		return errNoFailedDir
	}
	failed, err := t.s.fail.reopen()
	if err != nil {
		return err
	}
	defer failed.Close()
	if err := t.recover(); err != nil {
		return err
	}
	claimed, durable, err := t.resumeClaim()
	if err != nil {
		return err
	}
	failedInfo, exists, err := regular(failed, t.failed(), ErrNotFile)
	if err != nil {
		return err
	}
	// An earlier attempt may have moved c and then failed. Any entry that has
	// the ID now is newer and must be left alone.
	moved := exists && c != nil && failedInfo.Identity == c.identity()
	if moved {
		half, err := t.same(c.identity())
		if err != nil {
			return err
		}
		moved = !half
	}
	switch {
	case moved:
		return t.confirmFailed(failed, failedInfo)
	case claimed:
		if err := t.checkClaim(c); err != nil {
			return err
		}
		if c == nil && !durable {
			// The claim may not be durable. If power loss undid it after the
			// failed name was synced, the entry would be in both directories.
			if err := t.sync(); err != nil {
				return err
			}
		}
		if exists {
			return t.resumeFail(failed, failedInfo)
		}
	case exists && c == nil:
		if err := t.confirmFailed(failed, failedInfo); err != nil {
			return err
		}
		if _, waits, err := regular(t.q, t.pending, ErrNotFile); err != nil || waits {
			return cmp.Or(err, t.collision())
		}
		return nil
	case c != nil:
		return &Error{File: t.processing, What: ErrNotFound, Why: "the claim was settled by another consumer"}
	default:
		if claimed, err := t.claim(); err != nil {
			return err
		} else if !claimed {
			return &Error{File: t.pending, What: ErrNotFound}
		}
	}
	return t.moveToFailed(failed)
}

// moveToFailed moves the claim to the failed directory.
func (t *transfer) moveToFailed(failed fsguard.Dir) error {
	err := t.place(t.q, t.processing, failed, t.failed())
	if errors.Is(err, fs.ErrExist) {
		failedInfo, _, err := regular(failed, t.failed(), ErrNotFile)
		if err != nil {
			return err
		}
		return t.resumeFail(failed, failedInfo)
	}
	if err != nil {
		return err
	}
	return t.finishFail(failed, t.s.opts.ClaimBy == HardLink)
}

// resumeFail completes an interrupted Fail of this claim. It returns
// ErrAlreadyExists if the failed entry is a different file.
func (t *transfer) resumeFail(failed fsguard.Dir, failedInfo fsguard.Info) error {
	same, err := t.same(failedInfo.Identity)
	switch {
	case err != nil:
		return err
	case !same:
		return t.collision()
	}
	return t.finishFail(failed, true)
}

func (t *transfer) collision() error {
	return &Error{File: t.s.opts.FailedDir + "/" + t.failed(), What: ErrAlreadyExists,
		Why: "another failed entry has this ID; nothing was changed"}
}

// finishFail syncs the failed directory and then, if named is set, removes the
// processing name. In the opposite order, power loss could drop both names.
func (t *transfer) finishFail(failed fsguard.Dir, named bool) error {
	if err := syncDir(failed, t.s.fail.path); err != nil {
		return err
	}
	if named {
		if err := t.q.Remove(t.processing); err != nil {
			return err
		}
	}
	return t.sync()
}

// confirmFailed repeats both syncs for an entry that was already moved, because
// an earlier attempt may have failed at either.
func (t *transfer) confirmFailed(failed fsguard.Dir, failedInfo fsguard.Info) error {
	if err := syncDir(failed, t.s.fail.path); err != nil {
		return err
	}
	if err := t.sync(); err != nil {
		return err
	}
	now, exists, err := regular(failed, t.failed(), ErrNotFile)
	if err != nil {
		return err
	}
	if !exists || now.Identity != failedInfo.Identity {
		return &Error{File: t.s.opts.FailedDir + "/" + t.failed(), What: ErrPathMismatch, Why: "changed while it was being checked"}
	}
	return nil
}
