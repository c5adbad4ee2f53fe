//go:build unix

package holdfast

import (
	"slices"
	"strings"
)

// The names of a store's files, as docs/format-v2.md draws them. No other file of
// this package spells or parses a name.
const (
	namespaceDir = ".fs-safe-queue-v2"    // in the root; everything else is in it
	formatFile   = "format.json"          // written once; the lock's turnstile
	stateFile    = "state.json"           // replaced by every commit
	objectsDir   = "objects"              // one directory for each object, named by its token
	holdersDir   = "holders"              // one file for each process that claims, named by its token
	reserveFile  = "reserve"              // the first of reserveNames
	lockFile     = ".state-transfer.lock" // fixed size, overwritten in place, never removed
	payloadFile  = "payload.json"         // in an object's directory, or
	indexFile    = "index.json"           // a segment or manifest of the index

	restoringDir = namespaceDir + ".restoring" // in the root: what a restore makes, until it is whole
	manifestFile = "manifest.json"             // of a copy, beside its state.json and objects/: its last file
)

// reserveNames lists the reserve files in the order in which they are released.
var reserveNames = [reserveFiles]string{
	reserveFile, "reserve.1", "reserve.2", "reserve.3", "reserve.4", "reserve.5", "reserve.6", "reserve.7",
}

func isReserve(name string) bool { return slices.Contains(reserveNames[:], name) }

const (
	stateTempPrefix = ".state-"
	tempSuffix      = ".tmp"
)

// stateTemp is the name under which the state of commit t is written before it
// replaces state.json.
func stateTemp(t token) string { return stateTempPrefix + t.String() + tempSuffix }

// isTemp reports whether name is one that a writer of this format leaves when it
// is cut off: exactly what stateTemp makes, or what renameio makes
// on the way to format.json or state.json. Recover and Collect remove such files
// and nothing else.
func isTemp(name string) bool {
	if t, ok := cutBoth(name, stateTempPrefix, tempSuffix); ok {
		_, ok = parseToken(t)
		return ok
	}
	for _, file := range []string{formatFile, stateFile} {
		if digits, ok := strings.CutPrefix(name, "."+file); ok {
			return isDecimal(digits)
		}
	}
	return false
}

func cutBoth(s, prefix, suffix string) (string, bool) {
	s, ok := strings.CutPrefix(s, prefix)
	if !ok {
		return "", false
	}
	return strings.CutSuffix(s, suffix)
}

// isDecimal reports whether s is 1 to 19 decimal digits: a non-negative int64, as
// renameio puts at the end of a temp's name.
func isDecimal(s string) bool {
	if len(s) < 1 || len(s) > 19 {
		return false
	}
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return true
}
