//go:build unix

package disk

import (
	"fmt"
	"slices"
	"strings"

	"example.com/holdfast/internal/filestore"
)

// The names of a store's files, as docs/format-v2.md draws them. No other file of
// this package spells or parses a name.
const (
	NamespaceDir = filestore.StoreDir     // in the root; everything else is in it
	FormatFile   = "format.json"          // written once; the lock's turnstile
	StateFile    = "state.json"           // replaced by every commit
	ObjectsDir   = "objects"              // one directory for each object, named by its token
	HoldersDir   = "holders"              // one file for each process that claims, named by its token
	ReserveFile  = "reserve"              // the first of ReserveNames
	LockFile     = ".state-transfer.lock" // fixed size, overwritten in place, never removed
	PayloadFile  = "payload.json"         // the payloads of an object
	IndexFile    = "index.json"           // a segment or manifest of the index

)

// ReserveNames lists the reserve files in the order in which they are released.
var ReserveNames = [ReserveFiles]string{
	ReserveFile, "reserve.1", "reserve.2", "reserve.3", "reserve.4", "reserve.5", "reserve.6", "reserve.7",
}

// InodeReserveNames lists empty reserve files that hold inodes for Collect. An
// object needs two, for its directory and its file, so 48 cover the 24 objects
// of a large flush. A store gets them when its reserve grows above the minimum.
// They all exist if the first one does.
var InodeReserveNames = func() (names []string) {
	for i := range 48 {
		names = append(names, fmt.Sprintf("%s.%d", ReserveFile, ReserveFiles+i))
	}
	return names
}()

// IsReserve reports whether name is a reserve file.
func IsReserve(name string) bool {
	return slices.Contains(ReserveNames[:], name) || slices.Contains(InodeReserveNames, name)
}

const (
	StateTempPrefix = ".state-"
	tempSuffix      = ".tmp"
)

// StateTemp returns the name of a commit's state file before its rename.
func StateTemp(t Token) string { return StateTempPrefix + t.String() + tempSuffix }

// IsTemp reports whether name is a temporary file that an interrupted commit or
// creation can leave.
func IsTemp(name string) bool {
	if t, ok := cutBoth(name, StateTempPrefix, tempSuffix); ok {
		_, ok = ParseToken(t)
		return ok
	}
	for _, file := range []string{FormatFile, StateFile} {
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

// ReserveFiles is the number of files in the space reserve.
const ReserveFiles = 8

// RemoveTemps removes leftover temporary files and returns their number. It
// ignores errors, because such files are harmless. The caller holds the
// transfer lock exclusively.
func RemoveTemps(p *Handles) int {
	names, err := p.Namespace.ReadDir()
	if err != nil {
		return 0
	}
	n := 0
	for _, name := range names {
		if IsTemp(name) && p.Namespace.Remove(name) == nil {
			n++
		}
	}
	return n
}
