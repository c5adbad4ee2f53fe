//go:build unix

package demo

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// demoWork is the simulated processing time per message.
const demoWork = 2 * time.Millisecond

// A demoWorker claims, works and acks until nothing is due. It writes one line
// for each step, so that the demo can keep its ledger:
//
//	claimed ID ATTEMPT SHA256-OF-THE-PAYLOAD RECEIPT
//	acked ID
//	stalled ID
type demoWorker struct {
	uploads bool // run the upload instead
	label   string
	batch   int
	stallAt int  // hang in the middle of this message, from 1; 0: never
	renew   bool // while stalled, keep committing lease renewals

	mu   sync.Mutex // one line at a time
	seen int
}

// WorkerCommand returns the demo-worker command.
func WorkerCommand(sess *session.Session) *cobra.Command {
	var w demoWorker
	cmd := &cobra.Command{
		Use:    "demo-worker",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if w.uploads {
				return w.upload(cmd.Context(), sess)
			}
			return sess.WithStore(cmd.Context(), func(s session.Store) error { return w.run(cmd.Context(), sess, s) })
		},
	}
	cmd.Flags().StringVar(&w.label, "label", "", "")
	cmd.Flags().IntVar(&w.batch, "batch", 1, "")
	cmd.Flags().IntVar(&w.stallAt, "stall-at", 0, "")
	cmd.Flags().BoolVar(&w.uploads, "upload", false, "")
	cmd.Flags().BoolVar(&w.renew, "renew", false, "")
	return cmd
}

func (w *demoWorker) run(ctx context.Context, sess *session.Session, s session.Store) error {
	show := func(format string, args ...any) {
		w.mu.Lock()
		defer w.mu.Unlock()
		sess.Printf(format+"\n", args...)
		sess.Out.Flush()
	}
	for {
		claimed, err := s.Claim(ctx, demoQueue, queue.ClaimOptions{
			Max: w.batch, Lease: queue.NoDeadline, Label: w.label,
		})
		if err != nil {
			return err
		}
		if len(claimed.Deliveries) == 0 {
			return nil
		}
		errs := make(chan error, len(claimed.Deliveries))
		for _, d := range claimed.Deliveries {
			show("claimed %s %d %s %s", d.Receipt.ID, d.Receipt.Attempt, hashOf(d.Payload), d.Receipt)
			w.seen++
			if w.seen == w.stallAt {
				show("stalled %s", d.Receipt.ID)
				return w.stall(ctx, s, d.Receipt)
			}
			time.Sleep(demoWork)
			go func() { // concurrent acks share a commit
				err := s.Ack(ctx, d.Receipt)
				if err == nil {
					show("acked %s", d.Receipt.ID)
				} else {
					err = fmt.Errorf("ack of %s: %w", d.Receipt.ID, err)
				}
				errs <- err
			}()
		}
		var first error
		for range claimed.Deliveries {
			if err := <-errs; first == nil {
				first = err
			}
		}
		if first != nil {
			return first
		}
	}
}

// stall holds a message until the worker is killed. The timeout ends a worker
// whose parent has died.
func (w *demoWorker) stall(ctx context.Context, s session.Store, r queue.Receipt) error {
	ctx, cancel := context.WithTimeout(ctx, demoTimeout)
	defer cancel()
	for w.renew {
		if _, err := s.Extend(ctx, r, time.Hour); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return ctx.Err()
}

func hashOf(payload []byte) string {
	sum := sha256.Sum256(payload)
	return hex.EncodeToString(sum[:])
}
