//go:build linux && (amd64 || arm64) && !holdfast_lite

package work

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/testrun"
)

// changingCalls are the system calls that change a file, send a request or end
// the process.
var changingCalls = []uint64{
	unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_PWRITE64, unix.SYS_FTRUNCATE, unix.SYS_FALLOCATE, unix.SYS_FSYNC,
	unix.SYS_FDATASYNC, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2, unix.SYS_MKDIRAT, unix.SYS_UNLINKAT, unix.SYS_EXIT_GROUP,
}

// killBeforeCall runs cmd under ptrace, and sends it SIGKILL as it enters the nth
// of its changingCalls. It returns false if the command succeeded before that.
func killBeforeCall(t *testing.T, cmd *exec.Cmd, n int) (killed bool) {
	t.Helper()
	runtime.LockOSThread() // only the thread that started the child may trace it
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Ptrace: true, Setpgid: true}
	err := cmd.Start()
	if errors.Is(err, syscall.EPERM) {
		testrun.Skip(t, "ptrace is not permitted")
	}
	check(t, err)
	defer cmd.Process.Release()
	pid := cmd.Process.Pid

	for first := true; ; first = false {
		var status unix.WaitStatus
		thread, err := unix.Wait4(-pid, &status, unix.WALL, nil)
		check(t, err)
		if first {
			check(t, unix.PtraceSetOptions(pid, unix.PTRACE_O_TRACESYSGOOD|unix.PTRACE_O_TRACECLONE|unix.PTRACE_O_EXITKILL))
		}
		if !status.Stopped() {
			if thread != pid {
				continue
			}
			killed = status.Signal() == unix.SIGKILL
			if !killed && status.ExitStatus() != 0 {
				t.Fatalf("%q ended with wait status %#x", cmd.Args[1:], status)
			}
			return killed
		}

		deliver := 0
		switch signal := status.StopSignal(); signal {
		case unix.SIGTRAP | 0x80: // it enters or leaves a system call
			if entersChangingCall(thread) {
				n--
			}
			if n == 0 {
				check(t, unix.Kill(pid, unix.SIGKILL))
				continue
			}
		case unix.SIGTRAP, unix.SIGSTOP: // the program or a thread has started
		default:
			deliver = int(signal)
		}
		if err := unix.PtraceSyscall(thread, deliver); !errors.Is(err, unix.ESRCH) { // the process may be exiting
			check(t, err)
		}
	}
}

func entersChangingCall(thread int) bool {
	var info struct { // the start of struct ptrace_syscall_info
		op     uint8
		_      [23]byte
		number uint64
		first  uint64 // argument
	}
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(thread), unsafe.Sizeof(info), uintptr(unsafe.Pointer(&info)), 0, 0)
	if errno != 0 || info.op != unix.PTRACE_SYSCALL_INFO_ENTRY {
		return false
	}
	if info.number == unix.SYS_WRITE { // the Go runtime writes to an eventfd at random times
		target, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", thread, info.first))
		return target != "anon_inode:[eventfd]"
	}
	return slices.Contains(changingCalls, info.number)
}
