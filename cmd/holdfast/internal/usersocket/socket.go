//go:build unix

package usersocket

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// backlogPause is the time between tries to connect to a full backlog.
const backlogPause = time.Millisecond

// A Listener accepts connections from processes of the current user.
type Listener struct {
	// Address is the argument for [Dial].
	Address string

	inner *net.UnixListener
	dir   *directory // nil for an abstract socket
}

// Listen creates a socket in a new directory with mode 0700, under the first of
// parents that can hold one.
//
// If none can, as on a full or read-only disk, Linux gets an abstract socket,
// which needs no file. Other users can connect to that, but Accept closes each of
// their connections before it takes the next.
func Listen(parents []string) (*Listener, error) {
	errs := []error{errors.New("no temporary directory can hold a socket; set TMPDIR")}
	for _, parent := range parents {
		l, err := listenUnder(parent)
		if err == nil {
			return l, nil
		}
		errs = append(errs, err)
	}
	if !hasAbstractSockets {
		return nil, errors.Join(errs...)
	}
	address := "@" + namePrefix + rand.Text()
	inner, err := net.ListenUnix("unix", &net.UnixAddr{Name: address})
	if err != nil {
		return nil, err
	}
	return &Listener{Address: address, inner: inner}, nil
}

func listenUnder(parent string) (*Listener, error) {
	dir, err := createDirectory(parent)
	if err != nil {
		return nil, err
	}
	inner, err := net.ListenUnix("unix", &net.UnixAddr{Name: dir.shortPath(socketName)})
	if err != nil {
		dir.remove()
		return nil, err
	}
	inner.SetUnlinkOnClose(false) // dir.remove does it
	l := &Listener{Address: filepath.Join(dir.Name(), socketName), inner: inner, dir: dir}
	if err := overrideUmask(l.Address); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// Accept returns the next connection that passes [CheckPeer], and closes the
// others unread. After Close it returns [net.ErrClosed].
func (l *Listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.inner.AcceptUnix()
		if err != nil {
			return nil, err
		}
		if CheckPeer(conn) == nil {
			return conn, nil
		}
		conn.Close()
	}
}

// Close stops listening and removes the socket and its directory. It must be
// called once.
func (l *Listener) Close() {
	l.inner.Close()
	if l.dir != nil {
		l.dir.remove()
	}
}

// Dial connects to the address of a [Listener] of the current user, and otherwise
// fails without sending anything. Anyone can take an address once its listener
// has gone. While the backlog is full, Dial waits until ctx ends.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	if !strings.HasPrefix(address, "@") {
		dir, err := openDirectory(filepath.Dir(address))
		if err != nil {
			return nil, err
		}
		defer dir.Close()
		address = dir.shortPath(filepath.Base(address))
	}
	conn, err := connect(ctx, address)
	if err != nil {
		return nil, err
	}
	if err := CheckPeer(conn); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func connect(ctx context.Context, address string) (*net.UnixConn, error) {
	for {
		conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: address})
		if !errors.Is(err, syscall.EAGAIN) {
			return conn, err
		}
		select {
		case <-time.After(backlogPause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
