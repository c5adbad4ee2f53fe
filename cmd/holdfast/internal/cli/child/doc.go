//go:build unix

// Package child starts, suspends and kills the worker processes of demo and
// doctor. It imports no other CLI package.
package child
