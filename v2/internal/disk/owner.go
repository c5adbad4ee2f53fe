//go:build unix

package disk

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json"

	"example.com/holdfast/internal/filestore"
)

type Owner = filestore.Owner

// The lock file holds one owner record of RecordSize bytes, always: an object,
// padded with spaces, and a newline. A writer writes it before its transition and
// blanks it after; see docs/format-v2.md.
//
//	{"owner":"TOKEN","pid":123,"host":"phone","boot":"…","since":"2026-01-02T03:04:05.678Z","uncertain":false}     ⏎
const RecordSize = 512

// BlankRecord is the record of a lock whose last owner finished.
var BlankRecord = strings.Repeat(" ", RecordSize-1) + "\n"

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

// EncodeOwner returns the lock file's content for o.
func EncodeOwner(o Owner) []byte {
	b := mustMarshal(ownerRecord{
		cutText(o.Token, TokenChars), int32(o.PID), cutText(o.Host, maxWord), cutText(o.Boot, maxWord),
		o.Since.UTC().Format(sinceLayout), o.Uncertain,
	})
	return append(b, BlankRecord[len(b):]...)
}

// cutText returns the longest prefix of s that takes at most limit bytes inside
// a JSON string.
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
		limit -= size
		if limit < 0 {
			return s[:i]
		}
	}
	return s
}

// DecodeOwner parses the lock file. Content that is neither blank nor valid
// returns an owner without a token: somebody did not finish, but it is unknown
// who.
func DecodeOwner(b []byte) (o Owner, blank bool) {
	switch {
	case len(b) != RecordSize:
		return Owner{}, false
	case string(b) == BlankRecord:
		return Owner{}, true
	}
	var r ownerRecord
	err := json.Unmarshal(b, &r)
	since, timeErr := time.Parse(sinceLayout, r.Since)
	if _, ok := ParseToken(r.Owner); !ok || r.PID < 0 || err != nil || timeErr != nil {
		return Owner{}, false
	}
	o = Owner{Token: r.Owner, PID: int(r.PID), Host: r.Host, Boot: r.Boot, Since: since, Uncertain: r.Uncertain}
	// Accept only the canonical form, including its padding.
	if string(EncodeOwner(o)) != string(b) {
		return Owner{}, false
	}
	return o, false
}
