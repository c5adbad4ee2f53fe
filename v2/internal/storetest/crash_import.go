//go:build unix

package storetest

import (
	"example.com/holdfast/internal/filestore"
)

// These messages cover every state, and an ID that is both claimed and pending.
var (
	ImportFirst  = []filestore.Imported{ImportedMessage("x", filestore.ImportedClaimed), ImportedMessage("y", filestore.ImportedClaimed), ImportedMessage("x", filestore.ImportedPending)}
	ImportSecond = []filestore.Imported{ImportedMessage("f", filestore.ImportedFailed), ImportedMessage("z", filestore.ImportedPending)}
)
