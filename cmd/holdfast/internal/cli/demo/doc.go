//go:build unix

// Package demo implements the demo command, which kills two workers and checks
// that no message was lost.
package demo
