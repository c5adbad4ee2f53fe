package redis

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/conformance"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

// A fixture is a new store with a fake clock. Its cleanup verifies the store
// unless the test has closed it.
type fixture struct {
	*Store
	t                        *testing.T
	server                   *redistest.Server
	clock                    *history.Clock
	url                      string
	records, index, payloads string
}

// startServer starts a server without fsyncs.
func startServer(t *testing.T) *redistest.Server {
	return redistest.Start(t, redistest.Options{Config: []string{"appendfsync no"}})
}

func newFixture(t *testing.T, server *redistest.Server) *fixture {
	f := &fixture{t: t, server: server, clock: history.NewClock(), url: server.URL(rand.Text()) + "&accept_data_loss=true&timeout=2m"}
	var err error
	f.Store, err = Create(t.Context(), f.url, &Options{Now: f.clock.Now})
	f.is(err, nil)
	f.records, f.index, f.payloads = f.r.keys[0], f.r.keys[1], f.r.keys[2]
	t.Cleanup(func() {
		if err := f.Verify(context.Background()); err != nil && !errors.Is(err, queue.ErrClosed) {
			t.Error(err)
		}
		f.Close()
	})
	return f
}

func (f *fixture) is(err, want error) {
	f.t.Helper()
	if !errors.Is(err, want) {
		f.t.Fatalf("got error %v, want %v", err, want)
	}
}

func TestConformance(t *testing.T) {
	conformance.Run(t, conformance.Sampled(16, engineOn(startServer(t))))
}

// Without functions, each call runs a script that link.go has made for it.
func TestConformanceWithoutFunctions(t *testing.T) {
	testrun.NeedFull(t, "repeats TestConformance")
	server := startServer(t)
	server.Must(t, "ACL", "SETUSER", "default", "-fcall")
	conformance.RunSample(t, conformance.Sampled(4, engineOn(server)), 20)
}

func TestWorker(t *testing.T) {
	testrun.NeedFull(t, "repeats the memory engine's test")
	conformance.RunWorker(t, engineOn(startServer(t)))
}

func engineOn(server *redistest.Server) func(*testing.T) conformance.Engine {
	return func(t *testing.T) conformance.Engine {
		f := newFixture(t, server)
		f.r.conn.SetPoll(time.Hour) // a poll would hide a missing notification
		return conformance.Engine{Store: f.Store, Now: f.clock.Now, Advance: func(d time.Duration) {
			f.clock.Advance(d)
			f.r.conn.Recheck()
		}}
	}
}
