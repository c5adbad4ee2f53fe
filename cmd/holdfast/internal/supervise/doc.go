// Package supervise runs a command and everything it starts as one unit.
//
//	caller ── supervisor ── command ── its descendants
//
// [Start] re-executes the current program as a supervisor, which this package's
// init function takes over. There is one supervisor per command. It leads a new
// session and, on Linux, is a child subreaper: orphans become its children, so
// the tree has ended exactly when it has no children left. It relays the tree's
// output and enforces the time limits, also after the caller has died.
//
// The caller sends a spec and then stop requests on one pipe. The supervisor
// sends reports on another. Each side sees the other's death as end of file.
//
// The package knows nothing about queues. It avoids os/exec, which makes system
// calls that Android forbids. docs/reference/shell-jobs.md lists the limits of each platform.
//
// [StartChild] runs the current program without a supervisor, for demo and
// doctor, which suspend and kill their own workers.
package supervise
