//go:build unix

package holdfast

import (
	"context"
	"errors"
	"sync"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/notify"
)

// operations is the queue.Store that a Store embeds. It has the methods of the
// core, and declares those that this engine implements itself.
type operations struct {
	*core.Store
	handle *Store
}

// Unwrap implements queue.Store.
func (s operations) Unwrap() queue.Store { return s.handle }

// Transfer gives package transfer access to the stored records. Applications
// call that package instead.
func (s *Store) Transfer() core.Transfer { return core.NewTransfer(backend{s}) }

// backend runs the state machine's operations through the commit pipeline.
type backend struct{ *Store }

// BorrowsPayloads implements core.Borrower: a commit moves every payload into an
// object, and a failed one drops its records.
func (backend) BorrowsPayloads() {}

func (b backend) Run(ctx context.Context, op *core.Op) error {
	if op.Kind == core.Read {
		return b.read(ctx, func(v *view) error { return v.tx.View(op.Apply) })
	}
	c := &call{writes: true, buffered: true, kind: op.Kind, finishes: op.Acks, inline: op.Inline, uncertain: op.Uncertain, apply: func(v *view) error {
		v.reaps = v.reaps || op.Reaps
		return v.tx.UpdateBuffered(op.Apply)
	}}
	for _, size := range op.Payloads {
		c.bytes += int64(size)
		if size > disk.SmallPayload {
			c.objects++
		}
	}
	err := b.submit(ctx, c)
	if errors.Is(err, queue.ErrFull) && b.pressure.noteRefusal() {
		b.wake.WakeAll()
	}
	return err
}

// Await blocks until check reports true. It always takes the lock, because an
// unlocked read cannot prove completion.
func (b backend) Await(ctx context.Context, check func(*core.Tx) (bool, int64)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	waiter, err := b.wake.Join()
	if err != nil {
		return err
	}
	defer b.wake.Leave(waiter)
	for {
		var done bool
		var seen notify.Observed
		err := b.submit(ctx, &call{apply: func(v *view) error {
			b.wake.Checks.Add(1)
			if !v.confirmed {
				return &StaleLockError{Owner: *v.owner}
			}
			seen = notify.Observe(v.base.Commit, b.session.Cached.Info, v.tx.Now.Wall)
			return v.tx.View(func(tx *core.Tx) error {
				done, seen.Next = check(tx)
				return nil
			})
		}})
		if _, ok := errors.AsType[*voidReadError](err); ok {
			continue // the batch's commit failed, so the result is void
		}
		if err != nil || done {
			return err
		}
		if err := b.wake.Wait(ctx, waiter, seen); err != nil {
			return err
		}
	}
}

// begin starts a transaction on v.base.
func (s *Store) begin(v *view, commit disk.Token, now core.Instant, reader *disk.PayloadReader) {
	v.next = v.base.Next(commit)
	v.tx = &core.Tx{
		Tables: v.next.Tree, StoreID: s.ID(), Commit: commit.String(), Base: v.base.Revision,
		Now: now, Unconfirmed: !v.confirmed,
		ReadPayload: func(p *core.Payload) ([]byte, string, error) { return reader.Read(disk.RefOf(p)) },
		Holder: sync.OnceValues(func() (string, error) {
			holder, err := s.holder(v.handles)
			return holder.String(), err
		}),
		Importing: func(name, text string) error {
			t, _ := disk.ParseToken(text) // only for the message
			return &filestore.ImportingError{Queue: name, Token: filestore.ImportToken(t)}
		},
	}
}

// Settings implements filestore.Store.
func (s admin) Settings(ctx context.Context) (out filestore.Settings, err error) {
	err = s.read(ctx, func(v *view) error {
		out = v.next.Settings
		return nil
	})
	return out, err
}

// Set implements filestore.Store.
func (s admin) Set(ctx context.Context, settings filestore.Settings) error {
	if err := settings.Check(); err != nil {
		return err
	}
	return s.submit(ctx, &call{writes: true, apply: func(v *view) error {
		v.next.Settings = settings
		return nil
	}})
}
