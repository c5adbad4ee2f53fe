//go:build unix

package usersocket

import (
	"errors"
	"fmt"
	"net"
	"os"
)

// ErrOtherUser is returned when a socket or its peer belongs to another user.
var ErrOtherUser = errors.New("belongs to another user")

// CheckPeer returns nil if the process at the other end of conn had this
// process's effective user ID when it called listen or connect.
func CheckPeer(conn *net.UnixConn) error {
	uid, err := peerOf(conn)
	if err != nil {
		return fmt.Errorf("cannot identify the user at the other end of the socket: %w", err)
	}
	if uid != uint32(os.Geteuid()) {
		return fmt.Errorf("the other end of the socket %w (uid %d)", ErrOtherUser, uid)
	}
	return checkUnambiguous(uid)
}

func peerOf(conn *net.UnixConn) (uint32, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var uid uint32
	var peerErr error
	if err := raw.Control(func(fd uintptr) { uid, peerErr = peerUID(int(fd)) }); err != nil {
		return 0, err
	}
	return uid, peerErr
}
