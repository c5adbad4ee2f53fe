//go:build unix

// Package sandbox uses seccomp filters to prove that code avoids certain system
// calls. Only tests import it.
//
// [Kill] and [Refuse] filter the current process. [Suite] starts a test binary
// through the confine command, which also covers the Go runtime's startup.
package sandbox
