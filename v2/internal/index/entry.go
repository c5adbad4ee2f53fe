package index

import (
	"errors"
	"fmt"
	"slices"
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
	line  string // the text that it was parsed from, without the comma; may be empty
}

const tombstone = "null"

func (e entry) deleted() bool { return e.value == tombstone }

// size estimates the length of e's line.
func (e entry) size() int { return len(e.key) + len(e.value) + len("[\"\",1,],\n") }

func compareKey(e entry, key string) int { return strings.Compare(e.key, key) }

// appendLine appends e's line. The last line of an array has no comma.
func (e entry) appendLine(b []byte, last bool) []byte {
	b = append(b, e.line...)
	if e.line == "" {
		b, _ = jsontext.AppendQuote(append(b, '['), e.key) // fails only for invalid UTF-8, which Set refuses
		b = strconv.AppendInt(append(b, ','), int64(e.delta), 10)
		b = append(append(append(b, ','), e.value...), ']')
	}
	if !last {
		b = append(b, ',')
	}
	return append(b, '\n')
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
		for len(older) > 0 && older[0].key < e.key {
			out = append(out, older[0])
			older = older[1:]
		}
		if len(older) > 0 && older[0].key == e.key {
			e.delta += older[0].delta
			e.line = ""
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
