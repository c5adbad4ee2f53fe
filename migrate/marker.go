//go:build unix

package migrate

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"example.com/holdfast/internal/filestore"
	v1 "example.com/holdfast/v1"
)

const (
	markerProtocol = "holdfast-v1-import"
	markerVersion  = 1

	markerOpen   = "open"
	markerClosed = "closed"

	roleFailed = "failed"
)

// marker is the content of v1.MarkerFile. It fixes the destination and the list
// of files before any message is added, so a resumed import adds the same ones.
type marker struct {
	Protocol string `json:"protocol"`
	Version  int    `json:"version"`
	Role     string `json:"role,omitempty"` // empty for a queue directory
	Token    string `json:"token"`          // of the import in the v2 store
	Store    string `json:"store"`
	Queue    string `json:"queue"`
	State    string `json:"state"`          // markerOpen or markerClosed
	Failed   string `json:"failed"`         // the failed directory; empty: none
	From     string `json:"from,omitempty"` // in the marker of a failed directory: its queue directory

	// Device numbers of the directories when the manifest was made. A reboot
	// can change them.
	Device       uint64 `json:"device,string"`
	FailedDevice uint64 `json:"failed_device,string"`

	Entries []entry `json:"entries"` // the manifest, in import order
}

// entry is one file of the manifest.
type entry struct {
	ID       string `json:"id"`
	State    string `json:"state"`
	Dev      uint64 `json:"dev,string"`
	Ino      uint64 `json:"ino,string"`
	Size     int64  `json:"size,string"`
	Modified int64  `json:"modified,string"`   // Unix nanoseconds
	SHA256   string `json:"sha256"`            // of the content; empty: skipped
	Skipped  bool   `json:"skipped,omitempty"` // neither imported nor removed

	file v1.Entry
	sum  [sha256.Size]byte
}

var states = map[string]v1.EntryState{
	v1.EntryPending.String(): v1.EntryPending, v1.EntryClaimed.String(): v1.EntryClaimed, v1.EntryFailed.String(): v1.EntryFailed,
}

func entryOf(file v1.Entry) entry {
	return entry{
		ID: file.ID, State: file.State.String(), Dev: file.Dev, Ino: file.Ino, Size: file.Size, Modified: file.Modified.UnixNano(),
		file: file,
	}
}

// encode returns the marker's JSON. Its field types cannot fail to encode.
func (m *marker) encode() []byte {
	text, err := json.MarshalIndent(m, "", " ")
	if err != nil {
		panic(err)
	}
	return append(text, '\n')
}

// readMarker returns the queue directory's marker, or nil.
func readMarker(src *v1.Source) (*marker, error) {
	m, err := markerIn(src.Dir(), src, src.Marker)
	if m != nil && m.Role == roleFailed {
		return nil, m.conflict(ErrOtherImport, m.Store, src.Dir(), "it is the failed directory of "+m.From)
	}
	return m, err
}

// markerIn reads and decodes the marker of dir. It returns nil if there is
// none.
func markerIn(dir string, src *v1.Source, read func() ([]byte, bool, error)) (*marker, error) {
	text, exists, err := read()
	if err != nil || !exists {
		return nil, err
	}
	m, err := decodeMarker(text, src)
	if err != nil {
		return nil, &v1.Error{File: dir + "/" + v1.MarkerFile, What: errMarker, Err: err}
	}
	return m, nil
}

func decodeMarker(text []byte, src *v1.Source) (*marker, error) {
	m := new(marker)
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(m); err != nil {
		return nil, err
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, fmt.Errorf("unexpected data after the JSON value")
	}
	switch {
	case m.Protocol != markerProtocol || m.Version != markerVersion:
		return nil, fmt.Errorf("unsupported protocol %q version %d; this program reads %s version %d", m.Protocol, m.Version, markerProtocol, markerVersion)
	case m.Role != "" && m.Role != roleFailed:
		return nil, fmt.Errorf("unknown role %q", m.Role)
	case m.State != markerOpen && m.State != markerClosed && m.Role != roleFailed:
		return nil, fmt.Errorf("unknown state %q", m.State)
	}
	if _, err := m.token(); err != nil {
		return nil, err
	}
	for i := range m.Entries {
		if err := m.Entries[i].decode(m, src); err != nil {
			return nil, fmt.Errorf("entry %d: %w", i, err)
		}
	}
	return m, nil
}

// decode sets e.sum and e.file, using the current device number.
func (e *entry) decode(m *marker, src *v1.Source) error {
	state, ok := states[e.State]
	if !ok {
		return fmt.Errorf("unknown state %q", e.State)
	}
	sum, err := hex.DecodeString(e.SHA256)
	if err != nil || !e.Skipped && len(sum) != sha256.Size {
		return fmt.Errorf("invalid sha256 %q", e.SHA256)
	}
	copy(e.sum[:], sum)
	e.file = v1.Entry{ID: e.ID, State: state, File: src.File(e.ID, state), Dev: e.Dev, Ino: e.Ino, Size: e.Size, Modified: time.Unix(0, e.Modified)}
	was := m.Device
	if state == v1.EntryFailed {
		was = m.FailedDevice
	}
	if e.Dev == was {
		e.file.Dev = src.Device(state)
	}
	return nil
}

func (m *marker) token() (filestore.ImportToken, error) { return filestore.ParseImportToken(m.Token) }

// conflict returns a *MarkerError that describes m.
func (m *marker) conflict(what error, store, dir, why string) *MarkerError {
	return &MarkerError{
		What: what, Dir: dir, Store: m.Store, Queue: m.Queue, Token: m.Token, Why: why,
		OtherStore: m.Store != store, ImportedAsFailed: m.Role == roleFailed,
	}
}

// differences lists the files in which v differs from the manifest.
func (m *marker) differences(v v1.Survey) []Problem {
	now := byKey(v.Entries)
	var out []Problem
	for _, e := range m.Entries {
		at := entryKey{e.ID, e.file.State}
		switch is, exists := now[at]; {
		case !exists:
			out = append(out, Problem{e.file.File, errGone})
		case !is.Same(e.file):
			out = append(out, Problem{is.File, errOther})
		}
		delete(now, at)
	}
	for _, e := range now {
		out = append(out, Problem{e.File, errNew})
	}
	for _, l := range v.Locks {
		out = append(out, Problem{l.File, errNewLock})
	}
	for _, r := range v.Records {
		out = append(out, Problem{r.File, errNewRecord})
	}
	slices.SortFunc(out, func(a, b Problem) int { return cmp.Compare(a.File, b.File) })
	return out
}

var (
	errGone      = fmt.Errorf("was removed after it was read")
	errOther     = fmt.Errorf("was changed after it was read")
	errNew       = fmt.Errorf("was created after the directory was read")
	errNewLock   = fmt.Errorf("a transition began after the directory was read")
	errNewRecord = fmt.Errorf("a retirement began after the directory was read")
)
