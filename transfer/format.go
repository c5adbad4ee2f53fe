package transfer

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"

	"example.com/holdfast/internal/core"
)

// This is the backup format, which docs/format-backup.md specifies:
//
//	holdfast-backup 2
//	SUM {"store":…,"taken":…}
//	SUM {"key":…,"value":…}     once per record,
//	PAYLOAD                     followed by the payloads of its messages
//	SUM {"end":{…}}
//
// Each SUM covers its line and the SUM before it. A payload is covered only by
// the checksum in its record, so that a reader can go on after a damaged one.

const (
	magic     = "holdfast-backup "
	firstLine = magic + "2"

	// firstLineOfVersion1 starts a backup of release 0.1.0, which differs only in
	// that its records have fewer fields.
	firstLineOfVersion1 = magic + "1"

	sumLength = 16      // hexadecimal digits
	maxLine   = 4 << 20 // bytes, including the sum and the newline
)

// backupHeader describes the store that was backed up.
type backupHeader struct {
	Store       string    `json:"store"`
	Taken       time.Time `json:"taken"`
	OnDeadOwner string    `json:"on_dead_owner,omitzero"` // a setting of the file engine
}

// backupEntry is one record with its payloads.
type backupEntry struct {
	core.Record
	Skipped []string // generations whose damaged payload was replaced
}

// backupEnd closes a backup.
type backupEnd struct {
	Released int64 `json:"released"` // messages that were processing
}

// backupLine is the JSON of each line after the header.
type backupLine struct {
	Key     string          `json:"key,omitzero"`
	Value   json.RawMessage `json:"value,omitzero"`
	Skipped []string        `json:"skipped,omitzero"`
	End     *backupEnd      `json:"end,omitzero"`
}

// nextSum returns the sum of a line's JSON text. The header's previous is the
// first line.
func nextSum(previous string, text []byte) string {
	hash := sha256.New()
	hash.Write([]byte(previous))
	hash.Write(text)
	return hex.EncodeToString(hash.Sum(nil)[:sumLength/2])
}
