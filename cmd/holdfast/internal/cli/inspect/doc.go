//go:build unix

// Package inspect finds messages, and implements the commands that print them
// (ls, show, peek, groups, outcome and children) or change those named by ID
// (cancel, run-now and forget). Other commands use it to expand abbreviated
// IDs, and wait and enqueue share its [OutcomeQuery]. It imports no other
// command package.
package inspect
