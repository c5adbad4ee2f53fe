package conn

import (
	"context"
	"crypto/tls"
	"net"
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

	ctx   context.Context // done when the session has ended
	close context.CancelFunc

	clockOffset int64       // server clock minus local clock, in milliseconds
	replicated  atomic.Bool // the replicas have confirmed a write
}

// dial connects and authenticates. ctx limits only that.
func (c *Conn) dial(ctx context.Context, addr string, auth credentials, db int) (*session, error) {
	s := &session{addr: addr, timeout: c.config.Timeout / 2}
	dialer := net.Dialer{Timeout: s.timeout}
	socket, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	s.ctx, s.close = context.WithCancel(context.Background())
	context.AfterFunc(s.ctx, func() { socket.Close() })
	defer context.AfterFunc(ctx, s.close)()

	stream := socket
	if config := c.config.TLS.Clone(); config != nil {
		if config.ServerName == "" {
			config.ServerName, _, _ = net.SplitHostPort(addr)
		}
		stream = tls.Client(socket, config)
	}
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
		return nil, handshakeError(addr, err)
	}
	return s, nil
}

// do sends one command. It ends the session if the reply takes too long.
func (s *session) do(ctx context.Context, command ...string) valkey.ValkeyResult {
	defer time.AfterFunc(s.timeout, s.close).Stop()
	return s.client.Do(ctx, s.client.B().Arbitrary(command...).Build())
}

// monitor calls healthy periodically and ends the session when it returns false.
func (s *session) monitor(healthy func() bool) {
	for sleep(s.ctx, pollInterval) && healthy() {
	}
	s.close()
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
