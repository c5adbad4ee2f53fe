//go:build unix

package supervise

import (
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// A proc is an entry of the process table. An unknown parent is 0.
type proc struct{ pid, parent, group, session int }

// A tree is the processes below a supervisor: the members of its session, their
// descendants, and the members of the sessions that those created.
type tree struct {
	root int // the supervisor
	list func() []proc
}

// signal sends each of sigs to the tree and reports whether it has any process.
// It signals process groups, which also reaches a child that is being forked.
// A group never spans sessions, so no process outside the tree can be in one.
func (t tree) signal(sigs ...syscall.Signal) bool {
	var targets []int
	for _, p := range t.members() {
		target := -p.group
		if p.group == t.root {
			target = p.pid
		}
		if !slices.Contains(targets, target) {
			targets = append(targets, target)
		}
	}
	for _, sig := range sigs {
		for _, target := range targets {
			syscall.Kill(target, sig) // it may have exited
		}
	}
	return len(targets) > 0
}

func (t tree) members() []proc {
	all := t.list()
	var members []proc
	pids := map[int]bool{t.root: true}
	sessions := map[int]bool{t.root: true}
	for grew := true; grew; {
		grew = false
		for _, p := range all {
			// An exiting process may show group 0 or -1, and kill gives 0 and
			// -1 other meanings.
			if p.group > 1 && p.session > 1 && !pids[p.pid] && (pids[p.parent] || sessions[p.session]) {
				pids[p.pid] = true
				sessions[p.session] = true
				grew = true
				members = append(members, p)
			}
		}
	}
	return members
}

// probeProcs lists processes without /proc, by trying every process ID.
func probeProcs() []proc {
	var all []proc
	for pid := 2; pid <= maxPID; pid++ {
		session, err := unix.Getsid(pid)
		if err != nil {
			continue
		}
		p := proc{pid: pid, session: session}
		p.group, err = unix.Getpgid(pid)
		if err != nil {
			continue
		}
		if isChild(pid) {
			p.parent = os.Getpid()
		}
		all = append(all, p)
	}
	return all
}
