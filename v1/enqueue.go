//go:build unix

package holdfast

import (
	"context"
	"errors"
	"io/fs"

	"github.com/google/uuid"

	"example.com/holdfast/internal/fsguard"
)

// Enqueue stores payload, one JSON value, as the pending entry of id and
// returns the ID. An empty id generates a UUIDv7. Enqueue replaces an existing
// pending entry, leaves a claimed one alone and takes no lock.
//
// On nil the entry is durable. After ErrUncertain it may be visible but not
// durable; enqueue it again with the returned ID. After any other error nothing
// was enqueued. A crash may leave a temporary file; see
// BatchOptions.TempMaxAge.
//
// The payload is formatted like JSON.stringify with a two-space indent, except
// that numbers are copied verbatim.
func (s *Store) Enqueue(ctx context.Context, id string, payload []byte) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	if id == "" {
		v7, err := uuid.NewV7()
		if err != nil {
			return "", err
		}
		id = v7.String()
	}
	if err := checkID(id); err != nil {
		return "", err
	}
	name := namesOf(id).pending
	text, err := layout(name, payload, s.opts.MaxEntryBytes)
	if err != nil {
		return "", err
	}
	q, err := s.openForWrite()
	if err != nil {
		return "", err
	}
	defer q.Close()
	temp, err := writeTemp(q, s.opts.TempPrefix, text)
	if err != nil {
		return "", err
	}
	defer temp.Close()
	// Commit point. A consumer may claim the entry at once, so after an error
	// only the temporary name shows whether the rename happened.
	if err := q.Rename(temp.Name(), name); err != nil {
		_, exists, lerr := lstat(q, temp.Name())
		switch {
		case exists:
			return "", errors.Join(err, removeIf(q, temp.Name(), temp))
		case lerr == nil && errors.Is(err, fs.ErrNotExist):
			return "", &Error{File: temp.Name(), What: ErrChanged, Why: "the temporary file was removed before the rename; nothing was enqueued", Err: err}
		}
		// The rename happened despite the error, or its outcome is unknown.
		return id, &Error{File: name, What: ErrUncertain, Err: errors.Join(err, lerr)}
	}
	if err := syncDir(q, s.queue.path); err != nil {
		return id, err
	}
	return id, nil
}

// writeTemp writes text to a new temporary file, syncs the file but not the
// directory, and returns it open. It does not use renameio, because the npm
// package cleans up only names that end in .tmp.
func writeTemp(dir fsguard.Dir, prefix string, text []byte) (fsguard.File, error) {
	file, err := dir.Create(tempName(prefix))
	if err != nil {
		return nil, err
	}
	discard := func(cause error) error {
		return errors.Join(cause, removeIf(dir, file.Name(), file), file.Close())
	}
	if _, err := file.WriteAt(text, 0); err != nil {
		return nil, discard(err)
	}
	if err := file.Sync(); err != nil {
		return nil, discard(err)
	}
	return file, nil
}
