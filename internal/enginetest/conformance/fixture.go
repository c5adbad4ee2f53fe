package conformance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// A fixture wraps the store under test. Its helpers fail the test on any error,
// so a test that expects one calls Store directly.
type fixture struct {
	*testing.T
	Engine
	ctx    context.Context
	spaces map[string]bool // the failed namespaces that were used
	closed bool            // the store was closed
}

// The queues and the lease of most subtests.
const (
	mail   = "mail"
	spool  = "spool/out"
	desk   = "desk"
	minute = time.Minute
)

// A messageOption changes a message before it is enqueued.
type messageOption func(m *queue.Message)

func key(k string) messageOption              { return func(m *queue.Message) { m.Key = k } }
func at(t time.Time) messageOption            { return func(m *queue.Message) { m.NotBefore = t } }
func ifExists(x queue.IfExists) messageOption { return func(m *queue.Message) { m.IfExists = x } }
func withPayload(payload string) messageOption {
	return func(m *queue.Message) { m.Payload = []byte(payload) }
}

// after schedules a message for now + d.
func (s *fixture) after(d time.Duration) messageOption { return at(s.Now().Add(d)) }

func message(id string, options ...messageOption) queue.Message {
	m := queue.Message{ID: id, Payload: payloadOf(id)}
	for _, w := range options {
		w(&m)
	}
	return m
}

// payloadOf returns the default payload for an ID.
func payloadOf(id string) []byte { return fmt.Appendf(nil, `{"id":%q}`, id) }

func errOf(_ any, err error) error { return err }

func (s *fixture) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// is checks that err matches want, which may be nil.
func (s *fixture) is(err, want error) {
	s.Helper()
	if want == nil && err != nil || want != nil && !errors.Is(err, want) {
		s.Fatalf("got error %v, want %v", err, want)
	}
}

func equal[T comparable](s *fixture, what string, got, want T) {
	s.Helper()
	if got != want {
		s.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// sameTime compares two times to the millisecond.
func (s *fixture) sameTime(what string, got, want time.Time) {
	s.Helper()
	if got.IsZero() != want.IsZero() || !got.IsZero() && got.UnixMilli() != want.UnixMilli() {
		s.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// refuses makes a call that must be refused and change nothing.
func (s *fixture) refuses(want error, call func() error) error {
	s.Helper()
	before := s.snapshot()
	err := call()
	s.is(err, want)
	s.unchanged(before)
	return err
}

// lost checks that err is the expected *queue.LostError.
func (s *fixture) lost(err error, r queue.Receipt, want error, current uint64) {
	s.Helper()
	var lost *queue.LostError
	s.is(err, want)
	if !errors.Is(err, queue.ErrLost) || !errors.As(err, &lost) {
		s.Fatalf("got error %v (%[1]T), want a *queue.LostError", err)
	}
	if lost.Queue != r.Queue || lost.ID != r.ID || lost.Attempt != r.Attempt || lost.Current != current || lost.Reason == "" ||
		!strings.Contains(err.Error(), lost.Reason) {
		s.Fatalf("got %+v for %s, want current attempt %d and a reason", *lost, r, current)
	}
	if other := map[error]error{queue.ErrStale: queue.ErrGone, queue.ErrGone: queue.ErrStale}[want]; errors.Is(err, other) {
		s.Fatalf("got error %v, which is %v as well as %v", err, want, other)
	}
}

// loses makes a call whose receipt must be refused and that must change nothing.
func (s *fixture) loses(r queue.Receipt, want error, current uint64, call func() error) {
	s.Helper()
	s.lost(s.refuses(want, call), r, want, current)
}

// ids joins the IDs of deliveries with spaces.
func ids(ds []queue.Delivery) string {
	var names []string
	for _, d := range ds {
		names = append(names, d.Receipt.ID)
	}
	return strings.Join(names, " ")
}

// idsOf joins the IDs of entries with spaces.
func idsOf(es []queue.Entry) string {
	var names []string
	for _, e := range es {
		names = append(names, e.ID)
	}
	return strings.Join(names, " ")
}

// together makes n concurrent calls and returns their errors.
func (s *fixture) together(n int, call func(i int) error) []error {
	errs := make([]error, n)
	start := make(chan struct{})
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			<-start
			errs[i] = call(i)
		})
	}
	close(start)
	wg.Wait()
	return errs
}

// allSucceed makes n concurrent calls, none of which may fail.
func (s *fixture) allSucceed(n int, call func(i int) error) {
	s.Helper()
	for _, err := range s.together(n, call) {
		s.must(err)
	}
}
