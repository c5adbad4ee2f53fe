//go:build unix

package migrate

import (
	"fmt"

	v1 "example.com/holdfast/v1"
)

// Queues can share a failed directory, so it gets its own marker to prevent a
// second import. That marker has no manifest or state. It is written after the
// queue directory's marker and removed before it. A resumed import writes it if
// it is missing.

// failedMarker returns the failed directory's marker, or nil.
func (r *migration) failedMarker() (*marker, error) {
	return markerIn(r.src.FailedDir(), r.src, r.src.FailedMarker)
}

// checkFailedOwner returns an error if the failed directory belongs to another
// import. It reports whether the directory is already marked with token.
func (r *migration) checkFailedOwner(token string) (own bool, err error) {
	m, err := r.failedMarker()
	var why string
	switch {
	case err != nil || m == nil:
		return false, err
	case m.Role != roleFailed:
		why = "it is a queue directory"
	case m.Token != token:
		why = "it was imported with " + m.From + "; omit --failed"
	default:
		return true, nil
	}
	conflict := m.conflict(ErrOtherImport, r.store.ID(), r.src.FailedDir(), why)
	conflict.GivenAsFailed = true
	return false, conflict
}

// markFailed marks the failed directory as part of m's import.
func (r *migration) markFailed(m *marker) error {
	if r.src.FailedDir() == "" {
		return nil
	}
	if own, err := r.checkFailedOwner(m.Token); own || err != nil {
		return err
	}
	f := marker{
		Protocol: markerProtocol, Version: markerVersion, Role: roleFailed, From: r.src.Dir(),
		Store: m.Store, Queue: m.Queue, Token: m.Token, Failed: r.src.FailedDir(),
		Device: r.src.Device(v1.EntryPending), FailedDevice: r.src.Device(v1.EntryFailed), Entries: []entry{},
	}
	if err := r.src.SetFailedMarker(f.encode()); err != nil {
		return err
	}
	r.o.at("failed marked")
	return nil
}

// unmarkFailed removes the failed directory's marker if it has m's token.
func (r *migration) unmarkFailed(m *marker) error {
	f, err := r.failedMarker()
	if err != nil || f == nil || f.Token != m.Token {
		return err
	}
	return r.src.RemoveFailedMarker()
}

// checkSameFailed returns an error unless the failed directory is the one that
// the import started with. It recognizes a moved directory by its marker.
func (r *migration) checkSameFailed(m *marker) error {
	now := r.src.FailedDir()
	switch {
	case now == m.Failed:
		return nil
	case m.Failed == "":
		return m.conflict(ErrOtherImport, r.store.ID(), r.src.Dir(), "the import started without a failed directory; omit --failed or abandon the import")
	}
	f, err := r.failedMarker()
	if err != nil || f != nil && f.Token == m.Token {
		return err
	}
	return m.conflict(ErrOtherImport, r.store.ID(), r.src.Dir(), fmt.Sprintf("the import started with the failed directory %s, not %s; pass the original one or omit --failed", m.Failed, now))
}
