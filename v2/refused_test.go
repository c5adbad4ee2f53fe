//go:build unix

package holdfast_test

import (
	"os"
	"path/filepath"
	"testing"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// Builds from before 0.1.0 wrote these stores. Package suite/golden tests those of
// the releases.
func TestEarlierLayoutsAreRefused(t *testing.T) {
	for _, name := range []string{"old-plain", "old-spares", "old-index", "old-index-2", "old-index-3", "old-index-4"} {
		t.Run(name, func(t *testing.T) {
			dir, at := storetest.CopyOf(t, filepath.Join("testdata/refused", name))
			mustDo(t, os.MkdirAll(at(disk.ObjectsDir), 0o700), os.MkdirAll(at(disk.HoldersDir), 0o700)) // git keeps no empty directory
			storetest.MustBeRefused(t, dir, queue.ErrVersion, "before Holdfast 0.1.0")
		})
	}
}
