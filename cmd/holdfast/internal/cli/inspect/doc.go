//go:build unix

// Package inspect finds and prints messages. It implements ls, show and peek,
// and expands abbreviated IDs for other commands. It imports no other command
// package.
package inspect
