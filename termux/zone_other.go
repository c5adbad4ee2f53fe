//go:build !android

package termux

// useZone does nothing, because package time honours TZ on this system.
func useZone() error { return nil }
