package index

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// entry is one change to a key. The buffer and the segments store entries as a
// JSON array with one element per line:
//
//	["key",1,{"any":"value"}],
//	["other key",-1,null]
type entry struct {
	key   string
	value string // JSON text
	delta int
	line  string // the text of the whole entry, without the comma; may be empty

	// decoded is the value as a Go value. It is nil for a tombstone, and for an
	// entry that was read from disk and has not been decoded.
	decoded any
}

const tombstone = "null"

func (e *entry) deleted() bool { return e.value == tombstone }

// size estimates the length of e's line.
func (e *entry) size() int { return len(e.key) + len(e.value) + len("[\"\",1,],\n") }

// search returns the index of the first entry at or after key.
func search(entries []entry, key string) int {
	return sort.Search(len(entries), func(i int) bool { return entries[i].key >= key })
}

// countBefore is like search, but faster if the result is small.
func countBefore(entries []entry, key string) int {
	limit := 1
	for limit <= len(entries) && entries[limit-1].key < key {
		limit *= 2
	}
	return limit/2 + search(entries[limit/2:min(limit-1, len(entries))], key)
}

// pointInto makes e refer to line, a copy of its text without the comma, so that
// it no longer keeps the text that it came from in memory.
func (e *entry) pointInto(line string) {
	e.line = line
	e.value = line[len(line)-1-len(e.value) : len(line)-1]
	if key := line[2 : 2+len(e.key)]; key == e.key { // otherwise it is escaped
		e.key = key
	}
}

// appendLine appends e's line. The last line of an array has no comma.
func (e *entry) appendLine(b []byte, last bool) []byte {
	b = append(b, e.line...)
	if e.line == "" {
		b = append(append(e.appendHead(b), e.value...), ']')
	}
	if !last {
		b = append(b, ',')
	}
	return append(b, '\n')
}

// appendHead appends the part of e's line before the value.
func (e *entry) appendHead(b []byte) []byte {
	b, _ = jsontext.AppendQuote(append(b, '['), e.key) // fails only for invalid UTF-8, which Set refuses
	b = strconv.AppendInt(append(b, ','), int64(e.delta), 10)
	return append(b, ',')
}

// encode sets e's line and value from decoded, using buf as scratch space.
func (e *entry) encode(buf *bytes.Buffer) error {
	buf.Reset()
	buf.Grow(1024)
	head, _ := buf.Write(e.appendHead(buf.AvailableBuffer())) // never fails
	if err := writeValue(buf, e.decoded); err != nil {
		return err
	}
	buf.WriteByte(']')
	e.line = buf.String()
	e.value = e.line[head : len(e.line)-1]
	return nil
}

// An Appender is a value that can encode itself faster than json.Marshal does.
type Appender interface {
	AppendJSON(text []byte) ([]byte, error)
}

// writeValue writes value as JSON.
func writeValue(buf *bytes.Buffer, value any) (err error) {
	text := buf.AvailableBuffer()
	switch value := value.(type) { // most records need no reflection
	case nil:
		text = append(text, tombstone...)
	case string:
		text, err = jsontext.AppendQuote(text, value)
	case Appender:
		text, err = value.AppendJSON(text)
	default:
		return json.MarshalWrite(buf, value)
	}
	buf.Write(text)
	return err
}

// parseLines splits text into entries. It leaves the values undecoded, because
// a lookup needs only one of them and a compaction needs none.
func parseLines(text string) ([]entry, error) {
	if !utf8.ValidString(text) {
		return nil, errors.New("invalid UTF-8")
	}
	entries := make([]entry, 0, strings.Count(text, "\n"))
	for line := range strings.Lines(text) {
		e, err := parseLine(line)
		if n := len(entries); err == nil && n > 0 && entries[n-1].key >= e.key {
			err = errors.New("key is out of order")
		}
		if err != nil {
			return nil, fmt.Errorf("record %d: %w", len(entries), err)
		}
		entries = append(entries, e)
	}
	return entries, nil
}

var errLine = errors.New("want [key,delta,value]")

func parseLine(line string) (e entry, err error) {
	line = strings.TrimSuffix(strings.TrimSuffix(line, "\n"), ",")
	if !strings.HasPrefix(line, `["`) || !strings.HasSuffix(line, "]") {
		return e, errLine
	}
	end := 2
	escaped := false
	for ; end < len(line) && line[end] != '"'; end++ {
		if line[end] == '\\' {
			end++
			escaped = true
		}
	}
	if end >= len(line) || line[end+1] != ',' {
		return e, errLine
	}
	e.key = line[2:end]
	if escaped {
		key, err := jsontext.AppendUnquote(make([]byte, 0, 128), line[1:end+1])
		if err != nil {
			return e, err
		}
		e.key = string(key)
	}
	delta, value, _ := strings.Cut(line[end+2:len(line)-1], ",")
	e.value = value
	e.line = line
	e.delta, err = strconv.Atoi(delta)
	if err != nil || e.key == "" || value == "" {
		return e, errLine
	}
	if e.delta < -1 || e.delta > 1 || e.deleted() != (e.delta < 0) {
		return e, errLine
	}
	return e, nil
}

// merge appends two sorted lists to out. For equal keys the newer value wins.
func merge(out, newer, older []entry) []entry {
	out = slices.Grow(out, len(newer)+len(older))
	for _, e := range newer {
		n := countBefore(older, e.key)
		out = append(out, older[:n]...)
		older = older[n:]
		if len(older) > 0 && older[0].key == e.key {
			if older[0].delta != 0 {
				e.delta += older[0].delta
				e.line = ""
			}
			older = older[1:]
		}
		if !e.deleted() || e.delta != 0 {
			out = append(out, e)
		}
	}
	return append(out, older...)
}

// mustMarshal encodes one of this package's own types.
func mustMarshal(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return text
}
