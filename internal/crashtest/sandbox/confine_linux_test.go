package sandbox

import (
	"errors"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// forbiddenCalls lists forbidden, newer and legacy x86-64 calls outside the
// allowlist.
var forbiddenCalls = slices.Concat(Android, []string{
	"renameat2", "memfd_create", "copy_file_range", "preadv2", "open", "readlink", "mount", "setuid", "chroot", "reboot", "mseal",
	"stat", "lstat", "access", "rename", "unlink", "mkdir", "link", "symlink", "pipe", "dup2", "fork", "epoll_wait",
})

// Filters survive exec, stop forbidden calls and allow the rest.
func TestConfine(t *testing.T) {
	l := NewLauncher(t)
	tryCall := func(t *testing.T, how Confinement, call string) (trapped, text string, err error) {
		t.Helper()
		out, err := l.Command(t, how, l.path, "make", call).CombinedOutput()
		return Trapped(string(out), err), string(out), err
	}
	for how, calls := range map[Confinement][]string{AsApp: forbiddenCalls, AsAppWithoutLinks: append(slices.Clone(forbiddenCalls), Links...)} {
		for _, call := range Known(calls) {
			if trapped, text, err := tryCall(t, how, call); trapped != call {
				t.Errorf("%s under %s: trapped %q, %v\n%s", call, how, trapped, err, text)
			}
		}
	}
	if got := len(Known(forbiddenCalls)); got < 20 {
		t.Errorf("%d calls were tried", got)
	}
	for _, call := range Known(Links) {
		_, text, err := tryCall(t, WithoutLinks, call)
		if exit := (&exec.ExitError{}); !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGSYS {
			t.Errorf("%s without links: %v, want SIGSYS\n%s", call, err, text)
		}
	}
	for how, call := range map[Confinement]string{AsApp: "linkat", AsLaterApp: "renameat2", AsAppWithoutLinks: "renameat", WithoutLinks: "statx"} {
		if trapped, text, _ := tryCall(t, how, call); trapped != "" || !strings.Contains(text, "confine: "+call+" returned ") {
			t.Errorf("%s under %s: trapped %q, %s", call, how, trapped, text)
		}
	}
	if _, text, err := tryCall(t, "loosely", "getpid"); err == nil || !strings.Contains(text, `no confinement "loosely"`) {
		t.Errorf("an unknown filter: %v %s", err, text)
	}
}
