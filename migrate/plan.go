//go:build unix

package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"example.com/holdfast/internal/filestore"
	v1 "example.com/holdfast/v1"
)

// migration holds the state of one call of Import, Abandon or RemoveSource.
type migration struct {
	o     *Options
	store filestore.Store
	src   *v1.Source
	rep   *Report

	unrecovered bool // interrupted transitions are not finished yet
}

// plan recovers and validates the directories, and returns the marker for a new
// import. A dry run only simulates the recovery.
func (r *migration) plan(ctx context.Context) (*marker, error) {
	v, err := r.src.Survey()
	if err != nil {
		return nil, err
	}
	r.o.at("surveyed")
	if err := r.checkRoles(v); err != nil {
		return nil, err
	}
	v, err = r.recoverSource(ctx, v)
	if err != nil {
		return nil, err
	}
	r.rep.Delivered = v.Delivered
	r.rep.Temps = v.Temps
	r.rep.Strays = v.Strays
	return r.validate(ctx, v)
}

// validate checks the entries and their IDs, and returns the marker.
func (r *migration) validate(ctx context.Context, v v1.Survey) (m *marker, err error) {
	m = &marker{
		Protocol: markerProtocol, Version: markerVersion, Store: r.store.ID(), Queue: r.o.Queue, State: markerOpen, Failed: r.src.FailedDir(),
		Device: r.src.Device(v1.EntryPending), FailedDevice: r.src.Device(v1.EntryFailed),
	}
	m.Entries, err = r.check(ctx, v.Entries)
	if err != nil {
		return nil, err
	}
	r.count(m)
	return m, r.checkConflicts(ctx, m)
}

// checkRoles refuses directories that are swapped, empty or already imported.
func (r *migration) checkRoles(v v1.Survey) error {
	if _, err := r.checkFailedOwner(""); err != nil {
		return err
	}
	if len(v.Misplaced) > 0 {
		return &DirectoryError{Dir: r.src.FailedDir(), What: errSwapped, Swapped: true, Why: v.Misplaced[0] + " is inside it"}
	}
	ofQueue := func(e v1.Entry) bool { return e.State != v1.EntryFailed }
	if !v.Queue && !slices.ContainsFunc(v.Entries, ofQueue) {
		return &DirectoryError{Dir: r.src.Dir(), What: ErrEmptySource}
	}
	return nil
}

// recoverSource removes the named locks, finishes interrupted transitions and
// returns a new survey. It refuses other locks and ambiguous records.
func (r *migration) recoverSource(ctx context.Context, v v1.Survey) (v1.Survey, error) {
	var named, unnamed []v1.HeldLock
	for _, l := range v.Locks {
		if slices.Contains(r.o.RemoveLocks, l.File) {
			named = append(named, l)
		} else {
			unnamed = append(unnamed, l)
		}
	}
	for _, file := range r.o.RemoveLocks {
		if !slices.ContainsFunc(named, func(l v1.HeldLock) bool { return l.File == file }) {
			r.rep.LocksMissing = append(r.rep.LocksMissing, file)
		}
	}
	if unnamed != nil {
		return v, &LocksError{unnamed}
	}
	ambiguous := slices.DeleteFunc(slices.Clone(v.Records), func(r v1.Record) bool { return r.Why == "" })
	if len(ambiguous) > 0 {
		return v, &RecordsError{ambiguous}
	}
	cut := interrupted(v)
	if r.o.DryRun {
		r.rep.LocksRemoved = named
		r.rep.Recovered = cut
		r.unrecovered = true
		return recovered(v), nil
	}
	// Validate first, so that a refused import changes nothing.
	if len(named)+len(cut) > 0 {
		r.unrecovered = true
		_, err := r.validate(ctx, recovered(v))
		r.unrecovered = false
		r.rep.Skipped = nil
		if err != nil {
			return v, err
		}
	}
	for _, l := range named {
		_, err := r.src.RemoveLock(l.File)
		if errors.Is(err, v1.ErrNotFound) {
			continue
		}
		if err != nil {
			return v, err
		}
		r.rep.LocksRemoved = append(r.rep.LocksRemoved, l)
		r.o.at("unlocked")
	}
	for _, id := range cut {
		if err := r.src.Recover(ctx, id); err != nil {
			return v, fmt.Errorf("recover %s: %w", id, err)
		}
		r.rep.Recovered = append(r.rep.Recovered, id)
		r.o.at("recovered")
	}
	// A dead program's last rename may not be durable. Sync, so that the
	// manifest lists only files that survive a power loss.
	if err := r.src.Sync(); err != nil {
		return v, err
	}
	r.o.at("synced")
	v, err := r.src.Survey()
	if err != nil {
		return v, err
	}
	if len(v.Locks) > 0 {
		return v, &LocksError{v.Locks}
	}
	return v, nil
}

// interrupted returns the IDs that have an unfinished transition.
func interrupted(v v1.Survey) []string {
	ids := []string{}
	for _, r := range v.Records {
		ids = append(ids, r.ID)
	}
	for _, e := range v.Entries {
		if e.State == v1.EntryClaimed && e.Plain && e.Links > 1 {
			ids = append(ids, e.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// recovered predicts the entries after recovery. A file with two names keeps
// the destination of its transition. Entries in retirement records are omitted.
func recovered(v v1.Survey) v1.Survey {
	all := byKey(v.Entries)
	var out []v1.Entry
	for _, e := range v.Entries {
		hasLinkIn := func(state v1.EntryState) bool {
			o, exists := all[entryKey{e.ID, state}]
			return exists && o.Dev == e.Dev && o.Ino == e.Ino
		}
		switch {
		case e.State == v1.EntryPending && hasLinkIn(v1.EntryClaimed), e.State == v1.EntryClaimed && hasLinkIn(v1.EntryFailed):
			continue
		case e.State == v1.EntryClaimed && hasLinkIn(v1.EntryPending), e.State == v1.EntryFailed && hasLinkIn(v1.EntryClaimed):
			e.Links--
		}
		out = append(out, e)
	}
	v.Entries = out
	return v
}

// entryKey identifies an entry. An ID can have one entry per state.
type entryKey struct {
	id    string
	state v1.EntryState
}

func byKey(entries []v1.Entry) map[entryKey]v1.Entry {
	all := make(map[entryKey]v1.Entry, len(entries))
	for _, e := range entries {
		all[entryKey{e.ID, e.State}] = e
	}
	return all
}
