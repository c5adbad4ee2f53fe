//go:build unix

// Package session holds the state of one invocation of the command. It parses
// the flag values that several commands share, opens the store, writes output,
// reports errors and tracks the exit code. Of the CLI packages it imports only
// clierr and display.
package session
