package sandbox

import (
	"slices"
	"testing"
)

// The allowlists are sorted and contain only known calls that no device traps.
func TestAllowedCalls(t *testing.T) {
	for _, arch := range []struct{ goarch, name string }{{"amd64", "x86_64"}, {"arm64", "aarch64"}} {
		t.Run(arch.goarch, func(t *testing.T) {
			calls := Allowed(arch.goarch)
			if !slices.IsSorted(calls) || len(slices.Compact(slices.Clone(calls))) != len(calls) {
				t.Error("the list is unsorted or has duplicates")
			}
			if known := knownOn(arch.name, calls); !slices.Equal(known, calls) {
				unknown := slices.DeleteFunc(calls, func(call string) bool { return slices.Contains(known, call) })
				t.Errorf("no such calls: %q", unknown)
			}
			for _, call := range []string{
				"openat", "newfstatat", "fstat", "mkdirat", "unlinkat", "renameat", "linkat", "fsync", "fdatasync", "flock", "fcntl",
				"ftruncate", "fallocate", "getdents64", "pread64", "pwrite64", "syncfs", "inotify_init1", "inotify_add_watch",
				"epoll_create1", "epoll_ctl", "epoll_pwait", "eventfd2", "getrandom", "nanosleep", "clock_gettime", "clone", "execve", "waitid",
			} {
				if !slices.Contains(calls, call) {
					t.Errorf("%s is missing", call)
				}
			}
			for _, call := range append(Android, "renameat2", "memfd_create", "copy_file_range", "userfaultfd", "mount", "setuid", "chroot", "reboot") {
				if slices.Contains(calls, call) {
					t.Errorf("%s is allowed, but some devices forbid it", call)
				}
			}
		})
	}
	var legacy []string // legacy calls that arm64 lacks
	for _, call := range Allowed("amd64") {
		if !slices.Contains(Allowed("arm64"), call) {
			legacy = append(legacy, call)
		}
	}
	if want := []string{"arch_prctl", "vfork"}; !slices.Equal(legacy, want) {
		t.Errorf("amd64 alone has %q, want %q", legacy, want)
	}
	if got := len(Allowed("amd64")) - len(legacy); got != len(Allowed("arm64")) {
		t.Errorf("of arm64's %d calls amd64 has %d", len(Allowed("arm64")), got)
	}
	if got := Allowed("riscv64"); len(got) != 0 {
		t.Errorf("got calls for the unknown riscv64: %q", got)
	}
}
