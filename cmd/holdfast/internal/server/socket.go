//go:build unix

package server

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"

	"example.com/holdfast/cmd/holdfast/internal/usersocket"
)

// maxSocketPath is the kernel's limit on a socket path.
const maxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// ListenUnix listens on a Unix socket with mode 0600. It holds a lock on
// PATH.lock so that only one server can start; others get EADDRINUSE. It
// replaces a dead server's socket but no other file. Closing the listener
// removes its socket and lock file.
func ListenUnix(path string) (net.Listener, error) {
	switch {
	case strings.HasPrefix(path, "@"):
		return nil, fmt.Errorf("%q: an abstract socket is open to all users; for a file, write ./%s: %w", path, path, ErrAddress)
	case len(path) > maxSocketPath:
		return nil, fmt.Errorf("%s: a Unix socket path is limited to %d bytes: %w", path, maxSocketPath, ErrAddress)
	}
	lock, err := lockSocket(path + ".lock")
	if err != nil {
		return nil, err
	}
	l, err := listenLocked(path)
	if err != nil {
		return nil, errors.Join(err, unlockSocket(lock))
	}
	l.lock = lock
	return l, nil
}

// listenLocked removes a stale socket and listens. It sets the mode between
// bind and listen, when no client can connect yet, so the umask need not
// change.
func listenLocked(path string) (*unixListener, error) {
	if err := clearSocket(path); err != nil {
		return nil, err
	}
	syscall.ForkLock.RLock()
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	socket := os.NewFile(uintptr(fd), path)
	defer socket.Close() // the listener has a descriptor of its own
	if err := syscall.Bind(fd, &syscall.SockaddrUnix{Name: path}); err != nil {
		return nil, &fs.PathError{Op: "bind", Path: path, Err: err}
	}
	l, err := listenBound(socket, path)
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	return l, nil
}

func listenBound(socket *os.File, path string) (*unixListener, error) {
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, err
	}
	own, err := os.Lstat(path)
	if err != nil {
		return nil, err
	}
	if err := syscall.Listen(int(socket.Fd()), syscall.SOMAXCONN); err != nil {
		return nil, os.NewSyscallError("listen", err)
	}
	inner, err := net.FileListener(socket)
	if err != nil {
		return nil, err
	}
	l := &unixListener{Listener: inner, path: path, own: own}
	l.close = sync.OnceValue(l.remove)
	return l, nil
}

// A unixListener removes its socket when it is closed.
type unixListener struct {
	net.Listener
	path  string
	own   fs.FileInfo // of the socket
	lock  *os.File
	close func() error
}

func (l *unixListener) Close() error { return l.close() }

// remove deletes the socket file if it is still ours, and then closes the
// listener. Closing first would allow the inode to be reused.
func (l *unixListener) remove() error {
	now, err := os.Lstat(l.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	case err == nil && os.SameFile(now, l.own):
		err = os.Remove(l.path)
	}
	return errors.Join(err, l.Listener.Close(), unlockSocket(l.lock))
}

// clearSocket removes a socket that has no listener.
func clearSocket(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return fmt.Errorf("%s exists and is not a socket: %w", path, ErrAddress)
	}
	c, err := net.Dial("unix", path)
	switch {
	case err == nil:
		c.Close()
		return fmt.Errorf("%s: another server is listening: %w", path, syscall.EADDRINUSE)
	case !errors.Is(err, syscall.ECONNREFUSED):
		return err
	}
	return os.Remove(path)
}

// DialUnix connects to a socket that belongs to the current user. In a shared
// directory, another user could otherwise listen there to collect a token.
func DialUnix(path string) (net.Conn, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return nil, err
	}
	if !ownedBy(info, os.Geteuid()) {
		return nil, fmt.Errorf("%s belongs to another user", path)
	}
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
	if err != nil {
		return nil, err
	}
	// The file may have been replaced since it was examined.
	if err := usersocket.CheckPeer(conn); err != nil {
		conn.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return conn, nil
}

// ownedBy reports whether a file belongs to the user with the given ID.
func ownedBy(info fs.FileInfo, uid int) bool {
	return info.Sys().(*syscall.Stat_t).Uid == uint32(uid)
}
