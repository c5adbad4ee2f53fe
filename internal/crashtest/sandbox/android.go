//go:build unix

package sandbox

import (
	_ "embed"
	"strings"
)

// The system calls that Android allows apps to make, sorted, one kernel name
// per line. Bionic builds its filter from SYSCALLS.TXT, minus the blocklists,
// plus the allowlists. These lists are the intersection of three versions of
// platform/bionic/libc:
//   - Android 8.0, the first with a filter: seccomp/arm64_policy.cpp at
//     06a32206c543, seccomp/x86_64_policy.cpp at 1f90e4357362
//   - Android 9: seccomp/arm64_app_policy.cpp at 2a26ed41863f,
//     seccomp/x86_64_app_policy.cpp at 6df2dc1675b5
//   - 2025: SYSCALLS.TXT (blob 31651cd88), SECCOMP_ALLOWLIST_COMMON.TXT at
//     34e3b48f68c1 and SECCOMP_ALLOWLIST_APP.TXT at d07808750c27, minus
//     SECCOMP_BLOCKLIST_APP.TXT at 6a2be427543f
//
// Later additions such as statx and pidfd_open are therefore absent. The
// Android versions are inferred from the history; the sources do not state
// them.
var (
	//go:embed android_amd64.txt
	androidAMD64 string
	//go:embed android_arm64.txt
	androidARM64 string
)

// Allowed returns the calls that Android allows on goarch, or none if unknown.
func Allowed(goarch string) []string {
	return strings.Fields(map[string]string{"amd64": androidAMD64, "arm64": androidARM64}[goarch])
}

// SinceAndroid9 lists calls allowed on Android 9 but not 8.0.
var SinceAndroid9 = []string{"renameat2"}
