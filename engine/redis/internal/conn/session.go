package conn

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/valkey-io/valkey-go"
)

// A session is exactly one network connection, shared by concurrent calls. It
// never reconnects, so the server that answers a script is the one whose
// settings were checked, and WAITAOF covers the session's earlier writes.
type session struct {
	addr    string
	client  valkey.Client
	timeout time.Duration // for one exchange

	ctx context.Context // done when the session has ended
	end context.CancelCauseFunc

	clockOffset int64       // server clock minus local clock, in milliseconds
	replicated  atomic.Bool // the replicas have confirmed a write
	probing     atomic.Bool // a PING follows an abandoned exchange

	evalUntil atomic.Pointer[time.Time] // functions are not tried before then

	split splitState // used in a cluster
}

// dialStream returns a session without a client, and its connection.
func dialStream(ctx context.Context, config Config, addr string) (*session, net.Conn, error) {
	s := &session{addr: addr, timeout: config.Timeout / 2}
	dialer := net.Dialer{Timeout: s.timeout}
	socket, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, nil, err
	}
	s.ctx, s.end = context.WithCancelCause(context.Background())
	context.AfterFunc(s.ctx, func() { socket.Close() })
	secure := config.TLS.Clone()
	if secure == nil {
		return s, socket, nil
	}
	if secure.ServerName == "" {
		secure.ServerName, _, _ = net.SplitHostPort(addr)
	}
	return s, tls.Client(socket, secure), nil
}

// dial connects and authenticates. ctx limits only that.
func dial(ctx context.Context, config Config, addr string, auth credentials, db int) (*session, error) {
	s, stream, err := dialStream(ctx, config, addr)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, s.expire)()
	defer time.AfterFunc(s.timeout, s.expire).Stop()

	var used atomic.Bool
	s.client, err = valkey.NewClient(valkey.ClientOption{
		InitAddress: []string{addr},
		DialCtxFn: func(context.Context, string, *net.Dialer, *tls.Config) (net.Conn, error) {
			if used.Swap(true) {
				return nil, net.ErrClosed
			}
			return stream, nil
		},
		Dialer:              net.Dialer{Timeout: s.timeout, KeepAlive: -1}, // no background PING
		ConnWriteTimeout:    s.timeout,
		Username:            auth.username,
		Password:            auth.password,
		SelectDB:            db,
		ClientSetInfo:       valkey.DisableClientSetInfo,
		ForceSingleClient:   true,
		PipelineMultiplex:   -1,
		DisableRetry:        true,
		DisableCache:        true,
		ReadBufferEachConn:  64 << 10,
		WriteBufferEachConn: 64 << 10,
	})
	if s.client != nil {
		context.AfterFunc(s.ctx, s.client.Close)
	}
	if err != nil {
		s.close()
		return nil, handshakeError(addr, config.TLS != nil, s.explain(err))
	}
	return s, nil
}

func (s *session) close() { s.end(nil) }

// expire ends a session whose server is silent.
func (s *session) expire() { s.end(s.silent()) }

func (s *session) silent() error {
	return fmt.Errorf("%s %w; it is stopped, overloaded or cut off", s.addr, errSilent)
}

// explain replaces an error of the socket by the reason why it was closed.
func (s *session) explain(err error) error {
	if err == nil || code(err) != "" || !transient(err) {
		return err
	}
	if cause := context.Cause(s.ctx); cause != nil && cause != context.Canceled {
		return cause
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		return s.silent()
	}
	return err
}

// do sends one command. It ends the session if the reply takes too long.
func (s *session) do(ctx context.Context, command ...string) valkey.ValkeyResult {
	defer s.finish(ctx, time.AfterFunc(s.timeout, s.expire))
	return s.client.Do(ctx, s.client.B().Arbitrary(command...).Build())
}

// doAll is like do for several commands in one round trip.
func (s *session) doAll(ctx context.Context, commands ...[]string) []valkey.ValkeyResult {
	built := make([]valkey.Completed, len(commands))
	for i, command := range commands {
		built[i] = s.client.B().Arbitrary(command...).Build()
	}
	defer s.finish(ctx, time.AfterFunc(s.timeout, s.expire))
	return s.client.DoMulti(ctx, built...)
}

// finish stops the timer of an exchange. If the caller gave up first, a PING
// takes over. Otherwise callers with short deadlines would keep using a
// connection that the network has dropped.
func (s *session) finish(ctx context.Context, timer *time.Timer) {
	timer.Stop()
	if ctx.Err() == nil || s.probing.Swap(true) {
		return
	}
	go func() {
		defer s.probing.Store(false)
		if s.do(context.Background(), "PING").NonValkeyError() != nil {
			s.close()
		}
	}()
}

// read is like do, but fails if the server has become a replica. A replica runs
// read-only scripts on data of any age. HELLO needs no permission.
func (s *session) read(ctx context.Context, command ...string) (valkey.ValkeyMessage, error) {
	replies := s.doAll(ctx, command, []string{"HELLO"})
	hello, _ := replies[1].AsMap() // empty if the connection has ended
	role := hello["role"]
	if name, _ := role.ToString(); name == "replica" {
		return valkey.ValkeyMessage{}, notPrimary(s)
	}
	return replies[0].ToMessage()
}

// sleep reports whether d passed before ctx was done.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
