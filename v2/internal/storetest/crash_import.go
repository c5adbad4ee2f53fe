//go:build unix

package storetest

import (
	holdfast "example.com/holdfast/v2"
)

// These messages cover every state, and an ID that is both claimed and pending.
var (
	ImportFirst  = []holdfast.Imported{ImportedMessage("x", holdfast.ImportedClaimed), ImportedMessage("y", holdfast.ImportedClaimed), ImportedMessage("x", holdfast.ImportedPending)}
	ImportSecond = []holdfast.Imported{ImportedMessage("f", holdfast.ImportedFailed), ImportedMessage("z", holdfast.ImportedPending)}
)
