//go:build unix

package supervise

import (
	"bytes"
	"os"
	"syscall"
	"time"
)

const (
	tailBytes    = 4 << 10
	atomicWrite  = 4 << 10 // PIPE_BUF on Linux
	maxPipeBytes = 1 << 20 // Linux's default pipe-max-size
)

// A relay copies one output stream of the tree. The tree always writes to a
// pipe, because `> /dev/stderr` would truncate a file and fail on a socket.
type relay struct {
	r, w *os.File
	dst  *os.File
	buf  []byte
	done chan struct{}

	failed chan struct{} // closed at the first write error

	tail []byte
	err  error // the last write error; the relay keeps reading after one
}

func startRelay(dst *os.File) (*relay, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	c := &relay{r: r, w: w, dst: dst, buf: make([]byte, maxPipeBytes), done: make(chan struct{}), failed: make(chan struct{})}
	go func() {
		defer close(c.done)
		for {
			n, err := r.Read(c.buf)
			if err != nil {
				return
			}
			c.write(c.buf[:n])
		}
	}()
	return c, nil
}

// finish copies what the ended tree left in the pipe. It does not wait for end
// of file: an outside process, such as an ssh master, may hold the write end.
func (c *relay) finish() {
	c.w.Close()
	c.r.SetReadDeadline(time.Now())
	<-c.done
	raw, err := c.r.SyscallConn()
	if err != nil {
		c.err = err
		return
	}
	raw.Control(func(fd uintptr) {
		syscall.SetNonblock(int(fd), true)
		if n, _ := syscall.Read(int(fd), c.buf); n > 0 { // an empty pipe returns EAGAIN
			c.write(c.buf[:n])
		}
	})
}

// write splits p at line ends into atomic writes, so that concurrent relays do
// not break each other's lines.
func (c *relay) write(p []byte) {
	c.tail = append(c.tail, p[max(0, len(p)-tailBytes):]...)
	c.tail = c.tail[max(0, len(c.tail)-tailBytes):]
	for len(p) > 0 {
		n := len(p)
		if i := bytes.LastIndexByte(p[:min(n, atomicWrite)], '\n'); i >= 0 && n > atomicWrite {
			n = i + 1
		}
		if _, err := c.dst.Write(p[:n]); err != nil {
			if c.err == nil {
				close(c.failed)
			}
			c.err = err
			return
		}
		p = p[n:]
	}
}
