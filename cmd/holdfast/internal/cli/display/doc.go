//go:build unix

// Package display formats text, tables and JSON for output. It imports no other
// CLI package.
package display
