//go:build unix

package holdfast

import (
	"bytes"
	"errors"
	"fmt"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// uncertainCommit is a commit whose rename or directory fsync failed. It may or
// may not survive a power loss.
type uncertainCommit struct {
	owner               string // token of the record that was left in the lock
	store, commit, base token
	revision            uint64
	err                 error
}

func (u *uncertainCommit) Error() string { return "uncertain commit: " + u.err.Error() }
func (u *uncertainCommit) Unwrap() error { return u.err }

// commit makes the draft the committed state and durable. An error that is not an
// *uncertainCommit says that nothing happened.
func (s *Store) commit(t *tenure, d *draft, room roomFor) error {
	owner, err := newToken(s.rand)
	if err != nil {
		return err
	}
	if err := t.sign(newOwner(owner, d.now)); err != nil {
		return err
	}
	return s.publish(t, d, room, t.pins.space)
}

// publish writes what the draft names, then the draft, and syncs parent last. The
// lock's record stands when it is called.
func (s *Store) publish(t *tenure, d *draft, room roomFor, parent fsguard.Dir) error {
	p := t.pins
	fresh := func() (token, error) { return newToken(s.rand) }
	objects, err := d.pack(fresh)
	if err != nil {
		return err
	}
	if room == enqueuing { // settling costs no more syncs for the depth of a queue
		sealed, err := d.sealRuns(fresh, d.ripe)
		if err != nil {
			return err
		}
		for _, x := range sealed {
			s.runs.keep(x.run, x.body)
			objects = append(objects, object{name: x.run.name, file: runFile, data: x.text})
		}
	}
	if room == enqueuing || room == claiming && !d.tight && d.halfFull() && !s.opts.noSpill {
		evidence, err := s.sealFailed(d, fresh)
		if err != nil {
			return err
		}
		objects = append(objects, evidence...)
	}
	s.text = encodeState(s.text[:0], d.st)
	most := s.mostText()
	if d.st.recoveries == d.base.recoveries {
		most -= recoveryRoom // a recovery adds to the state, and must always find room
	}
	size := int64(len(s.text))
	if size > most && size > s.cached.size { // what makes it smaller is never refused
		return fmt.Errorf("%s would be %d bytes, more than readers take: %w", stateFile, len(s.text), queue.ErrFull)
	}
	if err := d.st.representable(); err != nil {
		return err
	}
	if err := s.ensureReserve(p, d, size, room); err != nil {
		return err
	}
	w := &writing{p: p, temp: stateTemp(d.st.commit)}
	defer w.closeObjects()
	if err := w.write(objects, s.text); err != nil {
		w.drop()
		return err
	}
	// Nothing orders these syncs against each other: none of what they make durable
	// is named by a committed state yet. If the power goes here, the old state is
	// found, and orphans at most.
	if err := w.sync(s); err != nil {
		w.drop()
		return err
	}
	if err := s.stillCurrent(w); err != nil {
		w.drop()
		return err
	}

	// The commit point. Before it a reader finds the old state, after it the new.
	if err := p.space.Rename(w.temp, stateFile); err != nil {
		if info, e := p.space.Lstat(stateFile); e == nil && info.Identity == s.cached.info.Identity {
			w.drop()
			return err // the old state stands: nothing happened
		}
		return s.leaveOpen(t, d, w, err)
	}
	// Until this sync returns, the power may still take that back. A failure
	// proves neither that it is durable nor that it is not, and is not repeated:
	// the kernel may have dropped what it could not write and answer nil next time.
	if err := parent.Sync(); err != nil {
		return s.leaveOpen(t, d, w, err)
	}
	w.syncs++
	s.counted.wrote(w, objects, len(s.text), d.st.revision)
	s.adopt(d, w)
	return nil
}

// stillCurrent re-admits everything right before the commit point.
func (s *Store) stillCurrent(w *writing) error {
	if err := w.p.readmit(s.fs, s.dir); err != nil {
		return err
	}
	info, err := lstatState(w.p)
	return same(stateFile, info, err, s.cached.info.Identity)
}

// leaveOpen records an uncertain commit: the owner record stays, marked, for every
// process to see; all objects are kept; what we hold parsed is no longer trusted.
func (s *Store) leaveOpen(t *tenure, d *draft, w *writing, cause error) error {
	w.file.close()
	if !t.written { // publishing over a dead owner's record: it stays that one's
		t.owner = t.found
	}
	s.counted.uncertain.Add(1)
	u := &uncertainCommit{
		owner: t.owner.Token, store: d.st.store, commit: d.st.commit, base: d.base.commit,
		revision: d.st.revision, err: syncError(cause),
	}
	if err := t.leaveUncertain(); err != nil {
		// The record of before still stands as it was: every process stops at it all the same.
		u.err = errors.Join(u.err, err)
	}
	s.open = u
	t.pins.spent = true
	s.forget()
	s.wake.all() // it may be there for everybody to see: whoever looks resolves it
	return u
}

// adopt makes the committed draft the state in memory.
func (s *Store) adopt(d *draft, w *writing) {
	s.forget()
	d.seal()
	s.seen = outcome{d.st.commit, d.st.revision}
	s.commits.Add(1)
	s.wake.committed(d.st.commit)
	info, err := w.file.file.Info()
	if err != nil {
		w.file.close()
		return // the commit is durable; the next call reads the file
	}
	s.cached = &cachedState{
		st: d.st, file: w.file.file, info: info,
		head: bytes.Clone(stateHead(s.text)), size: int64(len(s.text)),
	}
}

// syncError types the answer of a filesystem that cannot sync.
func syncError(err error) error {
	var e *fsguard.Error
	if errors.As(err, &e) && e.Op == fsguard.OpSyncDir && isAny(err, syncUnsupported...) {
		return fmt.Errorf("%w: a directory cannot be synced here: %w", err, ErrFilesystem)
	}
	return err
}
