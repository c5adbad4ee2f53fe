//go:build unix

package disk

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/index"
)

// docs/format-v2.md specifies these files.
//
//	format.json  {"protocol":"fs-safe-json-queue","version":2,"store":TOKEN}
//
//	state.json   {"commit":TOKEN,"protocol":…,"levels":[…],"records":[   header
//	             ["slot mail a",1,{"pending":{…},"claimed":null}]         write buffer
//	             ],"sum":CRC32C,"end":TOKEN}                              trailer
const (
	protocol = "fs-safe-json-queue"
	version  = 2

	// Every state has the one feature index-N, where N is the version of the
	// layout. Commits write currentLayout. Release 0.1.0 wrote firstLayout, and all
	// layouts since then are readable.
	currentLayout = 6
	firstLayout   = 5

	recordsStart = `,"records":[` + "\n"
	trailerStart = `],"sum":`

	// maxStateBytes limits state.json. Only a write buffer that cannot be
	// flushed, because the disk is full, comes near it.
	maxStateBytes = 64 << 20
)

// identity is the content of format.json.
type identity struct {
	Protocol string `json:"protocol"`
	Version  int    `json:"version"`
	Store    Token  `json:"store"`
}

// header is the first line of state.json.
type header struct {
	Commit Token `json:"commit"`
	identity
	Revision   uint64             `json:"revision,string"`
	Features   []string           `json:"features"`
	Settings   filestore.Settings `json:"settings"`
	Recoveries uint64             `json:"recoveries"`
	Resolved   []Outcome          `json:"resolved"`
	Levels     []index.Level      `json:"levels"`
}

// mustMarshal encodes a value of this package that is always valid.
func mustMarshal(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return text
}

// EncodeFormat returns the content of format.json.
func EncodeFormat(store Token) []byte {
	return append(mustMarshal(identity{protocol, version, store}), '\n')
}

// DecodeFormat returns the store ID in format.json. Errors are *CorruptError.
func DecodeFormat(text []byte) (Token, error) {
	var id identity
	if err := json.Unmarshal(text, &id, strictJSON); err != nil {
		return Token{}, diagnose(FormatFile, text, err)
	}
	if !bytes.Equal(text, EncodeFormat(id.Store)) {
		return Token{}, diagnose(FormatFile, text, errors.New("not in canonical form"))
	}
	return id.Store, nil
}

// StateHead returns the first bytes of the state's file. They identify it.
func StateHead(st *State) []byte {
	return fmt.Appendf(nil, `{"commit":"%s","protocol":"%s","version":%d,"store":"%s","revision":"%d","features":["%s"],`,
		st.Commit, protocol, version, st.Store, st.Revision, indexFeature(st.layout()))
}

// StateTrailer returns the last line of a state.json that starts with body.
func StateTrailer(body []byte, commit Token) string {
	return fmt.Sprintf(trailerStart+`%d,"end":"%s"}`+"\n", Checksum(body), commit)
}

// CutTrailer returns the part of a state.json that its checksum covers, and the
// checksum in its trailer. found is false if that is damaged, and in the earliest
// layouts, which have none.
func CutTrailer(text []byte) (body []byte, sum uint32, found bool) {
	start := bytes.LastIndex(text, []byte(trailerStart))
	if start < 0 {
		return text, 0, false
	}
	digits, _, _ := bytes.Cut(text[start+len(trailerStart):], []byte(","))
	n, err := strconv.ParseUint(string(digits), 10, 32)
	return text[:start], uint32(n), err == nil
}

// EncodeState returns the content of state.json. It may reuse buf.
func EncodeState(buf []byte, st *State) ([]byte, error) {
	h := header{
		Commit: st.Commit, identity: identity{protocol, version, st.Store}, Revision: st.Revision,
		Features: []string{indexFeature(st.layout())}, Settings: st.Settings,
		Recoveries: st.Recoveries, Resolved: st.Resolved, Levels: st.Tree.Levels(),
	}
	text := append(buf[:0], bytes.TrimSuffix(mustMarshal(h), []byte("}"))...)
	text, err := st.Tree.AppendBuffer(append(text, recordsStart...))
	if err != nil {
		return nil, err
	}
	return append(text, StateTrailer(text, st.Commit)...), nil
}

// DecodeState parses state.json and verifies its checksum. It decodes no record
// and reads no segment. Errors are *CorruptError.
func DecodeState(text []byte, r *index.Reader) (*State, error) {
	st, err := parseState(text, r)
	if err != nil {
		return nil, diagnose(StateFile, text, err)
	}
	return st, nil
}

func parseState(text []byte, r *index.Reader) (*State, error) {
	end := bytes.LastIndex(text, []byte("\n]")) + 1
	first, buffer, ok := bytes.Cut(text[:end], []byte(recordsStart))
	if !ok {
		return nil, errors.New("truncated or reformatted: the list of records is missing")
	}
	var h header
	if err := json.Unmarshal(slices.Concat(first, []byte("}")), &h, strictJSON); err != nil {
		return nil, err
	}
	st := &State{Commit: h.Commit, Store: h.Store, Revision: h.Revision, Settings: h.Settings, Recoveries: h.Recoveries, Resolved: h.Resolved}
	if layout := layoutOf(h.Features); firstLayout <= layout && layout < currentLayout {
		st.earlierLayout = layout
	}
	switch {
	case string(text[end:]) != StateTrailer(text[:end], st.Commit):
		return nil, errors.New("the checksum or the final commit token does not match")
	case !bytes.HasPrefix(text, StateHead(st)) || st.Revision == 0:
		return nil, errors.New("the header is not in canonical form")
	}
	if err := st.Settings.Check(); err != nil {
		return st, err
	}
	tree, err := index.Open(r, h.Levels, string(buffer))
	st.Tree = tree
	return st, err
}

// diagnose explains why a file could not be decoded. A file of another version
// is ErrVersion, so that nobody takes it for damage.
func diagnose(file string, text []byte, cause error) error {
	e := &CorruptError{File: file, Offset: -1, Reason: cause.Error(), Err: queue.ErrCorrupt}
	if c, ok := errors.AsType[*index.CorruptError](cause); ok {
		e.Reason = c.Reason
	}
	var found struct {
		Protocol string   `json:"protocol"`
		Version  int      `json:"version"`
		Features []string `json:"features"`
	}
	if err := json.Unmarshal(text, &found); err != nil {
		if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			e.Offset = syntax.ByteOffset
			e.Reason = "invalid JSON: " + syntax.Err.Error()
		}
		return e
	}
	// A flipped bit can look like another version, but not with a valid checksum.
	if body, sum, ok := CutTrailer(text); ok && Checksum(body) != sum {
		e.Reason = "the checksum does not match"
		return e
	}
	layout := layoutOf(found.Features)
	unknown := slices.IndexFunc(found.Features, func(f string) bool { return f != indexFeature(layout) })
	switch {
	case found.Protocol != protocol:
		e.Reason = fmt.Sprintf("protocol %.64q is not %q", found.Protocol, protocol)
	case found.Version != version && found.Version != 0:
		e.Err = queue.ErrVersion
		e.Reason = fmt.Sprintf("version %d is not supported; this program reads version %d", found.Version, version)
		if file == FormatFile { // it has no checksum
			e.Reason += ". If no other release has used this store, the file is damaged: run holdfast salvage"
		}
	case found.Features != nil && (layout < firstLayout || layout > currentLayout):
		e.Err = queue.ErrVersion
		e.Reason = rules.FormatReason("index layout", layout, firstLayout, currentLayout)
	case unknown >= 0:
		e.Err = queue.ErrVersion
		e.Reason = fmt.Sprintf("feature %.64q is not supported; use a newer program", found.Features[unknown])
	}
	return e
}

// indexFeature returns the feature that names a layout.
func indexFeature(layout int64) string { return "index-" + strconv.FormatInt(layout, 10) }

// layoutOf returns the number in the feature index-N. The earliest layouts have
// none, and count as 0.
func layoutOf(features []string) (n int64) {
	for _, f := range features {
		if _, err := fmt.Sscanf(f, "index-%d", &n); err == nil {
			break
		}
	}
	return n
}
