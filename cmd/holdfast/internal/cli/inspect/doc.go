//go:build unix

// Package inspect finds and prints messages. It implements ls, show, peek and
// groups, and expands abbreviated IDs for other commands. It imports no other
// command package.
package inspect
