// Package bootclock provides the kernel's boot ID and the time since boot.
// Callers must not rely on either unless both are available.
package bootclock

import (
	"os"
	"strings"
	"sync"
)

// ID returns the kernel's boot ID, or "" if it is unreadable, as in some
// Android sandboxes.
var ID = sync.OnceValue(func() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	id := strings.TrimSpace(string(text))
	if len(id) != 36 {
		return ""
	}
	return id
})
