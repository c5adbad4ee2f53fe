//go:build unix

package holdfast

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/google/uuid"
)

// File names, as specified in docs/format-v1.md.
const (
	pendingSuffix    = ".json"
	processingSuffix = ".processing"
	deliveredSuffix  = ".delivered"
	tempSuffix       = ".tmp"

	retirementsDir = ".fs-safe-retirements" // holds one record directory per ID
	retiredEntry   = "entry"                // the file inside a record

	lockPrefix    = ".fs-safe-transfer-" // followed by 32 hex digits
	lockSuffix    = ".lock"
	reclaimSuffix = ".reclaim" // marks a lock that is being removed

	// markerFile cannot collide with an ID, and the npm package ignores it.
	markerFile = MarkerFile
)

// MarkerFile is the file that marks a queue or failed directory as imported.
// See Source.
const MarkerFile = ".holdfast-import"

// maxIDBytes leaves room in 255 bytes for the longest suffix.
const maxIDBytes = 255 - len(processingSuffix)

// maxTempPrefix leaves space for a PID, a UUID and the suffix.
const maxTempPrefix = 128

// names holds the file names derived from one ID.
type names struct {
	pending, processing, delivered, lock string
}

func namesOf(id string) names {
	pending := id + pendingSuffix
	sum := sha256.Sum256([]byte(pending))
	return names{
		pending: pending, processing: id + processingSuffix, delivered: id + deliveredSuffix,
		lock: lockPrefix + hex.EncodeToString(sum[:16]) + lockSuffix,
	}
}

// failed is the name in the failed directory.
func (n names) failed() string { return n.pending }

// entry returns the file name for state.
func (n names) entry(state EntryState) string {
	switch state {
	case EntryClaimed:
		return n.processing
	case EntryFailed:
		return n.failed()
	}
	return n.pending
}

// cutID strips suffix from name and reports whether a valid ID remains.
func cutID(name, suffix string) (string, bool) {
	id, ok := cutName(name, suffix)
	return id, ok && len(id) <= maxIDBytes
}

// cutName returns the ID in a file name that ends with suffix. It allows an ID of
// any length, as the npm package does, so that an import overlooks no entry.
func cutName(name, suffix string) (string, bool) {
	id, ok := strings.CutSuffix(name, suffix)
	return id, ok && badID(id) == ""
}

// IsLockFile reports whether name is a transfer lock or its .reclaim marker.
func IsLockFile(name string) bool { return isLock(strings.TrimSuffix(name, reclaimSuffix)) }

func isLock(name string) bool {
	digits, ok := strings.CutPrefix(name, lockPrefix)
	if !ok {
		return false
	}
	digits, ok = strings.CutSuffix(digits, lockSuffix)
	_, err := hex.DecodeString(digits)
	return ok && len(digits) == 32 && err == nil
}

func isTemp(name string) bool { return strings.HasSuffix(name, tempSuffix) }

// tempName returns a unique name in the npm package's format, so that either
// implementation can clean it up.
func tempName(prefix string) string {
	return prefix + "." + strconv.Itoa(os.Getpid()) + "." + uuid.NewString() + tempSuffix
}

// checkID applies the npm package's ID rules and a length limit.
func checkID(id string) error {
	why := badID(id)
	if len(id) > maxIDBytes {
		why = fmt.Sprintf("the ID has %d bytes, the limit is %d", len(id), maxIDBytes)
	}
	if why == "" {
		return nil
	}
	return &Error{File: "ID " + strconv.Quote(id), What: ErrInvalidPath, Why: why}
}

// badID returns the reason id is invalid, or "". It has no length limit.
func badID(id string) string {
	switch {
	case id == "":
		return "empty"
	case id[0] == '.':
		return "an ID must not begin with a dot"
	case !plainName(id):
		return "an ID may contain only ASCII letters, digits, dots, underscores and hyphens"
	case isDevice(id):
		return "the ID is a reserved device name on Windows"
	}
	return ""
}

// plainName reports whether s has only characters allowed in an ID.
func plainName(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > 127 || !nameByte(byte(r)) })
}

func nameByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '_' || c == '-'
}

// isDevice is the npm package's rule: CON, PRN, AUX, NUL, COM1-9 and LPT1-9, in any
// case and with any extension.
func isDevice(id string) bool {
	base, _, _ := strings.Cut(id, ".")
	base = strings.ToUpper(base)
	switch base {
	case "CON", "PRN", "AUX", "NUL":
		return true
	}
	return len(base) == 4 && (base[:3] == "COM" || base[:3] == "LPT") && '1' <= base[3] && base[3] <= '9'
}
