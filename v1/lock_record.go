//go:build unix

package holdfast

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	"github.com/google/uuid"
)

// A transfer lock holds an indented JSON object followed by a nonce line:
//
//	{
//	  "ownerToken": "<UUID>",
//	  "createdAt": "2026-01-02T03:04:05.678Z"
//	}
//	<8 tabs><128 tabs or spaces, one per random bit><newline>
//
// The holder recognizes its lock by comparing the exact bytes.
const (
	createdLayout  = "2006-01-02T15:04:05.000Z"
	maxRecordBytes = 1 << 20
)

// newRecord returns the content and owner token of a new lock.
func newRecord(now time.Time) (text []byte, owner string) {
	owner = uuid.NewString()
	text = fmt.Appendf(nil, "{\n  \"ownerToken\": %q,\n  \"createdAt\": %q\n}\n\t\t\t\t\t\t\t\t", owner, now.UTC().Format(createdLayout))
	var bits [16]byte
	_, _ = rand.Read(bits[:]) // never returns an error
	for _, b := range bits {
		for bit := 7; bit >= 0; bit-- {
			text = append(text, " \t"[b>>bit&1])
		}
	}
	return append(text, '\n'), owner
}

// parseRecord parses a lock file. Missing or invalid fields are zero, because
// other implementations may write different ones.
func parseRecord(text []byte) (owner string, created time.Time) {
	var r map[string]any
	if json.Unmarshal(text, &r) != nil {
		return "", time.Time{}
	}
	owner, _ = r["ownerToken"].(string)
	at, _ := r["createdAt"].(string)
	created, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return owner, time.Time{}
	}
	return owner, created
}
