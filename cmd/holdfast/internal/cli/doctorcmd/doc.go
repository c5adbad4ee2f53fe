//go:build unix

// Package doctorcmd implements the doctor command. It prints the checks of
// package doctor and runs the kill test and the power test. It imports no other
// command package.
package doctorcmd
