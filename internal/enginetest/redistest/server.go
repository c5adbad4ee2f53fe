// Package redistest runs real Valkey or Redis servers on loopback for tests and
// benchmarks. A server dies with the process that started it.
package redistest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/valkey-io/valkey-go"

	"example.com/holdfast/internal/crashtest/testrun"
)

// Env is the environment variable that names the server program.
const Env = "HOLDFAST_REDIS_SERVER"

// waitTimeout limits every wait. Only a failing test waits this long.
const waitTimeout = 90 * time.Second

// Binary returns the program named by [Env], or else valkey-server or
// redis-server on PATH.
func Binary() (string, error) {
	if name := os.Getenv(Env); name != "" {
		return exec.LookPath(name)
	}
	for _, name := range []string{"valkey-server", "redis-server"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("install valkey-server or redis-server, or set " + Env)
}

// Options configures a server. The zero value fsyncs every write.
type Options struct {
	Binary   string   // default: the result of Binary
	Config   []string // further lines of the configuration file
	TLS      bool     // accept only TLS, with a client certificate
	Password string   // of the default user
	Hosts    []*Host  // for a Sentinel group's nodes and then its Sentinels; default: loopback

	// DownAfter is how long a group's primary may be silent before it is
	// replaced. Default: about a second.
	DownAfter time.Duration

	sentinel, cluster bool
}

// A Server is one server process and its data directory.
type Server struct {
	Addr string
	Host *Host // nil on loopback

	options                Options
	dir, ip, port, busPort string
	tls                    *tls.Config
	cmd                    *exec.Cmd
	exited                 chan struct{}
	reservation            io.Closer // from reservePort
}

// Start starts a server that is killed when the test ends. It skips the test,
// as testrun.Skip does, if none is installed.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	testrun.StartsProcess(t)
	if _, err := Binary(); err != nil && o.Binary == "" && os.Getenv(Env) == "" {
		testrun.Skip(t, err.Error())
	}
	s, err := Launch(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		s.Kill()
		s.reservation.Close()
	})
	return s
}

// Launch starts a server in the existing directory dir. The caller must Kill it.
func Launch(dir string, o Options) (s *Server, err error) {
	if o.Binary == "" {
		o.Binary, err = Binary()
		if err != nil {
			return nil, err
		}
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	for range 5 { // the port may be taken
		// Below the ephemeral range, so that no client takes it during a restart.
		port := 10000 + 2*rand.IntN(11000)
		s = &Server{options: o, dir: dir, ip: "127.0.0.1", port: strconv.Itoa(port), busPort: strconv.Itoa(port + 1)}
		s.reservation, err = reservePort(s.port)
		if err != nil {
			continue
		}
		if len(o.Hosts) > 0 {
			s.Host = o.Hosts[0]
			s.ip = s.Host.IP
		}
		s.Addr = s.ip + ":" + s.port
		if err = s.configure(); err != nil {
			s.reservation.Close()
			return nil, err
		}
		if err = s.Restart(); err == nil {
			return s, nil
		}
		s.reservation.Close()
	}
	return nil, err
}

// reservePort keeps the tests of every process from starting another server on
// a TCP port, by binding the UDP port with the same number. Without it, the
// clients of a killed server could reach the server of another test.
func reservePort(port string) (io.Closer, error) {
	return net.ListenPacket("udp", "127.0.0.1:"+port)
}

func (s *Server) path(name string) string { return filepath.Join(s.dir, name) }

func (s *Server) configure() (err error) {
	o := s.options
	lines := []string{"bind " + s.ip, "port " + s.port}
	if s.Host != nil {
		lines = append(lines, "protected-mode no")
	}
	if !o.sentinel {
		lines = append(lines, `save ""`, "appendonly yes", "appendfsync always", "repl-diskless-sync-delay 0", fmt.Sprintf("masterauth %q", o.Password))
	}
	if o.cluster {
		lines = append(lines, "cluster-enabled yes", "cluster-port "+s.busPort)
	}
	if o.Password != "" {
		lines = append(lines, fmt.Sprintf("requirepass %q", o.Password))
	}
	if o.TLS {
		s.tls, err = writeCertificate(s.path("tls.pem"))
		if err != nil {
			return err
		}
		lines = append(lines, "port 0", "tls-port "+s.port, "tls-replication yes", "tls-cluster yes",
			"tls-cert-file tls.pem", "tls-key-file tls.pem", "tls-ca-cert-file tls.pem")
	}
	return os.WriteFile(s.path("server.conf"), []byte(strings.Join(append(lines, o.Config...), "\n")+"\n"), 0o600)
}

// Restart kills the server if it is running, starts it with the same port and
// data, and waits until it has loaded them.
func (s *Server) Restart() error {
	s.Kill()
	// The subshell kills the server when this process closes the pipe or dies.
	const watchdog = `exec 3<&0 >>server.log 2>&1; (read line <&3 || kill -9 $$) & exec "$@"`
	cmd := exec.Command("sh", "-c", watchdog, "sh", s.options.Binary, s.path("server.conf"))
	if s.options.sentinel {
		cmd.Args = append(cmd.Args, "--sentinel")
	}
	s.Host.Enter(cmd)
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	cmd.Dir = s.dir
	cmd.Stdin = r
	if err := cmd.Start(); err != nil {
		w.Close()
		return err
	}
	exited := make(chan struct{})
	s.cmd = cmd
	s.exited = exited
	go func() {
		_ = cmd.Wait()                 // tests kill servers, so the exit status means nothing
		_, _ = io.WriteString(w, "\n") // stop the watchdog
		w.Close()
		close(exited)
	}()
	defer time.AfterFunc(waitTimeout, func() { _ = cmd.Process.Kill() }).Stop()
	for s.Info("process_id") != strconv.Itoa(s.PID()) || s.Info("loading") == "1" {
		select {
		case <-exited:
			log, _ := os.ReadFile(s.path("server.log"))
			return fmt.Errorf("%s did not start:\n%s", s.options.Binary, log)
		case <-time.After(5 * time.Millisecond):
		}
	}
	return nil
}

// Kill sends SIGKILL and waits for the server to exit.
func (s *Server) Kill() {
	if s.cmd != nil {
		_ = s.cmd.Process.Kill() // it may have exited
		<-s.exited
	}
}

// Shutdown stops the server as a service manager does, and waits for it to exit.
func (s *Server) Shutdown(t testing.TB) {
	t.Helper()
	for start := time.Now(); time.Since(start) < waitTimeout; {
		// A server ignores the signal while it writes its first append-only file.
		_ = s.cmd.Process.Signal(syscall.SIGTERM) // it may have exited
		select {
		case <-s.exited:
			return
		case <-time.After(time.Second):
		}
	}
	t.Fatalf("%s did not shut down", s.Addr)
}

// PID returns the server's process ID.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// URL returns the URL of a store. It always has a query.
func (s *Server) URL(store string) string { return s.url("", s.Addr, store) }

func (s *Server) url(topology, hosts, store string) string {
	u := url.URL{Scheme: "redis" + topology, Host: hosts}
	q := url.Values{"store": {store}}
	if s.options.TLS {
		u.Scheme = "rediss" + topology
		for _, name := range []string{"tls_ca", "tls_cert", "tls_key"} {
			q.Set(name, s.path("tls.pem"))
		}
	}
	if s.options.Password != "" {
		u.User = url.UserPassword("", s.options.Password)
	}
	u.RawQuery = q.Encode()
	return u.String()
}

// Do runs a command on a new connection. The reply is nil, a string, an int64,
// a []any or a map[string]any.
func (s *Server) Do(command ...string) (any, error) {
	client, err := valkey.NewClient(valkey.ClientOption{
		InitAddress: []string{s.Addr}, Password: s.options.Password, TLSConfig: s.tls,
		ForceSingleClient: true, DisableCache: true, DisableRetry: true, PipelineMultiplex: -1,
		Dialer: net.Dialer{KeepAlive: -1}, ConnWriteTimeout: waitTimeout,
		RingScaleEachConn: 1, ReadBufferEachConn: 4096, WriteBufferEachConn: 4096,
	})
	if client != nil {
		defer client.Close()
	}
	if err != nil {
		return nil, err
	}
	reply, err := client.Do(context.Background(), client.B().Arbitrary(command...).Build()).ToAny()
	if valkey.IsValkeyNil(err) {
		return nil, nil
	}
	return reply, err
}

// Must is like Do but fails the test on error.
func (s *Server) Must(t testing.TB, command ...string) any {
	t.Helper()
	reply, err := s.Do(command...)
	if err != nil {
		t.Fatalf("%q: %v", command, err)
	}
	return reply
}

// Info returns a field of INFO, or "" if it is missing or the server is down.
func (s *Server) Info(field string) string {
	reply, _ := s.Do("INFO", "ALL")
	_, rest, _ := strings.Cut(fmt.Sprint(reply), "\n"+field+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

// Await polls until done returns true. It fails the test after 90 seconds.
func Await(t testing.TB, what string, done func() bool) {
	t.Helper()
	for start := time.Now(); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Since(start) > waitTimeout {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}
