//go:build unix

package alerttest

import (
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "github.com/ncruces/go-sqlite3/driver" // for sqlite:PATH

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/web"
)

// A fixture is a server and a store with one idle queue, "q".
type fixture struct {
	t      *testing.T
	store  queue.Store
	server *httptest.Server

	offset  atomic.Int64      // of the memory engine's clock
	path    string            // of a file or SQLite store
	primary *redistest.Server // of a Redis store
	replica *redistest.Server
}

func onMemory(f *fixture) {
	now := func() time.Time { return time.Now().Add(time.Duration(f.offset.Load())) }
	f.serve(memory.New(&memory.Options{Now: now}), nil)
}

func onFile(f *fixture) {
	f.path = filepath.Join(f.t.TempDir(), "store")
	store := f.create(f.path)
	reader, err := holdfast.OpenReadOnly(f.t.Context(), f.path, &holdfast.Options{ReadLockTimeout: 250 * time.Millisecond})
	check(f.t, err)
	f.t.Cleanup(func() { reader.Close() })
	f.serve(store, reader)
}

func onSQLite(f *fixture) {
	f.path = filepath.Join(f.t.TempDir(), "store.db")
	f.serve(f.create("sqlite:"+f.path), nil)
}

func onRedis(f *fixture) {
	f.primary = redistest.Start(f.t, redistest.Options{})
	f.serve(f.create(f.primary.URL("alerts")+"&timeout=3s"), nil)
}

func onReplicatedRedis(f *fixture) {
	f.primary = redistest.Start(f.t, redistest.Options{})
	f.replica = f.primary.StartReplicas(f.t, 1)[0]
	f.serve(f.create(f.primary.URL("alerts")+"&replicas=1"), nil)
}

func (f *fixture) create(url string) queue.Store {
	store, err := storeurl.Create(f.t.Context(), url, nil)
	check(f.t, err)
	f.t.Cleanup(func() { store.Close() })
	return store
}

func (f *fixture) serve(store queue.Store, reader queue.Store) {
	f.store = store
	check(f.t, store.Ack(f.t.Context(), f.claimed(queue.Message{})))
	handler, err := web.New(store, web.Options{Authorize: web.Allow(web.ReadOnly), Reader: reader})
	check(f.t, err)
	f.t.Cleanup(handler.Close)
	f.server = httptest.NewServer(handler)
	f.t.Cleanup(f.server.Close)
}

func (f *fixture) moveClock(d time.Duration) { f.offset.Add(int64(d)) }

func (f *fixture) enqueue(m queue.Message) {
	m.Payload = []byte("1")
	_, err := f.store.Enqueue(f.t.Context(), "q", m)
	check(f.t, err)
}

// claimed enqueues m and leases it for a minute.
func (f *fixture) claimed(m queue.Message) queue.Receipt {
	f.enqueue(m)
	return f.claim()
}

func (f *fixture) claim() queue.Receipt {
	got, err := f.store.Claim(f.t.Context(), "q", queue.ClaimOptions{Lease: time.Minute, WithoutHolder: true})
	check(f.t, err)
	return got.Deliveries[0].Receipt
}

func (f *fixture) openLock() *os.File {
	lock, err := os.OpenFile(filepath.Join(f.path, ".fs-safe-queue-v2", ".state-transfer.lock"), os.O_RDWR, 0)
	check(f.t, err)
	f.t.Cleanup(func() { lock.Close() })
	return lock
}

// scrape reads the metrics and adds the series "up", as Prometheus does.
func (f *fixture) scrape() scrape {
	const up = `up{job="holdfast"}`
	response, err := f.server.Client().Get(f.server.URL + "/metrics")
	if err != nil {
		return scrape{up: "0"}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(f.t, err)
	out := scrape{up: "1"}
	for line := range strings.Lines(string(text)) {
		if series, value, _ := strings.Cut(strings.TrimSpace(line), " "); series != "#" {
			out[series] = value
		}
	}
	return out
}
