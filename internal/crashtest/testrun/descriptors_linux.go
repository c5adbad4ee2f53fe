package testrun

import (
	"os"
	"path/filepath"
	"strings"
)

// openDescriptors maps each open descriptor to its target.
func openDescriptors() map[string]string {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return nil // skip the check without /proc
	}
	list := map[string]string{}
	for _, e := range entries {
		// Readlink fails for descriptors closed since the listing.
		if target, err := os.Readlink(filepath.Join("/proc/self/fd", e.Name())); err == nil {
			list[e.Name()] = target
		}
	}
	return list
}

// descriptorsSince lists newly opened descriptors. It ignores the runtime
// poller and v2 holder files, which stay open until the process exits.
func descriptorsSince(before, after map[string]string) (left []string) {
	stay := holders(after)
	for fd, target := range after {
		if before[fd] == target || strings.HasPrefix(target, "anon_inode:[event") {
			continue
		}
		target = strings.TrimSuffix(target, " (deleted)")
		if stay[target] > 0 {
			stay[target]--
			continue
		}
		left = append(left, "descriptor "+fd+" of "+target)
	}
	return left
}

// holders counts the descriptors that holders may keep: one on the holder file
// and two on its namespace directory.
func holders(list map[string]string) map[string]int {
	stay := map[string]int{}
	for _, target := range list {
		target = strings.TrimSuffix(target, " (deleted)")
		if dir := filepath.Dir(target); filepath.Base(dir) == "holders" {
			stay[target]++
			stay[filepath.Dir(dir)] += 2
		}
	}
	return stay
}
