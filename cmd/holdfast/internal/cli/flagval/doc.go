//go:build unix

// Package flagval parses the duration flags that several commands share. Of the
// CLI packages it imports only clierr.
package flagval
