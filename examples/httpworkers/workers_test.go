//go:build unix

package httpworkers

import (
	"bufio"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

const bigSquare = `"81129638414606699710187514626049"` // of 2^53 + 1

func TestDemo(t *testing.T) {
	testrun.NeedFull(t, "repeats TestPython with the demo script")
	exampletest.Need(t, "python3")
	exampletest.InstallCommand(t)
	if out := exampletest.Run(t, "./demo.sh"); !strings.Contains(out, bigSquare) {
		t.Errorf("want the worker's result, got:\n%s", out)
	}
}

func TestPython(t *testing.T) {
	exampletest.Need(t, "python3")
	f := start(t)
	f.expect(f.enqueue(`{"n":9007199254740993}`), queue.Completed, bigSquare)
	f.expect(f.enqueue(`null`), queue.Failed, "")
	for _, digits := range []int{9000, 40000} { // too large for a result, and for a request
		f.expect(f.enqueue(`{"n":"`+strings.Repeat("9", digits)+`"}`), queue.Failed, "")
	}
	if c := f.expect(f.enqueue(`{"n":7,"fail":1}`), queue.Completed, `"49"`); c.Retried != 1 {
		t.Errorf("%d retries, want 1", c.Retried)
	}

	// Cancelling a message or losing its lease interrupts the handler.
	slow := f.startSlow()
	_, err := f.store.Cancel(t.Context(), slow)
	exampletest.Check(t, err)
	f.expect(slow, queue.Cancelled, "")
	f.startSlow()
	_, err = f.store.DeleteQueue(t.Context(), "q")
	exampletest.Check(t, err)

	// The server restarts between a claim and its ack.
	f.dropAcks.Store(true)
	ref := f.enqueue(`{"n":8}`)
	f.await(func(queue.QueueStatus) bool { return f.dropped.Load() })
	f.killServer()
	f.startServer()
	f.dropAcks.Store(false)
	if c := f.expect(ref, queue.Completed, `"64"`); c.Claimed != 1 {
		t.Errorf("%d claims, want 1", c.Claimed)
	}
}

// A fixture connects a worker to holdfast serve through a proxy, which keeps its
// address when the server restarts.
type fixture struct {
	t                 *testing.T
	store             queue.Store
	dir, token        string
	killServer        func()
	host              atomic.Value // of the server
	dropAcks, dropped atomic.Bool
	extends           atomic.Int64
}

func start(t *testing.T) *fixture {
	exampletest.InstallCommand(t)
	f := &fixture{t: t, token: filepath.Join(t.TempDir(), "token")}
	f.store, f.dir = exampletest.NewStore(t)
	f.startServer()
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			if r.In.ContentLength > 65536 {
				panic(http.ErrAbortHandler) // as the server may
			}
			if r.In.URL.Path == "/v1/ack" && f.dropAcks.Load() {
				f.dropped.Store(true)
				panic(http.ErrAbortHandler)
			}
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", f.host.Load().(string), ""
		},
		ModifyResponse: func(r *http.Response) error {
			if r.Request.URL.Path == "/v1/extend" && r.StatusCode == http.StatusOK {
				f.extends.Add(1)
			}
			return nil
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	})
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	exampletest.Check(t, err)
	proxy.Listener.Close()
	proxy.Listener = l
	proxy.Start()
	t.Cleanup(proxy.Close)
	t.Setenv("LEASE_MS", "600") // a late extension is harmless, because nobody else claims
	exampletest.Start(t, exec.Command("python3", "worker.py", socket, f.token, "q"))
	return f
}

func (f *fixture) startServer() {
	cmd := exec.Command("holdfast", "serve", "--json", "--store", f.dir, "--listen", "127.0.0.1:0", "--token-file", f.token)
	out, err := cmd.StdoutPipe()
	exampletest.Check(f.t, err)
	f.killServer = exampletest.Start(f.t, cmd)
	line, err := bufio.NewReader(out).ReadString('\n')
	exampletest.Check(f.t, err)
	var notice struct{ Serving string }
	exampletest.Check(f.t, json.Unmarshal([]byte(line), &notice))
	f.host.Store(strings.TrimSuffix(strings.TrimPrefix(notice.Serving, "http://"), "/"))
}

func (f *fixture) enqueue(payload string) queue.Ref {
	e, err := f.store.Enqueue(f.t.Context(), "q", queue.Message{Payload: []byte(payload), Retention: time.Hour})
	exampletest.Check(f.t, err)
	return e.Ref()
}

// startSlow enqueues an hour of work and waits for two lease extensions.
func (f *fixture) startSlow() queue.Ref {
	f.extends.Store(0)
	ref := f.enqueue(`{"n":1,"seconds":3600}`)
	f.await(func(q queue.QueueStatus) bool { return q.Processing == 1 && f.extends.Load() >= 2 })
	return ref
}

func (f *fixture) await(done func(queue.QueueStatus) bool) queue.QueueStatus {
	f.t.Helper()
	return exampletest.Await(f.t, f.store, "q", done)
}

// expect waits for the queue to complete and checks the outcome of ref.
func (f *fixture) expect(ref queue.Ref, state queue.State, result string) queue.Counters {
	f.t.Helper()
	q := f.await(queue.QueueStatus.Complete)
	o, err := f.store.Outcome(f.t.Context(), ref)
	exampletest.Check(f.t, err)
	if o.State != state || string(o.Result) != result {
		f.t.Errorf("outcome = %v %s %s, want %v %s", o.State, o.Result, o.Error, state, result)
	}
	return q.Counters
}
