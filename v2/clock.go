//go:build unix

package holdfast

import (
	"io"

	"example.com/holdfast/internal/core"
)

// randReader is where tokens come from.
type randReader = io.Reader

type instant = core.Instant

// A clock tells the time. The store reads it once per commit, under the lock; calls that
// wait read it too, at any time.
type clock interface{ Now() instant }
