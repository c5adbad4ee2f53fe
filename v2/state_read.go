//go:build unix

package holdfast

import (
	"errors"

	"example.com/holdfast/v2/internal/disk"
)

// forget drops the parsed state: the next call reads the file.
func (s *Store) forget() {
	if s.cached != nil {
		s.cached.Close()
		s.cached = nil
	}
}

// current returns the committed state. The caller holds the transfer lock.
func (s *Store) current(p *disk.Handles) (*disk.State, error) {
	if err := p.Validate(s.fs, s.dir); err != nil {
		return nil, err
	}
	file, err := disk.OpenState(p)
	if err != nil {
		return nil, err
	}
	if same, err := s.cached.Matches(file); err != nil {
		return nil, errors.Join(err, file.Close())
	} else if same {
		s.cached.Close()
		s.cached.File = file
		return s.cached.State, nil
	}
	earlier := s.cached
	s.forget()
	s.parses.Add(1)
	if s.cached, err = disk.ReadState(p, file, s.index); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if earlier != nil {
		s.cached.State.Tree.Inherit(earlier.State.Tree)
	}
	s.cached.File = file
	return s.cached.State, nil
}

// readUnlocked reads state.json without the transfer lock.
func (s *Store) readUnlocked(p *disk.Handles) (*disk.CachedState, error) {
	s.parses.Add(1)
	return disk.ReadUnlocked(p, s.index)
}

// errMoved is the answer of a look without the lock that the state has gone past.
var errMoved = errors.New("the state moved on")

// hold keeps what v looks at: the committed state, whatever else enters its commit. It is
// to be released.
func (v *view) hold() (*disk.Snapshot, error) {
	objects, err := v.pins.ShareObjects()
	if err != nil {
		return nil, err
	}
	h := &disk.Snapshot{Objects: objects, Now: v.tx.Now, Confirmed: v.settled, Owner: v.owner}
	if v.unlocked != nil {
		if err := v.unmoved(); err != nil {
			h.Release()
			return nil, err
		}
	}
	h.State = h.WithOwnReader(v.base)
	return h, nil
}

// unmoved reports errMoved unless the state that was read is in state.json still: a
// look without the transfer lock may have read it before a collection that is over.
func (v *view) unmoved() error {
	file, err := disk.OpenState(v.pins)
	if err != nil {
		return err
	}
	defer file.Close() // only read
	st := v.unlocked
	same, err := disk.BeginsWith(file, disk.StateHead(st))
	if err == nil && !same {
		err = errMoved
	}
	return err
}
