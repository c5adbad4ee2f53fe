//go:build unix

package clitest

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// A FakeStore accepts batches and records their sizes. Methods that it does not
// implement panic.
type FakeStore struct {
	session.FileStore
	Batches  []int // messages per accepted batch
	MaxBytes int

	OnBatch   func(ms []queue.Message) error // nil accepts every batch
	OnResolve func() (bool, error)
}

func (f *FakeStore) EnqueueBatch(ctx context.Context, q string, ms []queue.Message) ([]queue.Enqueued, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	done := make([]queue.Enqueued, len(ms))
	for i := range ms {
		done[i] = queue.Enqueued{Queue: q, ID: fmt.Sprint("m", i), Generation: "g", Revision: uint64(len(f.Batches))}
	}
	if f.OnBatch != nil {
		if err := f.OnBatch(ms); err != nil {
			var u *queue.UncertainError
			if errors.As(err, &u) {
				u.Result = done
			}
			return nil, err
		}
	}
	size := 0
	for _, m := range ms {
		size += len(m.Payload)
	}
	f.Batches = append(f.Batches, len(ms))
	f.MaxBytes = max(f.MaxBytes, size)
	return done, nil
}

func (f *FakeStore) Resolve(context.Context, *queue.UncertainError) (bool, error) {
	return f.OnResolve()
}
func (f *FakeStore) Close() error { return nil }

// Accepted returns the number of messages accepted.
func (f *FakeStore) Accepted() (n int) {
	for _, b := range f.Batches {
		n += b
	}
	return n
}

// EngineFor returns an engine that always opens s.
func EngineFor(s session.FileStore) *session.Engine {
	open := func(context.Context, string, *holdfast.Options) (session.FileStore, error) { return s, nil }
	return &session.Engine{Create: open, Resume: open, Open: open, OpenReadOnly: open}
}

// An UnconfirmedStore reports an empty queue with an unconfirmed status.
type UnconfirmedStore struct {
	session.FileStore
	Owner *holdfast.Owner
}

func (l *UnconfirmedStore) Settings(context.Context) (filestore.Settings, error) {
	return filestore.Settings{}, nil
}

func (l *UnconfirmedStore) Status(context.Context, queue.StatusOptions) (queue.Status, error) {
	return queue.Status{Revision: 7, Queues: map[string]queue.QueueStatus{"chat": {}}}, nil
}

func (l *UnconfirmedStore) Inspect(ctx context.Context, o filestore.InspectOptions) (filestore.Inspection, error) {
	st, err := l.Status(ctx, queue.StatusOptions{Queues: o.Queues})
	return filestore.Inspection{Status: st, Owner: l.Owner}, err
}

func (l *UnconfirmedStore) List(context.Context, string, queue.ListOptions) (queue.Page, error) {
	return queue.Page{}, nil
}

func (l *UnconfirmedStore) Show(context.Context, queue.Ref) (queue.Entry, error) {
	return queue.Entry{Queue: "chat", ID: "m", State: queue.Ready, Payload: []byte("1")}, nil
}

func (l *UnconfirmedStore) Outcome(_ context.Context, ref queue.Ref) (queue.Outcome, error) {
	return queue.Outcome{Ref: ref, State: queue.Ready}, nil
}

func (l *UnconfirmedStore) Close() error { return nil }

// An AckStore blocks acks on Gate until Together of them are in flight.
type AckStore struct {
	session.FileStore
	mu              sync.Mutex
	flying, Peak    int
	Together, total int
	Gate            chan struct{}
	OnAck           func(r queue.Receipt) error
}

func (f *AckStore) ID() string   { return "s" }
func (f *AckStore) Close() error { return nil }

func (f *AckStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	f.mu.Lock()
	f.flying++
	f.total++
	f.Peak = max(f.Peak, f.flying)
	if f.Gate != nil && f.total == f.Together {
		close(f.Gate)
	}
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		f.flying--
		f.mu.Unlock()
	}()
	if f.Gate != nil {
		<-f.Gate
	}
	if f.OnAck != nil {
		return make([]queue.Applied, 1), f.OnAck(changes[0].(queue.AckChange).Receipt)
	}
	return make([]queue.Applied, 1), ctx.Err()
}
