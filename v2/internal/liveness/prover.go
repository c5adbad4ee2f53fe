//go:build unix

package liveness

import (
	"errors"
	"fmt"
	"io/fs"
	"sort"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

const (
	maxSweep = 64 // files that one sweep probes
	maxProof = 64 // locks of dead holders that a prover keeps
)

// status is the result of probing a holder's file.
type status int

const (
	unknown status = iota
	provenAlive
	provenDead
)

// Prover finds dead holders during one hold of the exclusive transfer lock.
// Only obtaining a holder's lock proves death. A missing or unusual file proves
// nothing, and a stopped process keeps its lock.
type Prover struct {
	self   func() *Holder
	cursor *string // where the previous sweep stopped
	p      *disk.Handles
	dir    fsguard.Dir                 // holders/, opened when first needed
	known  map[disk.Token]status       // results of earlier probes
	found  []disk.Token                // the dead, in the order in which they were found
	locks  map[disk.Token]fsguard.File // of the dead
}

// NewProver returns a Prover. self returns this process's holder, or nil.
func NewProver(p *disk.Handles, self func() *Holder, cursor *string) *Prover {
	return &Prover{p: p, self: self, cursor: cursor}
}

// Dead reports whether a holder is proven dead. An error proves nothing.
func (v *Prover) Dead(h disk.Token) (bool, error) {
	s, err := v.status(h)
	return s == provenDead, err
}

// Alive reports whether a holder's file is locked. A holder without a file is
// neither alive nor dead.
func (v *Prover) Alive(h disk.Token) (bool, error) {
	s, err := v.status(h)
	return s == provenAlive, err
}

func (v *Prover) status(h disk.Token) (status, error) {
	if h.IsZero() {
		return unknown, nil
	}
	if v.own(h) {
		return provenAlive, nil
	}
	if s, probed := v.known[h]; probed {
		return s, nil
	}
	s, err := v.probe(h)
	if err != nil {
		return unknown, fmt.Errorf("checking whether holder %s is dead: %w", h, err)
	}
	if v.known == nil {
		v.known = map[disk.Token]status{}
	}
	v.known[h] = s
	if s == provenDead {
		v.found = append(v.found, h)
	}
	return s, nil
}

// own reports whether h is this process, on whatever handle.
func (v *Prover) own(h disk.Token) bool {
	mine := v.self()
	return mine != nil && mine.Name == h
}

func (v *Prover) probe(h disk.Token) (status, error) {
	dir, err := v.holders()
	if err != nil {
		return unknown, ignoreAbsent(err)
	}
	file, err := dir.Open(h.String())
	if err != nil {
		return unknown, ignoreAbsent(err)
	}
	free, err := file.TryLock(fsguard.Exclusive)
	if err != nil || !free {
		_ = file.Close() // we hold no lock on it
		return provenAlive, disk.LockError(err)
	}
	if v.locks == nil {
		v.locks = map[disk.Token]fsguard.File{}
	}
	v.locks[h] = file
	if len(v.locks) > maxProof {
		v.unlock(h) // the proof holds: holder names are never reused
	}
	return provenDead, nil
}

// ignoreAbsent drops the errors for a missing or unusual file. Trying again
// would not change them.
func ignoreAbsent(err error) error {
	for _, absent := range []error{fs.ErrNotExist, fsguard.ErrSymlink, fsguard.ErrNotPlain, fsguard.ErrLinked} {
		if errors.Is(err, absent) {
			return nil
		}
	}
	return err
}

func (v *Prover) holders() (fsguard.Dir, error) {
	if v.dir == nil {
		d, err := v.p.Namespace.OpenDir(disk.HoldersDir)
		if err != nil {
			return nil, err
		}
		v.dir = d
	}
	return v.dir, nil
}

// Sweep removes the files of dead holders for which live is false. live must
// describe a durable state; otherwise a crash could bring back leases whose
// holder can no longer be proven dead.
//
// It probes at most maxSweep files after cursor, and advances cursor. It
// ignores errors, because a leftover file is harmless.
func (v *Prover) Sweep(live func(disk.Token) bool) {
	dir, err := v.holders()
	if err != nil {
		return
	}
	for _, h := range v.found {
		if !live(h) {
			v.remove(h)
		}
	}
	names, err := dir.ReadDir()
	if err != nil {
		return
	}
	probed := 0
	begin := sort.Search(len(names), func(i int) bool { return names[i] > *v.cursor })
	for i := range names {
		name := names[(begin+i)%len(names)]
		h, ok := disk.ParseToken(name)
		if !ok || v.own(h) || live(h) {
			continue // an unknown name is left alone
		}
		if probed == maxSweep {
			return
		}
		probed++
		*v.cursor = name
		if dead, err := v.Dead(h); err == nil && dead {
			v.remove(h)
		}
	}
	if len(names) > 0 {
		*v.cursor = names[len(names)-1] // the next sweep starts over
	}
}

// remove removes the file of a dead holder.
func (v *Prover) remove(h disk.Token) {
	_ = v.dir.Remove(h.String()) // a later sweep tries again
	v.unlock(h)
}

// unlock releases a dead holder's lock.
func (v *Prover) unlock(h disk.Token) {
	if file := v.locks[h]; file != nil {
		_ = file.Unlock() // a forked child may still share the descriptor
		_ = file.Close()  // nothing was written
		delete(v.locks, h)
	}
}

// Close releases all descriptors. It may be called twice.
func (v *Prover) Close() {
	for h := range v.locks {
		v.unlock(h)
	}
	if v.dir != nil {
		_ = v.dir.Close() // only read
		v.dir = nil
	}
}
