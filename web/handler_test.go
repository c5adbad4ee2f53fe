//go:build unix

package web_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
	"example.com/holdfast/web"
	"example.com/holdfast/web/prom"
	"example.com/holdfast/worker"
)

func TestNewRefuses(t *testing.T) {
	allow := web.Allow(web.ReadWrite)
	for field, o := range map[string]web.Options{
		"Authorize":  {},
		"Prefix":     {Authorize: allow, Prefix: "admin/jobs"},
		"MaxWait":    {Authorize: allow, MaxWait: -1},
		"MaxWaiters": {Authorize: allow, MaxWaiters: -1},
	} {
		_, err := web.New(memory.New(nil), o)
		if e, ok := errors.AsType[*queue.FieldError](err); !ok || e.Field != field || !errors.Is(err, queue.ErrInvalid) {
			t.Errorf("got %v, want an error about %s", err, field)
		}
	}
	if _, err := web.New(nil, web.Options{Authorize: allow}); !errors.Is(err, queue.ErrInvalid) {
		t.Errorf("a nil store: got %v", err)
	}
}

func TestLinksNoEngine(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	check(t, err)
	unwanted := regexp.MustCompile(`(?m)holdfast/(v1|v2|engine)|prometheus|^(expvar|database/sql|net/http/pprof|\w+/template)$`)
	if found := unwanted.FindAllString(string(out), -1); found != nil {
		t.Errorf("package web depends on %q", found)
	}
}

// The handler and the collector report the same metrics, and count each attempt
// of a worker once.
func TestMetricsOfAWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, store := newHandler(t, web.ReadWrite)
		collector, err := prom.NewCollector(store, prom.Options{})
		check(t, err)
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(collector)
		send(h, "POST /v1/enqueue")

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		attempts := 0
		handle := func(context.Context, *worker.Job[int]) error {
			time.Sleep(3 * time.Second)
			attempts++
			if attempts == 1 {
				panic("first attempt")
			}
			return nil
		}
		_ = worker.Run(ctx, queue.New[int](store, "q"), handle, worker.Options{ // it ends with ctx
			Logger: slog.New(slog.DiscardHandler),
			Observe: func(e worker.Event) {
				h.Observe(e)
				collector.Observe(e)
			},
		})
		send(h, "POST /v1/enqueue")
		time.Sleep(time.Hour)

		text := send(h, "GET /metrics").Body.String()
		for _, want := range []string{
			`holdfast_handler_duration_seconds_sum{action="ack",queue="q"} 3`,
			`holdfast_handler_duration_seconds_sum{action="retry",queue="q"} 3`,
			`holdfast_queue_oldest_ready_age_seconds{queue="q"} 3600`,
		} {
			if !strings.Contains(text, "\n"+want+"\n") {
				t.Errorf("%s is missing in\n%s", want, text)
			}
		}
		registered := send(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}), "GET /").Body.String()
		if diff := cmp.Diff(slices.Sorted(strings.Lines(registered)), slices.Sorted(strings.Lines(text))); diff != "" {
			t.Errorf("the collector (-) and the handler (+) differ:\n%s", diff)
		}
		if problems, err := promlint.New(strings.NewReader(text)).Lint(); err != nil || len(problems) > 0 {
			t.Errorf("Prometheus lint: %v %v", problems, err)
		}
	})
}

func TestWaitingClaimOutlastsTheServersWriteTimeout(t *testing.T) {
	h, _ := newHandler(t, web.ReadWrite)
	server := httptest.NewUnstartedServer(h)
	server.Config.WriteTimeout = time.Nanosecond
	server.Start()
	defer server.Close()
	response, err := server.Client().Post(server.URL+"/v1/claim", "application/json", strings.NewReader(`{"queue":"q","lease_ms":1,"wait_ms":5}`))
	check(t, err)
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
		t.Errorf("got %s %s, %v", response.Status, body, err)
	}
}

// A failingStore cannot be read while down is set.
type failingStore struct {
	queue.Store
	down atomic.Bool
}

func (s *failingStore) Status(ctx context.Context, o queue.StatusOptions) (queue.Status, error) {
	if s.down.Load() {
		return queue.Status{}, queue.ErrUnavailable
	}
	return s.Store.Status(ctx, o)
}

func TestOutageAndRecoveryAreLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		store := &failingStore{Store: memory.New(nil)}
		h, err := web.New(store, web.Options{Authorize: web.Allow(web.ReadOnly), Logger: slog.New(slog.NewTextHandler(&log, nil))})
		check(t, err)
		for _, down := range []bool{false, true, false, true} {
			store.down.Store(down)
			time.Sleep(time.Minute)
		}
		h.Close()
		got := regexp.MustCompile(`level=\w+`).FindAllString(log.String(), -1)
		if !slices.Equal(got, []string{"level=ERROR", "level=INFO", "level=ERROR"}) {
			t.Errorf("the log of two outages and one recovery is:\n%s", &log)
		}
	})
}
