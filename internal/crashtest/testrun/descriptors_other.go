//go:build !linux

package testrun

// openDescriptors returns nil: descriptors are checked only on Linux.
func openDescriptors() map[string]string { return nil }

func descriptorsSince(before, after map[string]string) []string { return nil }
