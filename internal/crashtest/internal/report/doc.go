//go:build unix

// Package report captures and formats failed checks for explore and interleave.
package report
