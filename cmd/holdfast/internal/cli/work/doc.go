//go:build unix

// Package work implements the work command, which runs a program for each
// message, on top of packages worker and supervise. It imports no other command
// package.
package work
