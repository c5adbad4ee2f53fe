//go:build unix

// Package clitest runs the command in tests and provides shared fixtures. It
// must not import a command package, because their tests import it.
package clitest
