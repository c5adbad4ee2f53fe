//go:build darwin || freebsd

package usersocket

import (
	"os"

	"golang.org/x/sys/unix"
)

const hasAbstractSockets = false

func peerUID(fd int) (uint32, error) {
	cred, err := unix.GetsockoptXucred(fd, unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return 0, os.NewSyscallError("getsockopt", err)
	}
	return cred.Uid, nil
}

func checkUnambiguous(uint32) error { return nil }
