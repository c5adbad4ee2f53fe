//go:build unix

// Package session holds the state of one invocation of the command. It opens
// the store, writes output, reports errors and tracks the exit code. Of the CLI
// packages it imports only clierr and display.
package session
