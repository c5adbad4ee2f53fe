//go:build unix

package holdfast

import (
	"errors"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
)

// errUnowned marks an entry with a hard link that the queue did not create.
var errUnowned = errors.New("has another hard link")

// claim durably claims the entry and reports whether it exists. An existing
// claim is shared by all callers.
func (t *transfer) claim() (bool, error) {
	if err := t.finishInterrupted(); err != nil {
		return false, err
	}
	claimed, durable, err := t.resumeClaim()
	if claimed && !durable && err == nil {
		// The claim or migration that created the name may have failed to sync.
		err = t.sync()
	}
	if claimed || err != nil {
		return claimed && err == nil, err
	}
	pending, exists, err := lstat(t.q, t.pending)
	if err != nil || !exists || !pending.Mode.IsRegular() {
		return false, err
	}
	if pending.Links > 1 {
		return false, &Error{File: t.pending, What: ErrPathMismatch, Err: errUnowned}
	}
	// Commit point: this claims whichever generation is pending right now.
	err = t.place(t.q, t.pending, t.q, t.processing)
	switch {
	case errors.Is(err, fs.ErrExist):
		// A consumer that bypassed the lock won the race. Share its claim.
		_, exists, err := regular(t.q, t.processing, ErrNotFile)
		if err != nil || !exists {
			return false, err
		}
		return true, t.sync()
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, err
	}
	if err := t.sync(); err != nil {
		return false, err
	}
	return t.finishClaim()
}

// finishClaim checks the link count of a new claim and, on the hard-link route,
// retires the pending name.
func (t *transfer) finishClaim() (bool, error) {
	maxLinks := uint64(2) // the processing and pending names
	if t.s.opts.ClaimBy == RenameNoReplace {
		maxLinks = 1
	}
	claim, exists, err := regular(t.q, t.processing, ErrNotFile)
	if err != nil {
		return false, err
	}
	if !exists || claim.Links > maxLinks {
		return false, &Error{File: t.processing, What: ErrPathMismatch, Err: errUnowned}
	}
	if t.s.opts.ClaimBy == RenameNoReplace {
		return true, nil
	}
	return true, t.retire()
}

// finishInterrupted completes an interrupted retirement, and a Fail that left
// the entry in both directories.
func (t *transfer) finishInterrupted() error {
	if err := t.recover(); err != nil {
		return err
	}
	if t.s.fail == nil {
		return nil
	}
	claim, exists, err := regular(t.q, t.processing, ErrNotFile)
	if err != nil || !exists || claim.Links == 1 {
		return err
	}
	failed, err := t.s.fail.reopen()
	if err != nil {
		return err
	}
	defer failed.Close()
	failedInfo, exists, err := lstat(failed, t.failed())
	if err != nil || !exists || failedInfo.Identity != claim.Identity {
		return err
	}
	return t.finishFail(failed, true)
}

// resumeClaim completes an existing claim. It reports whether there is one and
// whether it synced the claim's name.
func (t *transfer) resumeClaim() (claimed, durable bool, err error) {
	claim, exists, err := regular(t.q, t.processing, ErrNotFile)
	if err != nil || !exists {
		return false, false, err
	}
	pending, is, err := lstat(t.q, t.pending)
	if err != nil {
		return false, false, err
	}
	if is && pending.Mode.IsRegular() && pending.Identity == claim.Identity {
		return true, true, t.retire() // interrupted between link and retirement
	}
	return true, false, nil
}

// same reports whether the current claim has the identity pin.
func (t *transfer) same(pin fsguard.Identity) (bool, error) {
	claim, exists, err := regular(t.q, t.processing, ErrNotFile)
	return exists && claim.Identity == pin, err
}
