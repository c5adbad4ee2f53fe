//go:build unix

package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// metadata holds the stat results of the directories and files in Handles.
type metadata struct {
	root, namespace, objects, format, lock fsguard.Info
}

// differs reports whether something has changed that could make Open refuse the
// store. It compares times and sizes only for format.json, because commits
// change those of the others.
func (m *metadata) differs(from *metadata) bool {
	return !sameAccess(m.root, from.root) ||
		!sameAccess(m.namespace, from.namespace) ||
		!sameAccess(m.objects, from.objects) ||
		!sameAccess(m.lock, from.lock) ||
		!sameAccess(m.format, from.format) ||
		!sameVersion(m.format, from.format)
}

func sameAccess(a, b fsguard.Info) bool {
	return a.Mode == b.Mode && a.UID == b.UID && a.GID == b.GID
}

func sameVersion(a, b fsguard.Info) bool {
	return a.Identity == b.Identity && a.Links == b.Links && a.Size == b.Size && a.CtimeNanos == b.CtimeNanos
}

// validate checks that the paths still lead to the store that h has open. If
// their metadata has changed, it repeats the checks of Open. lock is the result
// of statLock.
func (s *Session) validate(h *Handles, lock fsguard.Info) error {
	now, err := s.statPaths(h)
	if err != nil {
		return err
	}
	now.lock = lock
	if !now.differs(&h.accepted) {
		return nil
	}
	err = s.checkAgain(h)
	replaced := now.format.Identity != h.accepted.format.Identity
	if replaced && IsAny(err, queue.ErrCorrupt, queue.ErrVersion) {
		return fmt.Errorf("%s was replaced: %w: %w", FormatFile, queue.ErrReplaced, err)
	}
	return err
}

// statPaths returns the metadata of everything but the lock file. It returns
// ErrReplaced if a path no longer names the directory that h has open. That
// comparison is exact, because an open file's inode number cannot be reused.
func (s *Session) statPaths(h *Handles) (m metadata, err error) {
	m.root, err = s.FS.Stat(s.Dir)
	if err := CheckIdentity(s.Dir, m.root, err, h.RootID); err != nil {
		return m, err
	}
	m.namespace, err = h.Root.Lstat(NamespaceDir)
	if err := CheckIdentity(NamespaceDir, m.namespace, err, h.NamespaceID); err != nil {
		return m, err
	}
	m.objects, err = h.Namespace.Lstat(ObjectsDir)
	if err := CheckIdentity(ObjectsDir, m.objects, err, h.objectsID); err != nil {
		return m, err
	}
	m.format, err = h.Namespace.Lstat(FormatFile)
	if err == nil && m.format.Mode.IsRegular() {
		return m, nil // a copy will do, if it has the same content
	}
	return m, CheckIdentity(FormatFile, m.format, err, h.accepted.format.Identity)
}

// statLock returns the metadata of the lock file, after checking that its path
// still names the file that p has open.
func (p *Handles) statLock() (fsguard.Info, error) {
	info, err := p.Namespace.Lstat(LockFile)
	if err := CheckIdentity(LockFile, info, err, p.LockID); err != nil {
		return info, err
	}
	return info, CheckPlain(LockFile, info)
}

// validateFormat repeats the checks of Open if the content of format.json has
// changed. Its metadata is not enough: a write that keeps the size leaves no
// trace there if it falls into the same clock tick as the previous change.
func (s *Session) validateFormat(h *Handles) error {
	n, err := h.Format.ReadAt(s.formatBuffer[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if bytes.Equal(s.formatBuffer[:n], s.format) {
		return nil
	}
	return s.checkAgain(h)
}

// checkAgain opens the store a second time, with the session's options. If that
// succeeds, h takes over the new metadata and format.json. Otherwise h stays as
// it is, so every call checks again until the fault is undone.
func (s *Session) checkAgain(h *Handles) error {
	fresh, err := s.Reopen(s.ReadOnly)
	if err != nil {
		return err
	}
	defer fresh.Close()
	s.Stats.Parses.Add(1)
	read, err := ReadUnlocked(fresh, s.reader)
	if err != nil {
		return err
	}
	if !bytes.Equal(EncodeFormat(read.State.Store), s.format) {
		return fmt.Errorf("%s now holds a different store from the one that was opened: %w", s.Dir, queue.ErrReplaced)
	}
	// No flock is lost: the one on format.json ends once the transfer lock is held.
	h.Format, fresh.Format = fresh.Format, h.Format
	h.accepted = fresh.accepted
	return nil
}
