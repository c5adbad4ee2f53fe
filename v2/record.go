//go:build unix

package holdfast

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json"

	"example.com/holdfast/queue"
)

// The lock file holds one owner record of recordSize bytes, always: an object,
// padded with spaces, and a newline. A writer writes it before its transition and
// blanks it after; see docs/format-v2.md.
//
//	{"owner":"TOKEN","pid":123,"host":"phone","boot":"…","since":"2026-01-02T03:04:05.678Z","uncertain":false}     ⏎
const recordSize = 512

// blankRecord is the record of a lock whose last owner finished.
var blankRecord = strings.Repeat(" ", recordSize-1) + "\n"

const sinceLayout = "2006-01-02T15:04:05.000Z"

// ownerRecord is the JSON form of the record.
type ownerRecord struct {
	Owner     string `json:"owner"`
	PID       int32  `json:"pid"`
	Host      string `json:"host"`
	Boot      string `json:"boot"`
	Since     string `json:"since"`
	Uncertain bool   `json:"uncertain"`
}

// maxWord limits the host name and the boot ID, so that the record always fits.
const maxWord = 128

func encodeRecord(o queue.Owner) []byte {
	b := mustMarshal(ownerRecord{
		cutText(o.Token, tokenChars), int32(o.PID), cutText(o.Host, maxWord), cutText(o.Boot, maxWord),
		o.Since.UTC().Format(sinceLayout), o.Uncertain,
	})
	return append(b, blankRecord[len(b):]...)
}

// cutText gives as much of s as a string of limit bytes holds, escapes counted and
// quotes not.
func cutText(s string, limit int) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	for i, r := range s {
		size := utf8.RuneLen(r)
		switch {
		case r < ' ':
			size = len(`\u0000`)
		case r == '"' || r == '\\':
			size = 2
		}
		if limit -= size; limit < 0 {
			return s[:i]
		}
	}
	return s
}

// decodeRecord reads what stands in the lock. blank is true of exactly a blank
// record. Whatever is neither blank nor exactly what encodeRecord writes gives an
// owner without a token: somebody was there, and it cannot be read who.
func decodeRecord(b []byte) (o queue.Owner, blank bool) {
	switch {
	case len(b) != recordSize:
		return queue.Owner{}, false
	case string(b) == blankRecord:
		return queue.Owner{}, true
	}
	var r ownerRecord
	err := json.Unmarshal(b, &r)
	since, timeErr := time.Parse(sinceLayout, r.Since)
	if _, ok := parseToken(r.Owner); !ok || r.PID < 0 || err != nil || timeErr != nil {
		return queue.Owner{}, false
	}
	o = queue.Owner{Token: r.Owner, PID: int(r.PID), Host: r.Host, Boot: r.Boot, Since: since, Uncertain: r.Uncertain}
	// The one spelling, padding included.
	if string(encodeRecord(o)) != string(b) {
		return queue.Owner{}, false
	}
	return o, false
}
