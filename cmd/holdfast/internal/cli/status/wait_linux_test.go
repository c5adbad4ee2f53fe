package status

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
)

// waitUntilWatching returns once the process has set up a file watch.
func waitUntilWatching(t *testing.T, pid int) {
	t.Helper()
	clitest.Within(t, "the process waits", func() bool {
		fds, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fdinfo/*", pid))
		for _, fd := range fds {
			if text, err := os.ReadFile(fd); err == nil && strings.Contains(string(text), "inotify wd:") {
				return true
			}
		}
		return false
	})
}
