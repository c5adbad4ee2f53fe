//go:build unix

package storetest

import (
	"path/filepath"
	"strings"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// Watch returns a plan that calls a hook before each operation. Other operations
// block while the hook runs.
func Watch(hook func(op fsguard.Op, path string)) faultfs.Plan {
	return faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		hook(op, path)
		return false
	}, nil, 0)
}

// Paths as a faultfs.Wrapper reports them.
var (
	statePath = filepath.Join(disk.NamespaceDir, disk.StateFile)
	LockPath  = filepath.Join(disk.NamespaceDir, disk.LockFile)
	TurnPath  = filepath.Join(disk.NamespaceDir, disk.FormatFile)
)

// IsCommitPoint matches the rename over state.json.
func IsCommitPoint(op fsguard.Op, path string) bool {
	return op == fsguard.OpRename && strings.HasSuffix(path, statePath)
}

// IsStateSync matches the fsync of the temporary state file.
func IsStateSync(op fsguard.Op, path string) bool {
	return op == fsguard.OpSync && strings.Contains(path, disk.StateTempPrefix)
}

// LastSync matches the directory fsync that follows the rename of a commit.
func LastSync() func(op fsguard.Op, path string) bool {
	committed := false
	return func(op fsguard.Op, path string) bool {
		committed = committed || IsCommitPoint(op, path)
		return committed && op == fsguard.OpSyncDir && path == disk.NamespaceDir
	}
}
