//go:build unix

package server

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
)

// ErrAddress is returned when the server must not listen on an address.
var ErrAddress = errors.New("invalid listen address")

// ListenTCP listens on a loopback address such as 127.0.0.1:7340. Port 0
// selects a free port. Host names are rejected, because DNS could resolve them
// to anything.
func ListenTCP(address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%q: want an address and port such as 127.0.0.1:7340: %w", address, ErrAddress)
	case !at.Addr().IsLoopback():
		return nil, fmt.Errorf("%s: traffic is not encrypted, so use 127.0.0.1, [::1] or a Unix socket, and ssh -L for remote access: %w", address, ErrAddress)
	}
	return net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
}
