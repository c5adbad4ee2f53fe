//go:build unix

package holdfast

import (
	"context"
	"errors"

	"example.com/holdfast/internal/fsguard"
)

// migrate runs o.Migrate and stores its result on disk and in c.
func (s *Store) migrate(ctx context.Context, c *Claim, o *LoadOptions) error {
	if o == nil || o.Migrate == nil {
		return nil
	}
	payload, err := o.Migrate(ctx, c.ID, c.Payload)
	if err != nil || payload == nil {
		return err
	}
	text, err := layout(c.ID+processingSuffix, payload, s.opts.MaxEntryBytes)
	if err != nil {
		// Do not wrap err: callers would take the stored entry for invalid.
		return &Error{File: c.ID + processingSuffix, What: ErrMigration, Why: err.Error()}
	}
	return s.transfer(ctx, c.ID, func(t *transfer) error {
		file, err := t.replaceClaim(c.identity(), text)
		if file == nil {
			return err
		}
		// The rename happened, so update c even if the sync failed.
		c.mu.Lock()
		old := c.file
		c.file = file
		c.Payload = text
		info, ierr := file.Info()
		c.fileID = info.Identity
		c.mu.Unlock()
		return errors.Join(err, ierr, old.Close())
	})
}

// replaceClaim replaces the claim with text if its identity is still pin. It
// returns both a file and an error if only the directory sync failed.
func (t *transfer) replaceClaim(pin fsguard.Identity, text []byte) (fsguard.File, error) {
	current := func() error {
		claim, exists, err := regular(t.q, t.processing, ErrPathMismatch)
		if err != nil {
			return err
		}
		if !exists || claim.Identity != pin || claim.Links != 1 {
			return &Error{File: t.processing, What: ErrPathMismatch, Why: "is no longer the claim that was read; nothing was changed"}
		}
		return nil
	}
	if err := current(); err != nil {
		return nil, err
	}
	temp, err := writeTemp(t.q, t.s.opts.TempPrefix, text)
	if err != nil {
		return nil, err
	}
	discard := func(cause error) error {
		return errors.Join(cause, removeIf(t.q, temp.Name(), temp), temp.Close())
	}
	if err := current(); err != nil {
		return nil, discard(err)
	}
	if err := t.q.Rename(temp.Name(), t.processing); err != nil {
		return nil, discard(err)
	}
	return temp, t.sync()
}
