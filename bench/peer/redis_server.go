//go:build unix

package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"example.com/holdfast/internal/enginetest/redistest"
)

// redisSettings are passed to the server and read back by every peer. An AOF
// rewrite would charge one peer for the writes of another.
var redisSettings = map[string]string{
	"appendonly": "yes", "appendfsync": "always", "save": "", "auto-aof-rewrite-percentage": "0",
}

// poolSize allows a connection for every goroutine.
const poolSize = 256

var redisBinary, errNoRedis = redistest.Binary()

func redisMissing() string {
	if errNoRedis != nil {
		return errNoRedis.Error()
	}
	return ""
}

// RedisVersion returns the server's name and version.
func RedisVersion() string {
	out, err := exec.Command(redisBinary, "--version").Output()
	if err != nil {
		return "not installed"
	}
	name, _, _ := strings.Cut(string(out), " sha=")
	return strings.Replace(name, "server v=", "", 1)
}

// A redisServer is a connection to the server of one workload. It implements
// [Parent] and [Remote].
type redisServer struct {
	c    *redis.Client
	pid  int
	port string
	cmd  *exec.Cmd // nil if the server was already running

	replicas []*redisServer
}

// connectRedis connects to the server in dir's parent, starting it if needed.
func connectRedis(ctx context.Context, dir string) (*redisServer, error) {
	return dialRedis(ctx, filepath.Dir(dir), nil, nil)
}

// StartRedis starts the server for the peers whose directories are in parent.
// wrapper is a command that runs it, and settings are further arguments.
func StartRedis(ctx context.Context, parent string, wrapper, settings []string) (c *redis.Client, stop func() error, err error) {
	if errNoRedis != nil {
		return nil, nil, errNoRedis
	}
	s, err := dialRedis(ctx, parent, wrapper, settings)
	if err != nil {
		return nil, nil, err
	}
	return s.c, s.Close, nil
}

func dialRedis(ctx context.Context, parent string, wrapper, settings []string) (*redisServer, error) {
	socket := filepath.Join(parent, "redis.sock")
	// Disable retries, which could duplicate a message.
	s := &redisServer{c: redis.NewClient(&redis.Options{
		Network: "unix", Addr: socket, PoolSize: poolSize, MaxRetries: -1, ReadTimeout: time.Minute,
	})}
	var err error
	if !listening(socket) {
		err = s.start(ctx, socket, wrapper, settings)
	}
	if err == nil {
		err = s.readSettings(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func listening(socket string) bool {
	conn, err := net.Dial("unix", socket)
	return err == nil && conn.Close() == nil
}

// start starts a server and waits until it has loaded its data.
func (s *redisServer) start(ctx context.Context, socket string, wrapper, settings []string) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	l.Close() // only the free port is needed
	log := socket + ".log"
	args := []string{
		"--bind", "127.0.0.1", "--port", strconv.Itoa(l.Addr().(*net.TCPAddr).Port),
		"--unixsocket", socket, "--dir", filepath.Dir(socket), "--logfile", log,
	}
	for name, value := range redisSettings {
		args = append(args, "--"+name, value)
	}
	args = slices.Concat(wrapper, []string{redisBinary}, args, settings)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // shield the server from Ctrl-C
	if err := cmd.Start(); err != nil {
		return err
	}
	s.cmd = cmd
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for !listening(socket) || s.c.DBSize(ctx).Err() != nil {
		if ctx.Err() != nil {
			text, err := os.ReadFile(log)
			return fmt.Errorf("starting the Redis server: %w\n%s", errors.Join(ctx.Err(), err), text)
		}
		time.Sleep(pollInterval)
	}
	return nil
}

func (s *redisServer) readSettings(ctx context.Context) error {
	got, err := s.c.ConfigGet(ctx, "*").Result()
	if err != nil {
		return err
	}
	for name, want := range redisSettings {
		if got[name] != want {
			return fmt.Errorf("the server has %s %q, want %q", name, got[name], want)
		}
	}
	s.port = got["port"]
	info := s.c.InfoMap(ctx, "server")
	s.pid, err = strconv.Atoi(info.Item("Server", "process_id"))
	return cmp.Or(info.Err(), err)
}

func (s *redisServer) addr() string { return "127.0.0.1:" + s.port }

func (s *redisServer) Processes() []int {
	pids := []int{s.pid}
	for _, replica := range s.replicas {
		pids = append(pids, replica.pid)
	}
	return pids
}

func (s *redisServer) ServerCPU(ctx context.Context) (time.Duration, error) {
	info := s.c.InfoMap(ctx, "cpu")
	// ParseDuration adds the two terms.
	d, err := time.ParseDuration(info.Item("CPU", "used_cpu_user") + "s" + info.Item("CPU", "used_cpu_sys") + "s")
	return d, cmp.Or(info.Err(), err)
}

// ServerMemory avoids used_memory, which includes connection buffers.
func (s *redisServer) ServerMemory(ctx context.Context) (int64, error) {
	return s.c.Eval(ctx, `
		local bytes = 0
		for _, key in ipairs(redis.call('KEYS', '*')) do
			bytes = bytes + redis.call('MEMORY', 'USAGE', key, 'SAMPLES', 0)
		end
		return bytes`, nil).Int64()
}

// Close disconnects, and stops the server if this connection started it.
func (s *redisServer) Close() error {
	err := s.c.Close()
	for _, replica := range s.replicas {
		err = errors.Join(err, replica.Close())
	}
	if s.cmd == nil {
		return err
	}
	return errors.Join(err, s.cmd.Process.Signal(syscall.SIGTERM), s.cmd.Wait())
}
