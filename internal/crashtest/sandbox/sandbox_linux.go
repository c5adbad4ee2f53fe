package sandbox

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	seccomp "github.com/elastic/go-seccomp-bpf"
	"github.com/elastic/go-seccomp-bpf/arch"
	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/testrun"
)

// Links lists the calls that create links. The v2 store uses none of them.
var Links = []string{"link", "linkat", "symlink", "symlinkat"}

// Android are the calls that an Android app may not make, or not on every device
// (bionic's SYSCALLS.TXT and SECCOMP_BLOCKLIST_APP.TXT).
var Android = []string{
	"openat2", "faccessat2", "fchmodat2", "clone3",
	"io_uring_setup", "io_uring_enter", "io_uring_register",
	"pidfd_open", "pidfd_getfd", "pidfd_send_signal", "statx", "close_range",
}

// Confine filters this process and any program it executes.
func Confine(how Confinement) error {
	switch how {
	case AsApp, AsLaterApp, AsAppWithoutLinks:
		allowed := Allowed(runtime.GOARCH)
		switch how {
		case AsLaterApp:
			allowed = append(allowed, SinceAndroid9...)
		case AsAppWithoutLinks:
			allowed = slices.DeleteFunc(allowed, func(call string) bool { return slices.Contains(Links, call) })
		}
		if known := Known(allowed); len(known) == 0 || len(known) != len(allowed) {
			return fmt.Errorf("the Android filter allows %d calls on %s, but the seccomp package knows only %d", len(allowed), runtime.GOARCH, len(known))
		}
		return set(seccomp.ActionTrap, seccomp.SyscallGroup{Action: seccomp.ActionAllow, Names: names(allowed)})
	case WithoutLinks:
		return Kill(Known(Links))
	}
	return fmt.Errorf("no confinement %q", how)
}

// Kill makes the calls kill this process with SIGSYS, on any thread.
func Kill(calls []string) error { return load(calls, seccomp.ActionKillProcess) }

// Refuse makes the calls fail with errno.
func Refuse(calls []string, errno syscall.Errno) error {
	return load(calls, seccomp.ActionErrno|seccomp.Action(errno))
}

// RefuseRelative is like Refuse but allows calls whose first argument is
// AT_FDCWD.
func RefuseRelative(calls []string, errno syscall.Errno) error {
	cwd := unix.AT_FDCWD
	group := seccomp.SyscallGroup{Action: seccomp.ActionErrno | seccomp.Action(errno)}
	for _, call := range Known(calls) {
		group.NamesWithCondtions = append(group.NamesWithCondtions, seccomp.NameWithConditions{
			Name:       call,
			Conditions: []seccomp.Condition{{Argument: 0, Operation: seccomp.NotEqual, Value: uint64(cwd)}},
		})
	}
	return set(seccomp.ActionAllow, group)
}

// load applies action to calls, unless they are Excepted.
func load(calls []string, action seccomp.Action) error {
	var groups []seccomp.SyscallGroup
	for _, call := range calls {
		act := action
		if Excepted(call) {
			act = seccomp.ActionErrno | seccomp.Action(unix.ENOSYS)
		}
		groups = append(groups, seccomp.SyscallGroup{Names: []string{call}, Action: act})
	}
	return set(seccomp.ActionAllow, groups...)
}

// set installs a filter on all threads, with others as the default action.
func set(others seccomp.Action, groups ...seccomp.SyscallGroup) error {
	return seccomp.LoadFilter(seccomp.Filter{
		NoNewPrivs: true,
		Flag:       seccomp.FilterFlagTSync,
		Policy:     seccomp.Policy{DefaultAction: others, Syscalls: groups},
	})
}

// Excepted reports whether filters make call fail with ENOSYS instead of taking
// their usual action. With cgo, glibc starts threads by trying clone3 and falls
// back on ENOSYS. The Go runtime and bionic do not try it.
func Excepted(call string) bool { return call == "clone3" && threadsByGlibc() }

var threadsByGlibc = sync.OnceValue(func() bool {
	maps, err := os.ReadFile("/proc/self/maps")
	return err == nil && strings.Contains(string(maps), "/libc.so")
})

// Known keeps the calls that exist on this architecture.
func Known(calls []string) []string { return knownOn("", calls) }

// knownOn is like Known for the named seccomp architecture.
func knownOn(name string, calls []string) []string {
	info, err := arch.GetInfo(name)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(calls), func(call string) bool {
		_, found := info.SyscallNames[syscallName(info, call)]
		return !found
	})
}

// syscallName returns the seccomp package's name for call, which can differ on arm64.
func syscallName(info *arch.Info, call string) string {
	if _, found := info.SyscallNames[call]; !found && call == "newfstatat" {
		return "fstatat"
	}
	return call
}

// names applies syscallName to calls.
func names(calls []string) []string {
	info, err := arch.GetInfo("")
	if err != nil {
		return nil
	}
	var out []string
	for _, call := range calls {
		out = append(out, syscallName(info, call))
	}
	return out
}

// Need calls testrun.Skip if seccomp filters are unavailable.
func Need(t testing.TB) {
	t.Helper()
	if reason := missing(); reason != "" {
		testrun.Skip(t, reason)
	}
}

// missing returns the reason filters are unavailable, or "".
func missing() string {
	switch {
	case !seccomp.Supported():
		return "this kernel has no seccomp filters"
	case len(Known(Links)) == 0:
		return "the seccomp package knows no system calls of this architecture"
	}
	return ""
}

// Make makes the named call with zeros for arguments. It returns only if no filter
// kills.
func Make(call string) error {
	info, err := arch.GetInfo("")
	if err != nil {
		return err
	}
	_, _, errno := syscall.RawSyscall(uintptr(info.SyscallNames[call]), 0, 0, 0)
	return fmt.Errorf("%s returned %v", call, errno)
}
