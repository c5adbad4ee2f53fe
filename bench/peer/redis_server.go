//go:build unix

package peer

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

const redisServer = "redis-server"

// A redisProcess is a server that the bench has started.
type redisProcess struct {
	cmd    *exec.Cmd
	logged chan struct{} // closed when the server's output ends
}

// startRedis starts a server in dir and returns it with its socket path. The
// process is nil if a server was already running.
func startRedis(ctx context.Context, dir string) (*redisProcess, string, error) {
	socket := filepath.Join(dir, "redis.sock")
	if conn, err := net.Dial("unix", socket); err == nil {
		return nil, socket, conn.Close()
	}
	// Avoid CommandContext so that stop can shut the server down cleanly.
	cmd := exec.Command(redisServer, "--port", "0", "--unixsocket", socket, "--dir", dir,
		"--appendonly", "yes", "--appendfsync", "always", "--save", "", "--daemonize", "no", "--logfile", "")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // shield the server from Ctrl-C
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, "", err
	}
	if err := cmd.Start(); err != nil {
		return nil, "", err
	}
	p := &redisProcess{cmd: cmd, logged: make(chan struct{})}
	ready := make(chan bool, 2) // neither send may block
	var log strings.Builder
	go func() {
		defer close(p.logged)
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			fmt.Fprintln(&log, lines.Text())
			// Redis logs this after loading its data.
			if strings.Contains(strings.ToLower(lines.Text()), "ready to accept connections") {
				ready <- true
				break
			}
		}
		ready <- false
		io.Copy(io.Discard, out) // keep the server from blocking on a full pipe
	}()
	select {
	case ok := <-ready:
		if ok {
			return p, socket, nil
		}
		<-p.logged
		return nil, "", fmt.Errorf("%s: %w\n%s", redisServer, p.stop(), log.String())
	case <-ctx.Done():
		return nil, "", fmt.Errorf("%w; stopped it: %v", context.Cause(ctx), p.stop())
	}
}

// stop shuts the server down and waits for it to exit.
func (p *redisProcess) stop() error {
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	<-p.logged // finish reading before Wait closes the pipe
	return p.cmd.Wait()
}
