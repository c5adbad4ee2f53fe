//go:build unix

package holdfast

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
)

// cachedState is a parsed state and the file it came from. The file stays open
// while the transfer lock is held, so that its inode number cannot be reused
// between two checks. It is closed on unlock, because an open descriptor would
// keep a replaced state.json allocated.
type cachedState struct {
	st   *state
	file fsguard.File
	info fsguard.Info
	head []byte // first bytes of the file, through commit token and revision
	size int64  // bytes read or written; some filesystems misreport st_size
}

func (c *cachedState) close() {
	if c.file != nil {
		_ = c.file.Close() // its content was synced or only read
		c.file = nil
	}
}

// forget drops the parsed state: the next call reads the file.
func (s *Store) forget() {
	if s.cached != nil {
		s.cached.close()
		s.cached = nil
	}
}

// current returns the committed state. The caller holds the transfer lock.
func (s *Store) current(p *pins) (*state, error) {
	if err := p.readmit(s.fs, s.dir); err != nil {
		return nil, err
	}
	file, err := openState(p)
	if err != nil {
		return nil, err
	}
	if same, err := s.cached.matches(file); err != nil {
		return nil, errors.Join(err, file.Close())
	} else if same {
		s.cached.close()
		s.cached.file = file
		return s.cached.st, nil
	}
	earlier := s.cached
	s.forget()
	if s.cached, err = s.readState(p, file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if earlier != nil {
		s.cached.st.tree.Inherit(earlier.st.tree)
	}
	s.cached.file = file
	return s.cached.st, nil
}

// matches reports whether c was parsed from file. Inode numbers are reused, so
// it also compares the commit token, which is unique.
func (c *cachedState) matches(file fsguard.File) (bool, error) {
	if c == nil {
		return false, nil
	}
	info, err := file.Info()
	if err != nil {
		return false, err
	}
	if info.Identity != c.info.Identity || info.Size != c.info.Size || info.CtimeNanos != c.info.CtimeNanos {
		return false, nil
	}
	return beginsWith(file, c.head)
}

// beginsWith reports whether file starts with prefix.
func beginsWith(file fsguard.File, prefix []byte) (bool, error) {
	head := make([]byte, len(prefix))
	if _, err := readFull(file, head, 0); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return bytes.Equal(head, prefix), nil
}

// openState opens state.json, which must be there.
func openState(p *pins) (fsguard.File, error) {
	file, err := openFile(p.space.Open, stateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &CorruptError{File: stateFile, Offset: -1, Reason: "missing"}
	}
	return file, err
}

func lstatState(p *pins) (fsguard.Info, error) {
	info, err := p.space.Lstat(stateFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return info, &CorruptError{File: stateFile, Offset: -1, Reason: "missing"}
	case err != nil:
		return info, err
	}
	return info, admitPlain(stateFile, info)
}

// readUnlocked reads state.json without the transfer lock. A published state
// file never changes, so the result is one complete revision, although its
// commit may not be durable yet.
func (s *Store) readUnlocked(p *pins) (*cachedState, error) {
	file, err := openState(p)
	if err != nil {
		return nil, err
	}
	defer file.Close() // read-only
	return s.readState(p, file)
}

// readState reads and validates an open state.json.
func (s *Store) readState(p *pins, file fsguard.File) (*cachedState, error) {
	store, err := readFormat(p)
	if err != nil {
		return nil, err
	}
	info, err := file.Info()
	if err != nil {
		return nil, err
	}
	text, err := fsguard.ReadAll(file, maxStateBytes)
	if errors.Is(err, fsguard.ErrTooLong) {
		return nil, &CorruptError{File: stateFile, Offset: maxStateBytes, Reason: "longer than any state file"}
	}
	if err != nil {
		return nil, err
	}
	s.parses.Add(1)
	st, err := decodeState(text, s.index)
	if err != nil {
		return nil, err
	}
	if st.store != store {
		return nil, &CorruptError{File: stateFile, Offset: -1, Reason: fmt.Sprintf("belongs to store %s, but %s names %s", st.store, formatFile, store)}
	}
	return &cachedState{st: st, info: info, head: stateHead(st), size: int64(len(text))}, nil
}

func readFormat(p *pins) (token, error) {
	text, err := fsguard.ReadAll(p.format, 4096)
	if errors.Is(err, fsguard.ErrTooLong) {
		return token{}, &CorruptError{File: formatFile, Offset: 4096, Reason: "longer than any format file"}
	}
	if err != nil {
		return token{}, err
	}
	return decodeFormat(text)
}
