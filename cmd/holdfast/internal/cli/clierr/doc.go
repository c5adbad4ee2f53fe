//go:build unix

// Package clierr maps errors to stable codes, exit codes and suggested
// commands. It prints nothing and imports no other CLI package.
package clierr
