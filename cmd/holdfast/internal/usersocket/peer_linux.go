package usersocket

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const hasAbstractSockets = true

func peerUID(fd int) (uint32, error) {
	cred, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, os.NewSyscallError("getsockopt", err)
	}
	return cred.Uid, nil
}

// checkUnambiguous returns an error if uid may stand for several users. In a user
// namespace, the kernel reports all unmapped users as the overflow ID. See
// user_namespaces(7).
func checkUnambiguous(uid uint32) error {
	if uid != overflowUID() || mapsAllUsers() {
		return nil
	}
	return fmt.Errorf("cannot identify the user at the other end of the socket: uid %d also stands for every user outside this user namespace; run as another user", uid)
}

func overflowUID() uint32 {
	text, _ := os.ReadFile("/proc/sys/kernel/overflowuid") // on error, parsing fails
	uid, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 32)
	if err != nil {
		return 65534 // the kernel's default
	}
	return uint32(uid)
}

// mapsAllUsers reports whether every user is known to have an ID of its own in
// this process's user namespace.
func mapsAllUsers() bool {
	text, err := os.ReadFile("/proc/self/uid_map")
	if errors.Is(err, fs.ErrNotExist) {
		// If /proc is mounted, the kernel has no user namespaces.
		_, err := os.Stat("/proc/self/status")
		return err == nil
	}
	if err != nil {
		return false
	}
	var mapped uint64
	for line := range strings.Lines(string(text)) {
		var inside, outside, count uint64
		if _, err := fmt.Sscan(line, &inside, &outside, &count); err != nil {
			return false
		}
		mapped += count
	}
	return mapped == math.MaxUint32
}
