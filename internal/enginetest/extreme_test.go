package enginetest

import (
	"context"
	"errors"
	"os"
	"reflect"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// faultyAck passes the acks with a malformed receipt to fault.
type faultyAck struct {
	queue.Store
	fault  func(ctx context.Context, s *faultyAck) error
	broken atomic.Bool // the next ack in a bystander's queue fails
}

func (s *faultyAck) Ack(ctx context.Context, r queue.Receipt) error {
	if rules.CheckReceipt(r) != nil {
		return s.fault(ctx, s)
	}
	if strings.HasPrefix(r.Queue, "bystander") && s.broken.Load() {
		return queue.ErrInvalidReceipt
	}
	return s.Store.Ack(ctx, r)
}

func TestExtremeArgumentsDetectsFaults(t *testing.T) {
	for want, fault := range map[string]func(context.Context, *faultyAck) error{
		"panic":              func(context.Context, *faultyAck) error { panic("injected") },
		"undocumented error": func(context.Context, *faultyAck) error { return errors.New("injected") },
		"differs":            func(context.Context, *faultyAck) error { return queue.ErrGone },
		"changed the store": func(ctx context.Context, s *faultyAck) error {
			return errors.Join(s.Pause(ctx, "other", queue.PauseOptions{}), queue.ErrInvalidReceipt, queue.ErrInvalid)
		},
		"a valid ack failed": func(_ context.Context, s *faultyAck) error {
			s.broken.Store(true)
			return queue.ErrInvalidReceipt
		},
	} {
		open := inMemory(func(s queue.Store) queue.Store { return &faultyAck{Store: s, fault: fault} })
		if err := extremeArguments(t, open, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// Reflection finds the methods, but not the types of change.
func TestExtremeCallsCoverEveryChange(t *testing.T) {
	source, err := os.ReadFile("../../queue/update.go")
	if err != nil {
		t.Fatal(err)
	}
	p, seen := newProgram(t.Context(), 0), map[string]bool{}
	p.store = memory.New(&memory.Options{Now: p.clock.Now})
	p.populate(extremeCalls())
	for range 1000 {
		seen[p.valid(reflect.TypeFor[queue.Change](), "").Elem().Type().Name()] = true
	}
	declared := regexp.MustCompile(`func \(c (\w+)\) change\(\)`).FindAllSubmatch(source, -1)
	if len(declared) != len(seen) {
		t.Errorf("package queue declares %d types of change, but the calls use only %v", len(declared), seen)
	}
}
