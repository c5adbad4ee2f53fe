//go:build unix

package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/index"
)

// CachedState is a parsed state and the file it came from. The file stays open
// while the transfer lock is held, so that its inode number cannot be reused
// between two checks. It is closed on unlock, because an open descriptor would
// keep a replaced state.json allocated.
type CachedState struct {
	State *State
	File  fsguard.File
	Info  fsguard.Info
	Head  []byte // first bytes of the file, through commit token and revision
	Size  int64  // bytes read or written; some filesystems misreport st_size
}

func (c *CachedState) Close() {
	if c.File != nil {
		_ = c.File.Close() // its content was synced or only read
		c.File = nil
	}
}

// Matches reports whether c was parsed from file. Inode numbers are reused, so
// it also compares the commit token, which is unique.
func (c *CachedState) Matches(file fsguard.File) (bool, error) {
	if c == nil {
		return false, nil
	}
	info, err := file.Info()
	if err != nil {
		return false, err
	}
	if info.Identity != c.Info.Identity || info.Size != c.Info.Size || info.CtimeNanos != c.Info.CtimeNanos {
		return false, nil
	}
	return BeginsWith(file, c.Head)
}

// BeginsWith reports whether file starts with prefix.
func BeginsWith(file fsguard.File, prefix []byte) (bool, error) {
	head := make([]byte, len(prefix))
	if _, err := ReadFull(file, head, 0); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return bytes.Equal(head, prefix), nil
}

// OpenState opens state.json, which must be there.
func OpenState(p *Handles) (fsguard.File, error) {
	file, err := OpenFile(p.Namespace.Open, StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &CorruptError{File: StateFile, Offset: -1, Reason: "missing"}
	}
	return file, err
}

// LstatState returns information about state.json, which must be a regular
// file.
func LstatState(p *Handles) (fsguard.Info, error) {
	info, err := p.Namespace.Lstat(StateFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return info, &CorruptError{File: StateFile, Offset: -1, Reason: "missing"}
	case err != nil:
		return info, err
	}
	return info, CheckPlain(StateFile, info)
}

// ReadUnlocked reads state.json without the transfer lock. A published state
// file never changes, so the result is one complete revision, although its
// commit may not be durable yet.
func ReadUnlocked(p *Handles, r *index.Reader) (*CachedState, error) {
	file, err := OpenState(p)
	if err != nil {
		return nil, err
	}
	defer file.Close() // read-only
	return ReadState(p, file, r)
}

// ReadState reads and validates an open state.json.
func ReadState(p *Handles, file fsguard.File, r *index.Reader) (*CachedState, error) {
	store, err := ReadFormat(p)
	if err != nil {
		return nil, err
	}
	info, err := file.Info()
	if err != nil {
		return nil, err
	}
	text, err := fsguard.ReadAll(file, maxStateBytes)
	if errors.Is(err, fsguard.ErrTooLong) {
		return nil, &CorruptError{File: StateFile, Offset: maxStateBytes, Reason: "too large to be a state file"}
	}
	if err != nil {
		return nil, err
	}
	st, err := DecodeState(text, r)
	if err != nil {
		return nil, err
	}
	if st.Store != store {
		return nil, &CorruptError{File: StateFile, Offset: -1, Reason: fmt.Sprintf("belongs to store %s, but %s names %s", st.Store, FormatFile, store)}
	}
	return &CachedState{State: st, Info: info, Head: StateHead(st), Size: int64(len(text))}, nil
}

// ReadFormat returns the store ID in format.json.
func ReadFormat(p *Handles) (Token, error) {
	text, err := fsguard.ReadAll(p.Format, 4096)
	if errors.Is(err, fsguard.ErrTooLong) {
		return Token{}, &CorruptError{File: FormatFile, Offset: 4096, Reason: "too large to be a format file"}
	}
	if err != nil {
		return Token{}, err
	}
	return DecodeFormat(text)
}

// PeekCommit returns the commit token and the metadata of state.json. It takes
// no lock and reads only the first bytes.
func PeekCommit(p *Handles) (Token, fsguard.Info, error) {
	file, err := OpenState(p)
	if err != nil {
		return Token{}, fsguard.Info{}, err
	}
	defer file.Close() // read-only
	const prefix = `{"commit":"`
	var head [len(prefix) + TokenChars]byte
	if _, err := ReadFull(file, head[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return Token{}, fsguard.Info{}, err
	}
	commit, _ := ParseToken(head[len(prefix):]) // a full read reports damage
	info, err := file.Info()
	return commit, info, err
}
