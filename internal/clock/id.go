package clock

import (
	"os"
	"strings"
	"sync"
)

// BootID returns the kernel's boot ID, or "" if it is unreadable, as in some
// Android sandboxes.
var BootID = sync.OnceValue(func() string {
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
