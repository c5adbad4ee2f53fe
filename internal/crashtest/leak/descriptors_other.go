//go:build !linux

package leak

// open returns nil: descriptors are checked only on Linux.
func open() map[string]string { return nil }

func since(before, after map[string]string) []string { return nil }
