package filestore

import (
	"fmt"
	"strings"

	"example.com/holdfast/queue"
)

// SharedDirError reports a store directory that belongs to another user, or that
// others can write. It wraps queue.ErrUnsafe.
type SharedDirError struct {
	Reason string // names the directory, and its owner or mode

	// Own lists the directories that chmod 700 would have to change. It is empty
	// if one of them belongs to another user.
	Own []string

	Owner    uint32 // of the innermost directory that is not this user's
	Writable bool   // others can write one of the directories
	HasStore bool
	Occupied bool // there is no store, but other files are
}

func (e *SharedDirError) Error() string {
	advice, chmod := e.Advice("set Options.AllowUnsafeRoot (--allow-unsafe-root)")
	if len(chmod) > 0 {
		advice += ": chmod 700 " + strings.Join(chmod, " ")
	}
	return fmt.Sprintf("%s: %v; %s", e.Reason, queue.ErrUnsafe, advice)
}

func (e *SharedDirError) Unwrap() error { return queue.ErrUnsafe }

// Advice returns remedies of which each is enough by itself. allow says how to
// accept the directory. If chmod is not empty, the caller ends the text with the
// command chmod 700 for those directories.
func (e *SharedDirError) Advice(allow string) (text string, chmod []string) {
	trust := "if you trust all who can write there, as on a container's own volume (fsGroup), " + allow
	switch {
	case e.Occupied && e.Writable:
		return trust + " and use a new directory inside it, because it holds other files; or use a private directory", nil
	case e.Occupied:
		return "it holds no store; use a directory of your own", nil
	case len(e.Own) > 0:
		return trust + "; or remove their access, which such a volume gives back at each mount", e.Own
	case !e.Writable:
		return fmt.Sprintf("run as user %d, or use a directory of your own", e.Owner), nil
	case e.HasStore && e.Owner != 0: // new files would lock that user out
		return fmt.Sprintf("%s and run as user %d", trust, e.Owner), nil
	}
	return trust + "; or use a private directory", nil
}
