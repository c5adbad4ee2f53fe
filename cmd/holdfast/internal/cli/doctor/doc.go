//go:build unix

// Package doctor implements the doctor command. It checks whether a directory
// supports the filesystem operations that a store needs, and runs the kill test
// and the power test. It imports no other command package.
//
// The checks make the same fsguard calls as the store, in a scratch directory
// that is removed afterwards. They never touch a store's files.
// A failed check is a result, not an error.
//
// A seccomp filter may kill the process during two checks, so machine.Skip can
// omit them. Android before version 9 forbids the no-replace rename. Some other
// sandboxes forbid hard links; Android only returns an error for those.
//
// No check can show that synced data survives a power cut. Package steps
// provides the workload for that test.
package doctor
