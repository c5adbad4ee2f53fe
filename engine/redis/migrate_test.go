package redis

import (
	"strings"
	"testing"

	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

func migrateTo(payload string) func([]byte) ([]byte, error) {
	return func([]byte) ([]byte, error) { return []byte(payload), nil }
}

func (f *fixture) wantPayload(id, want string) {
	f.t.Helper()
	shown, err := f.Show(f.t.Context(), queue.Ref{Queue: "q", ID: id})
	f.is(err, nil)
	if got := string(shown.Payload); got != want {
		f.t.Errorf("the payload of %s is %s, want %s", id, got, want)
	}
}

func TestMigrateWithFaults(t *testing.T) {
	server := startServer(t)

	// The resent commit must not take its first run for another migration.
	t.Run("lost reply", func(t *testing.T) {
		f := newFixture(t, server)
		r := f.lease("a")
		proxy := redistest.NewProxy(t, server.Addr)
		s, err := Open(t.Context(), strings.Replace(f.url, server.Addr, proxy.Addr, 1), nil)
		f.is(err, nil)
		defer s.Close()
		f.is(s.Migrate(t.Context(), r, migrateTo("1")), nil) // loads the script
		var cut <-chan struct{}
		f.is(s.Migrate(t.Context(), r, func(old []byte) ([]byte, error) {
			cut = proxy.CutReply()
			return append(old, '0'), nil
		}), nil)
		<-cut
		f.wantPayload("a", "10")
	})

	// The second migration reaches the count of the first.
	t.Run("failover loses the payload that was read", func(t *testing.T) {
		f, ctx := newFixture(t, server), t.Context()
		r := f.lease("a")
		f.eval("for _, k in ipairs(KEYS) do redis.call('COPY', k, k .. '.old') end")
		f.is(f.Migrate(ctx, r, migrateTo(`"lost"`)), nil)
		f.is(f.Migrate(ctx, r, func([]byte) ([]byte, error) {
			f.eval("for _, k in ipairs(KEYS) do redis.call('RENAME', k .. '.old', k) end")
			return []byte(`"late"`), f.Migrate(ctx, r, migrateTo(`"kept"`))
		}), queue.ErrMigrated)
		f.wantPayload("a", `"kept"`)
	})

	t.Run("damaged payload", func(t *testing.T) {
		f := newFixture(t, server)
		r := f.lease("a")
		f.do("HSET", f.payloads, r.Generation, "1")
		f.is(f.Migrate(t.Context(), r, migrateTo("2")), queue.ErrDamaged)
		f.is(f.Ack(t.Context(), r), nil)
	})
}
