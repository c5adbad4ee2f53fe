//go:build unix

package serve

import (
	"cmp"
	"errors"
	"net"
	"syscall"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/server"
)

// listeners holds the server's port, its socket, or both.
type listeners struct {
	all    []net.Listener
	url    string // of the port, or empty
	socket string // its path, or empty
}

// socketPath returns the value of --unix, or its default.
func socketPath(unix, tokenFile string) string { return cmp.Or(unix, tokenFile+".sock") }

// openListeners opens the port and the socket. It does without the default
// socket if it must, because several servers may share a token file.
func openListeners(sess *session.Session, f serveFlags) (listeners, error) {
	var at listeners
	if f.listen != "" {
		l, err := server.ListenTCP(f.listen)
		if err != nil {
			return listeners{}, listenError(err)
		}
		at.all = append(at.all, l)
		at.url = "http://" + l.Addr().String() + "/"
	}
	path := socketPath(f.unix, f.tokenFile)
	l, err := server.ListenUnix(path)
	switch {
	case err == nil:
		at.all = append(at.all, l)
		at.socket = path
	case f.unix == "":
		sess.Note("socket", "there is no socket for workers and holdfast login (%v); to have one, give --unix and --listen", err)
	default:
		at.close()
		return listeners{}, listenError(err)
	}
	return at, nil
}

func (at listeners) close() {
	for _, l := range at.all {
		_ = l.Close() // the server may have closed it
	}
}

// listenError marks err as external to the store and adds advice.
func listenError(err error) error {
	f := clierr.Details{External: true}
	if errors.Is(err, syscall.EADDRINUSE) {
		f.Advice = "stop the other server, or choose another address with --listen or --unix"
	}
	return clierr.With(err, f)
}
