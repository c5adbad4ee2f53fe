//go:build unix

// Package cli assembles the holdfast command from its subpackages, and handles
// signals, usage errors and shell completion.
//
// A command package exports constructors that take a [session.Session] and
// return a cobra command. Any of them may import the shared packages session,
// clierr and display. Only their tests import this package.
package cli
