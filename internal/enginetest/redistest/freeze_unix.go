//go:build unix

package redistest

import (
	"syscall"
	"testing"
)

// Freeze stops the server with SIGSTOP, and returns a function that continues it.
// The kernel still accepts connections and requests for it.
func (s *Server) Freeze(t testing.TB) (thaw func()) {
	signal := func(sig syscall.Signal) {
		if err := syscall.Kill(s.PID(), sig); err != nil {
			t.Fatal(err)
		}
	}
	signal(syscall.SIGSTOP)
	return func() { signal(syscall.SIGCONT) }
}
