//go:build unix

package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
)

// Lock is the held transfer lock.
type Lock struct {
	Handles *Handles
	Mode    fsguard.LockMode
	Found   Owner // the previous owner's record
	Stale   bool  // that record was not blank

	info fsguard.Info // of the lock file, just after it was locked

	Owner   Owner // ours
	Written bool  // the lock holds a record that we must blank
	Keep    bool  // do not blank it: the commit is uncertain

	ReserveUsed bool // restore the reserve before unlocking
}

// Acquire waits for the transfer lock. While it waits, it holds a second lock
// on format.json as a turnstile. A process that has just unlocked therefore
// queues behind the waiter, and new readers cannot starve a writer.
func Acquire(p *Handles, mode fsguard.LockMode) (*Lock, error) {
	if err := p.Format.Lock(fsguard.Exclusive); err != nil {
		return nil, LockError(err)
	}
	err := p.Lock.Lock(mode)
	if e := p.Format.Unlock(); err == nil && e != nil {
		err = errors.Join(e, p.Lock.Unlock())
	}
	if err != nil {
		return nil, LockError(err)
	}
	return newLock(p, mode)
}

// TryAcquire is like Acquire, but returns nil instead of waiting.
func TryAcquire(p *Handles, mode fsguard.LockMode) (*Lock, error) {
	free, err := p.Format.TryLock(fsguard.Exclusive)
	if err != nil || !free {
		return nil, LockError(err)
	}
	free, err = p.Lock.TryLock(mode)
	if e := p.Format.Unlock(); free && e != nil {
		return nil, errors.Join(e, p.Lock.Unlock())
	}
	if err != nil || !free {
		return nil, LockError(err)
	}
	return newLock(p, mode)
}

func newLock(p *Handles, mode fsguard.LockMode) (*Lock, error) {
	t := &Lock{Handles: p, Mode: mode}
	if err := t.readOwner(); err != nil {
		return nil, errors.Join(err, p.Lock.Unlock())
	}
	return t, nil
}

// readOwner checks that the path still names the locked file, and reads the record.
func (t *Lock) readOwner() error {
	info, err := t.Handles.statLock()
	if err != nil {
		return err
	}
	t.info = info
	var buf [RecordSize + 1]byte // one byte more shows a file that is too long
	n, err := t.Handles.Lock.ReadAt(buf[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if n > RecordSize {
		// Blanking could never make it blank again: it would stay stale forever.
		return &CorruptError{File: LockFile, Offset: RecordSize, Reason: "longer than 512 bytes, so Holdfast did not write it"}
	}
	owner, blank := DecodeOwner(buf[:n])
	t.Found = owner
	t.Stale = !blank
	return nil
}

// Sign writes our owner record. It must precede every write of a commit, so
// that the next owner notices if we die.
func (t *Lock) Sign(owner Owner) error {
	t.Owner = owner
	t.Written = true // even when the write fails: some of it may be there
	_, err := t.Handles.Lock.WriteAt(EncodeOwner(owner), 0)
	return err
}

// MarkUncertain records that the commit may or may not be durable. The record
// stays after the unlock, so every process sees it.
func (t *Lock) MarkUncertain() error {
	t.Keep = true
	if t.Owner.Token == "" {
		return nil // keep the dead owner's unreadable record
	}
	t.Owner.Uncertain = true
	_, err := t.Handles.Lock.WriteAt(EncodeOwner(t.Owner), 0)
	return err
}

// Blank erases our owner record. It reports whether that failed, leaving a
// record although the commit is finished.
func (t *Lock) Blank() (left bool) {
	if t.Written && !t.Keep {
		_, err := t.Handles.Lock.WriteAt([]byte(BlankRecord), 0)
		left = err != nil
	}
	return left
}

// Release unlocks the transfer lock.
func (t *Lock) Release() {
	// If the unlock fails, closing the descriptor releases the lock.
	if err := t.Handles.Lock.Unlock(); err != nil {
		t.Handles.Poisoned = true
	}
}

// NewOwner describes this process.
func NewOwner(tok Token, now core.Instant) Owner {
	return Owner{Token: tok.String(), PID: os.Getpid(), Host: hostname(), Boot: now.BootID, Since: now.Wall.UTC()}
}

// hostname caches the host name for owner records.
var hostname = sync.OnceValue(func() string {
	host, err := os.Hostname()
	if err != nil {
		return "" // for people only; it decides nothing
	}
	return host
})

// LockError makes the error of a filesystem without flock match ErrFilesystem.
func LockError(err error) error {
	if IsAny(err, lockUnsupported...) {
		return fmt.Errorf("%w: file locks (flock) do not work here: %w", err, ErrFilesystem)
	}
	return err
}
