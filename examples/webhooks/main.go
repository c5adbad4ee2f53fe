//go:build unix

// Webhooks delivers events to the endpoints of several tenants, which share its
// workers fairly. It also plays those endpoints, so that it runs by itself.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/web"
	"example.com/holdfast/worker"
)

const queueName = "webhooks"

// A Sender accepts events and delivers them. An event's group is its tenant.
type Sender struct {
	events    queue.Queue[json.RawMessage]
	endpoints map[string]string // URL by tenant
	client    *http.Client
}

func main() {
	dir := flag.String("dir", "webhooks-store", "the store's directory")
	addr := flag.String("addr", "127.0.0.1:8080", "the address to listen on")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *dir, *addr); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, dir, addr string) error {
	store, err := holdfast.OpenOrCreate(ctx, dir, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	if err != nil {
		return err
	}
	defer store.Close()
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	defer listener.Close()
	url := "http://" + listener.Addr().String()

	sender, err := NewSender(ctx, store, demoEndpoints(url), http.DefaultTransport)
	if err != nil {
		return err
	}
	dashboard, err := web.New(store, web.Options{Authorize: web.Allow(web.ReadWrite)})
	if err != nil {
		return err
	}
	defer dashboard.Close()

	password := rand.Text()
	mux := http.NewServeMux()
	mux.Handle("/", requirePassword(password, sender.Routes(dashboard)))
	mux.Handle("POST /demo/{tenant}", &demoReceiver{})
	server := &http.Server{Handler: mux, ReadTimeout: time.Minute}
	defer server.Close()

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { stop(server.Serve(listener)) }()
	go sendDemoEvents(ctx, sender)
	log.Printf("the dashboard is at %s/admin/ (user admin, password %s)", url, password)
	if err := sender.Work(ctx); err != nil {
		return err
	}
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// NewSender configures the queue.
func NewSender(ctx context.Context, store queue.Store, endpoints map[string]string, transport http.RoundTripper) (*Sender, error) {
	err := store.Configure(ctx, queueName, queue.ConfigureOptions{
		GroupConcurrency: new(5),         // a slow endpoint cannot take all the slots
		MaxPending:       new(100_000),   // refuse events long before the disk is full
		Retention:        new(time.Hour), // the dashboard shows finished events and their attempts
	})
	if err != nil {
		return nil, err
	}
	client := &http.Client{
		Transport: transport,
		// A redirect can turn the POST into a GET, whose success would prove nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &Sender{queue.New[json.RawMessage](store, queueName), endpoints, client}, nil
}

// Routes returns the application's routes, which need a login in front of them.
func (s *Sender) Routes(dashboard http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /events/{tenant}", s.accept)
	mux.Handle("/admin/", dashboard)
	return http.NewCrossOriginProtection().Handler(mux)
}

// Send returns once the event is durable.
func (s *Sender) Send(ctx context.Context, tenant string, event json.RawMessage) error {
	_, err := s.events.Enqueue(ctx, event, queue.EnqueueOptions{Group: tenant, TTL: 24 * time.Hour})
	return err
}

func (s *Sender) accept(w http.ResponseWriter, r *http.Request) {
	tenant := r.PathValue("tenant")
	if s.endpoints[tenant] == "" {
		http.Error(w, "unknown tenant", http.StatusNotFound)
		return
	}
	event, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	switch err := s.Send(r.Context(), tenant, event); {
	case err == nil:
		w.WriteHeader(http.StatusAccepted)
	case errors.Is(err, queue.ErrInvalid):
		http.Error(w, "the event must be one JSON value", http.StatusBadRequest)
	case errors.Is(err, queue.ErrQueueFull):
		w.Header().Set("Retry-After", "10")
		http.Error(w, "too many events are waiting", http.StatusTooManyRequests)
	default:
		log.Print(err)
		http.Error(w, "try again later", http.StatusServiceUnavailable)
	}
}

// Work delivers events until ctx ends.
func (s *Sender) Work(ctx context.Context) error {
	return worker.Run(ctx, s.events, s.deliver, worker.Options{Concurrency: 20, Timeout: 15 * time.Second, CollectEvery: time.Hour})
}

func (s *Sender) deliver(ctx context.Context, job *worker.Job[json.RawMessage]) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.endpoints[job.Group], bytes.NewReader(job.Value))
	if err != nil {
		return worker.Fail(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Id", job.ID) // lets the receiver recognize a repeated delivery
	resp, err := s.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	err = fmt.Errorf("HTTP %d", resp.StatusCode)
	switch {
	case resp.StatusCode < 300:
		return nil
	case resp.StatusCode == http.StatusTooManyRequests:
		return fmt.Errorf("%w: %w", err, worker.PauseGroup(retryAfter(resp.Header.Get("Retry-After"))))
	case resp.StatusCode == http.StatusGone:
		return worker.Fail(err)
	}
	return err
}

// retryAfter parses a Retry-After header, which holds seconds or a date. It does
// not trust an endpoint with more than an hour.
func retryAfter(header string) time.Duration {
	wait := time.Minute
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if date, err := http.ParseTime(header); err == nil {
		wait = time.Until(date)
	}
	return min(wait, time.Hour)
}

// requirePassword stands in for the application's own login.
func requirePassword(password string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, given, _ := r.BasicAuth()
		if subtle.ConstantTimeCompare([]byte(given), []byte(password)) != 1 {
			w.Header().Set("WWW-Authenticate", `Basic realm="webhooks"`)
			http.Error(w, "log in first", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}
