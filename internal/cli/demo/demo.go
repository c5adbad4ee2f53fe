//go:build unix

package demo

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/cli/status"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// demoUpdates holds sample chat bot updates, one per line.
//
//go:embed testdata/updates.ndjson
var demoUpdates []byte

const (
	demoQueue   = "updates"
	demoTimeout = 2 * time.Minute
)

// Command returns the demo command.
func Command(sess *session.Session) *cobra.Command {
	var keep bool
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Watch a store survive two killed workers",
		Long: `Make a store in a temporary folder, put chat-bot updates into it, run two worker
processes, kill one in the middle of a message and one inside a commit, recover,
finish, and prove by a ledger kept outside the store that no message was lost,
altered or acked twice. The temporary folder is made in --dir, else in TMPDIR, else
in the current directory, and removed at the end.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), demoTimeout)
			defer cancel()
			root, err := demoRoot(sess)
			if err != nil {
				return err
			}
			sess.Dir = root
			d := &demo{sess: sess, ledger: newLedger()}
			err = d.run(ctx)
			if !keep {
				err = errors.Join(err, os.RemoveAll(root))
			} else {
				d.result.Dir = root
				d.narrate("The store is kept: holdfast status --dir %s", display.ShellQuote(root))
			}
			d.result.OK = err == nil
			if sess.JSON {
				sess.PrintJSON(d.result)
			}
			return clierr.With(err, clierr.Details{Run: "holdfast demo --keep"})
		},
	}
	cmd.Flags().BoolVar(&keep, "keep", false, "leave the store for a closer look")
	return cmd
}

// demoRoot creates the temporary directory. It tries several parents: the
// system default is unusable on Android, and TMPDIR may be unset or read-only.
func demoRoot(sess *session.Session) (string, error) {
	places := []string{sess.Dir}
	if sess.Dir == "" {
		places = []string{sess.Env("TMPDIR"), os.TempDir(), "."}
		if runtime.GOOS == "android" {
			places[1] = ""
		}
	}
	var errs []error
	for _, place := range places {
		if place == "" {
			continue
		}
		root, err := os.MkdirTemp(place, "holdfast-demo-")
		if err == nil {
			return root, nil
		}
		errs = append(errs, err)
	}
	return "", errors.Join(errs...)
}

// A demo holds the state of one run.
type demo struct {
	sess   *session.Session
	s      session.FileStore
	ledger *ledger
	result demoResult
}

// demoResult is the JSON output of demo.
type demoResult struct {
	OK       bool   `json:"ok"`
	Messages int    `json:"messages"`
	Bytes    int    `json:"bytes"`
	Acked    uint64 `json:"acked"`
	verdict
	KilledInMessage string  `json:"killed_in_message"` // the ID
	KilledInCommit  int     `json:"killed_in_commit"`  // the pid
	Looks           int     `json:"looks"`             // probes until one hit a commit
	AckedInFlight   int     `json:"acked_in_flight"`   // acks committed but never reported
	TakenOver       int     `json:"taken_over"`
	Released        int     `json:"released"`
	Faults          int     `json:"faults"`
	Revision        uint64  `json:"revision"`
	Seconds         float64 `json:"seconds"`
	Dir             string  `json:"dir,omitempty"`
}

func (d *demo) narrate(format string, args ...any) {
	if d.sess.JSON {
		return
	}
	d.sess.Printf(format+"\n", args...)
	d.sess.Out.Flush()
}

// run creates the store and runs each step.
func (d *demo) run(ctx context.Context) error {
	begun := time.Now()
	o := d.sess.Options()
	o.OnDeadOwner = holdfast.Stop // so that the demo can show what the operator sees
	return session.Use(ctx, d.sess.Engine.Create, d.sess.Dir, o, func(s session.FileStore) error {
		d.s = s
		for _, act := range []func(context.Context) error{d.fill, d.kill, d.recover, d.takeOver, d.finish, d.verify} {
			if err := act(ctx); err != nil {
				return err
			}
		}
		d.result.Seconds = time.Since(begun).Seconds()
		d.narrate("Done in %.1f s.", d.result.Seconds)
		return nil
	})
}

// fill enqueues all updates in one commit and records their hashes.
func (d *demo) fill(ctx context.Context) error {
	var ms []queue.Message
	for text := range bytes.Lines(demoUpdates) {
		m := queue.Message{ID: fmt.Sprintf("update-%03d", len(ms)+1), Payload: bytes.TrimSuffix(text, []byte("\n"))}
		d.ledger.sent[m.ID] = hashOf(m.Payload)
		d.result.Bytes += len(m.Payload)
		ms = append(ms, m)
	}
	if _, err := d.s.EnqueueBatch(ctx, demoQueue, ms); err != nil {
		return err
	}
	d.result.Messages = len(ms)
	d.narrate("1. A store in %s.", display.Printable(d.sess.Dir))
	d.narrate("   %d chat updates (%d bytes) enqueued in one commit.", len(ms), d.result.Bytes)
	return nil
}

// finish drains the queue with a new worker process.
func (d *demo) finish(ctx context.Context) error {
	d.narrate("6. A fresh worker does the rest.")
	p, err := d.start("worker-C", nil, "--batch", "40")
	if err != nil {
		return err
	}
	defer p.Kill()
	code, err := p.Wait()
	if err != nil {
		return err
	}
	if code != clierr.ExitDone {
		return fmt.Errorf("%w: worker-C ended with %d: %v", clierr.ErrDemo, code, d.ledger.otherOutput())
	}
	return nil
}

// verify checks the store and compares it with the ledger.
func (d *demo) verify(ctx context.Context) error {
	st, err := d.s.Inspect(ctx, holdfast.InspectOptions{Orphans: true})
	if err != nil {
		return err
	}
	r, err := d.sess.Engine.Verify(ctx, d.sess.Dir, d.sess.Options(), holdfast.VerifyOptions{})
	if err != nil {
		return err
	}
	d.result.Revision, d.result.Faults = st.Revision, len(r.Faults)
	d.result.Acked = st.Queues[demoQueue].Counters.Completed
	if !r.OK {
		return fmt.Errorf("%w: verify found %s", clierr.ErrDemo, display.Plural(int64(len(r.Faults)), "fault"))
	}
	if !st.Complete() {
		return fmt.Errorf("%w: the queue is not complete", clierr.ErrDemo)
	}
	d.result.verdict, err = d.ledger.check(d.result.Acked)
	if err != nil {
		return err
	}
	d.narrate("   Verify: the store has no fault. The ledger: %d sent, %d acked, none lost, none altered,", d.result.Messages, d.result.Acked)
	d.narrate("   none acked twice. The final status:")
	if !d.sess.JSON {
		status.Print(ctx, d.sess, st)
	}
	return nil
}
