//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// A Claim is a claimed entry. It keeps the file open so that its inode number
// cannot be reused; call Ack, Fail or Close to release it.
//
// A claim is not a lease. It outlives the process, and every consumer that
// loads the ID shares it.
type Claim struct {
	ID      string
	Payload []byte // the file's bytes

	mu     sync.Mutex
	file   fsguard.File // nil: closed
	fileID fsguard.Identity
	ended  bool // Ack has renamed the file to its delivered name
	closed bool // acknowledged, failed or closed
	users  int  // Ack and Fail calls in progress
}

// Close releases the file once any Ack or Fail in progress returns. The entry
// stays claimed, but later Ack and Fail calls on c return ErrSettled. Close is
// idempotent.
func (c *Claim) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return c.closeIfUnused()
}

// closeIfUnused closes the file of a closed Claim. It must stay open during Ack
// and Fail, or a newer entry could reuse the inode number they compare.
func (c *Claim) closeIfUnused() error {
	if !c.closed || c.users > 0 || c.file == nil {
		return nil
	}
	file := c.file
	c.file = nil
	return file.Close()
}

func (c *Claim) identity() fsguard.Identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fileID
}

func (c *Claim) isEnded() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended
}

// end records that Ack passed its commit point. c may be nil.
func (c *Claim) end() {
	if c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.ended = true
	}
}

// settling runs f with the file held open and closes c if f succeeds.
func (c *Claim) settling(f func() error) error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return &Error{File: c.ID + processingSuffix, What: ErrSettled}
	}
	c.users++
	c.mu.Unlock()
	err := f()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.users--
	c.closed = c.closed || err == nil
	_ = c.closeIfUnused() // a close error does not undo the transition
	return err
}

// LoadOptions configures Load. The zero value is valid.
type LoadOptions struct {
	// Migrate, if set, upgrades a payload. It runs after the claim, outside the
	// transfer lock. A non-nil result replaces the stored payload. The load
	// returns ErrPathMismatch if the claim changed in the meantime.
	Migrate func(ctx context.Context, id string, payload []byte) ([]byte, error)
}

// Load claims and reads the entry of id, or reads its existing claim. It first
// completes any interrupted transition. On nil the claim is durable.
//
// Load returns ErrNotFound if id has no entry. Other errors may leave the entry
// claimed; it is safe to call Load again.
func (s *Store) Load(ctx context.Context, id string, o *LoadOptions) (*Claim, error) {
	c, claimed, err := s.claimAndRead(ctx, id, s.opts.now(), func(t *transfer) (bool, error) { return t.claim() })
	if err != nil {
		return nil, err
	}
	if !claimed {
		return nil, &Error{File: id + pendingSuffix, What: ErrNotFound}
	}
	if err := s.migrate(ctx, c, o); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// claimAndRead calls claim under the transfer lock, then reads the entry. If
// claimed is true, err comes from the read. An extra link may belong to a
// concurrent Fail, so it retries, waiting for that Fail's lock.
func (s *Store) claimAndRead(ctx context.Context, id string, began time.Time, claim func(t *transfer) (bool, error)) (c *Claim, claimed bool, err error) {
	for range 3 {
		claimed = false
		err = s.transferSince(ctx, id, began, func(t *transfer) (err error) {
			claimed, err = claim(t)
			return err
		})
		if err != nil || !claimed {
			return nil, false, err
		}
		c, err = s.read(id)
		if !errors.Is(err, fsguard.ErrLinked) {
			break
		}
	}
	return c, true, err
}

// read reads the current claim of id without the transfer lock.
func (s *Store) read(id string) (*Claim, error) {
	q, err := s.queue.reopen()
	if err != nil {
		return nil, err
	}
	defer q.Close()
	file, payload, err := readEntry(q, id+processingSuffix, s.opts.MaxEntryBytes)
	if err != nil {
		return nil, err
	}
	info, err := file.Info()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if err := checkJSON(id+processingSuffix, payload); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &Claim{ID: id, Payload: payload, file: file, fileID: info.Identity}, nil
}

// readEntry reads name and returns it open. It returns ErrChanged if the file
// was replaced while being opened.
func readEntry(dir fsguard.Dir, name string, limit int64) (file fsguard.File, payload []byte, err error) {
	before, err := inspect(dir, name)
	if err != nil {
		return nil, nil, err
	}
	file, err = dir.Open(name)
	if err != nil {
		return nil, nil, unreadable(name, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, file.Close())
			file = nil
			payload = nil
		}
	}()
	opened, err := file.Info()
	if err != nil {
		return file, nil, err
	}
	after, err := inspect(dir, name)
	if err != nil {
		return file, nil, err
	}
	if before.Identity != opened.Identity || after.Identity != opened.Identity {
		return file, nil, &Error{File: name, What: ErrChanged}
	}
	payload, err = fsguard.ReadAll(file, limit)
	if errors.Is(err, fsguard.ErrTooLong) {
		why := fmt.Sprintf("the entry exceeds %d bytes; raise MaxEntryBytes, or move it to the failed directory with FailID", limit)
		return file, nil, &Error{File: name, What: ErrTooLarge, Why: why}
	}
	if err != nil {
		return file, nil, unreadable(name, err)
	}
	return file, payload, nil
}

// inspect is like lstat but requires a regular file with one link.
func inspect(dir fsguard.Dir, name string) (fsguard.Info, error) {
	info, exists, err := regular(dir, name, ErrNotFile)
	if err != nil {
		return info, err
	}
	if !exists {
		return info, &Error{File: name, What: ErrNotFound}
	}
	if !info.Plain() {
		return info, unreadable(name, fsguard.ErrLinked)
	}
	return info, nil
}

// unreadable maps a read error to this package's errors.
func unreadable(name string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &Error{File: name, What: ErrNotFound}
	case errors.Is(err, fsguard.ErrLinked):
		return &Error{File: name, What: ErrPathMismatch, Why: "open the store with its failed directory to finish an interrupted Fail, or remove the other link", Err: err}
	case notPlain(err):
		return &Error{File: name, What: ErrNotFile, Err: err}
	}
	return err
}
