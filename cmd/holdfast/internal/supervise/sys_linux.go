package supervise

import (
	"bytes"
	"errors"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const maxPID = 1 << 22 // PID_MAX_LIMIT

func becomeSubreaper() bool { return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == nil }

func isChild(pid int) bool {
	return unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) == nil
}

func growPipe(fd, size int) { unix.FcntlInt(uintptr(fd), unix.F_SETPIPE_SZ, size) }

func memoryFile() (*os.File, error) {
	// Older Android kills a caller of memfd_create, whatever its GOOS.
	if _, err := os.Stat("/system/bin/sh"); err == nil {
		return nil, errors.ErrUnsupported
	}
	fd, err := unix.MemfdCreate("stdin", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	return os.NewFile(uintptr(fd), "stdin"), nil
}

func listProcs() []proc {
	// A /proc of another PID namespace would name the wrong processes.
	self, _ := os.Readlink("/proc/self") // on error, the comparison fails
	entries, err := os.ReadDir("/proc")
	if err != nil || self != strconv.Itoa(os.Getpid()) {
		return probeProcs()
	}
	var all []proc
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		// Fields after the name, which may contain anything: proc_pid_stat(5).
		const state, parent, group, session, threads = 0, 1, 2, 3, 17
		stat, _ := os.ReadFile("/proc/" + e.Name() + "/stat") // the process may have exited
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		number := func(i int) int { n, _ := strconv.Atoi(fields[i]); return n } // formatted by the kernel
		if len(fields) > threads && (fields[state] != "Z" || number(threads) > 1) {
			all = append(all, proc{pid, number(parent), number(group), number(session)})
		}
	}
	return all
}
