//go:build unix

package faultfs

import (
	"errors"
	"os"
	"syscall"

	"example.com/holdfast/internal/fsguard"
)

// ErrStopped is returned by every operation after a Plan stops the process.
var ErrStopped = errors.New("the process has stopped")

// A Mode is a kind of fault.
type Mode int

const (
	Nothing        Mode = iota // every operation is performed
	FailingAt                  // operation N is not performed and returns Err
	FailingAfter               // operation N is performed and then returns Err
	FailingFrom                // operation N and all later ones are not performed and return Err
	FailingMatch               // the first Times operations that Match are not performed and return Err
	StoppingBefore             // the process dies before operation N
	StoppingAfter              // the process dies after operation N
)

// A Plan specifies the faults that a Wrapper injects. The zero value injects
// none.
//
// A failed Close still closes, as in the kernel. On a simulated disk, changes
// whose sync failed never become durable.
type Plan struct {
	Mode Mode
	N    int // the number of an operation, from 1
	Err  error

	// Match selects operations by kind and root-relative path. For a rename,
	// move or link, path is the destination.
	Match func(op fsguard.Op, path string) bool
	Times int // how many matching operations fail; 0 means all

	// Die, if nonzero, also stops the process before that operation.
	Die int

	// Reads makes the operations that change nothing count too: openroot, stat,
	// space, info, lstat, readdir, opendir, open, read, dup, watch
	// and close.
	Reads bool

	// SplitWrites replaces the inner WriteFile with separate create, write, sync and
	// rename operations, each of which can fail.
	SplitWrites bool

	// OnStop runs once when the process dies, before the operation returns.
	OnStop func()
}

// FailAt fails the n-th operation without performing it.
func FailAt(n int, err error) Plan { return Plan{Mode: FailingAt, N: n, Err: err} }

// FailAfter performs the nth operation and then returns err.
func FailAfter(n int, err error) Plan { return Plan{Mode: FailingAfter, N: n, Err: err} }

// FailAlwaysFrom fails the n-th operation and every one after it.
func FailAlwaysFrom(n int, err error) Plan { return Plan{Mode: FailingFrom, N: n, Err: err} }

// FailMatching fails the first times operations that match, all of them if times
// is 0. It sees operations that are not numbered too.
func FailMatching(match func(op fsguard.Op, path string) bool, err error, times int) Plan {
	return Plan{Mode: FailingMatch, Match: match, Err: err, Times: times}
}

// StopBefore lets the process die before the n-th operation, StopAfter after it.
func StopBefore(n int) Plan { return Plan{Mode: StoppingBefore, N: n} }
func StopAfter(n int) Plan  { return Plan{Mode: StoppingAfter, N: n} }

// KillSelf is an OnStop for a real process: SIGKILL.
func KillSelf() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // cannot fail for our own PID
	select {}                                      // wait for the signal
}

// An action is what a plan decides about one operation.
type action int

const (
	perform action = iota
	failBefore
	failAfter
	stopBefore
	stopAfter
)

// decide returns the action for operation n, which is 0 if unnumbered. matched
// counts the matches so far.
func (p Plan) decide(n int, op fsguard.Op, path string, matched *int) action {
	switch hit := n != 0 && n == p.N; {
	case n != 0 && n == p.Die:
		return stopBefore
	case p.Mode == FailingMatch:
		if p.Match(op, path) && (p.Times == 0 || *matched < p.Times) {
			*matched++
			return failBefore
		}
	case p.Mode == FailingFrom && n != 0 && n >= p.N:
		return failBefore
	case !hit:
	case p.Mode == FailingAt:
		return failBefore
	case p.Mode == FailingAfter:
		return failAfter
	case p.Mode == StoppingBefore:
		return stopBefore
	case p.Mode == StoppingAfter:
		return stopAfter
	}
	return perform
}

// Mutates reports whether op is numbered even without Plan.Reads: whether it
// changes the disk, what is durable, or a lock.
func Mutates(op fsguard.Op) bool {
	switch op {
	case fsguard.OpMkdir, fsguard.OpCreate, fsguard.OpWriteFile, fsguard.OpRename,
		fsguard.OpMove, fsguard.OpMoveNew, fsguard.OpLink,
		fsguard.OpRemove, fsguard.OpRemoveDir, fsguard.OpSyncDir, fsguard.OpWrite,
		fsguard.OpAllocate, fsguard.OpSync, fsguard.OpLock, fsguard.OpUnlock:
		return true
	}
	return false
}
