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

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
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

// nextCommands is what the demo suggests trying next.
var nextCommands = []string{
	`holdfast init --store my-store`,
	`holdfast enqueue jobs '{"hello":"world"}' --store my-store`,
	`holdfast work jobs --until-complete --store my-store -- sh -c 'cat; echo'`,
	`holdfast serve --store my-store`,
}

// Command returns the demo command.
func Command(sess *session.Session) *cobra.Command {
	var keep bool
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Kill workers and show that no message is lost",
		Long: `Enqueue sample messages, kill one worker while it handles a message and another
while it commits, then recover and finish the queue. The workers' own logs show
whether any message was lost, altered or completed twice. Then kill a long job
twelve times, and show that it resumes.

The demo takes a few seconds. It creates a temporary store under --dir, $TMPDIR
or the current directory, and removes it afterwards.`,
		Example: `  holdfast demo
  holdfast demo --keep`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), demoTimeout)
			defer cancel()
			root, err := demoRoot(sess)
			if err != nil {
				return clierr.With(fmt.Errorf("cannot create the demo store: %w", err), clierr.Details{
					External: true, Advice: "pass an existing, writable directory as --dir",
				})
			}
			sess.Dir = root
			d := &demo{sess: sess, ledger: newLedger()}
			err = d.run(ctx)
			if err != nil && cmd.Context().Err() != nil {
				err = &clierr.StoppedError{Text: "the demo was interrupted"}
			}
			if !keep {
				err = errors.Join(err, os.RemoveAll(root))
			} else {
				d.result.Dir = root
				d.suggest("The demo store was kept. To inspect it:", sess.Suggest("holdfast status {store}"))
			}
			if err == nil {
				d.suggest("Next, try a queue of your own. If you have not installed the holdfast command, run this in the repository:", "go install ./cmd/holdfast")
				d.suggest("Then enqueue a message, process it and open the dashboard:", nextCommands...)
				d.suggest("To use Holdfast from Go, read docs/guides/getting-started.md.")
			}
			d.result.OK = err == nil
			if sess.JSON {
				sess.PrintJSON(d.result)
			}
			if cmd.Context().Err() != nil {
				return err
			}
			return clierr.With(err, clierr.Details{Run: "holdfast demo --keep"})
		},
	}
	cmd.Flags().BoolVar(&keep, "keep", false, "keep the temporary store")
	return cmd
}

// demoRoot creates the temporary directory. It tries several parents: the
// system default is unusable on Android, and TMPDIR may be unset or read-only.
func demoRoot(sess *session.Session) (string, error) {
	parents := []string{sess.Dir}
	if sess.Dir == "" {
		parents = []string{sess.Env("TMPDIR"), os.TempDir(), "."}
		if runtime.GOOS == "android" {
			parents[1] = ""
		}
	}
	var errs []error
	for _, parent := range parents {
		if parent == "" {
			continue
		}
		root, err := os.MkdirTemp(parent, "holdfast-demo-")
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
	steps  int // headings printed so far
}

// demoResult is the JSON output of demo.
type demoResult struct {
	OK        bool   `json:"ok"`
	Messages  int    `json:"messages"`
	Bytes     int    `json:"bytes"`
	Completed uint64 `json:"completed"`
	verdict
	KilledInMessage string  `json:"killed_in_message"` // the ID
	KilledInCommit  int     `json:"killed_in_commit"`  // the pid
	Probes          int     `json:"probes"`            // probes until one hit a commit
	Requeued        int     `json:"requeued"`          // messages of the dead workers
	Upload          upload  `json:"upload"`
	Faults          int     `json:"faults"`
	Revision        uint64  `json:"revision"`
	Seconds         float64 `json:"seconds"`
	Dir             string  `json:"dir,omitempty"`
}

// run creates the store and runs each step.
func (d *demo) run(ctx context.Context) error {
	start := time.Now()
	o := d.sess.Options()
	o.OnDeadOwner = holdfast.Stop // make recovery a visible step
	return session.Use(ctx, d.sess.Engine.Create, d.sess.Dir, o, func(s session.FileStore) error {
		d.s = s
		for _, step := range []func(context.Context) error{d.fill, d.killInMessage, d.killInCommit, d.recover, d.lateAck, d.finish, d.resume, d.verify} {
			if err := step(ctx); err != nil {
				return err
			}
		}
		d.result.Seconds = time.Since(start).Seconds()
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
	d.paragraph("", "This demo kills worker processes with SIGKILL, then checks that no message was lost.")
	d.heading("Fill a queue")
	d.narrate("Enqueued %d chat messages in %s.", len(ms), d.sess.Dir)
	return nil
}

// finish drains the queue with a new worker process.
func (d *demo) finish(ctx context.Context) error {
	d.heading("Finish the queue")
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
		return fmt.Errorf("%w: worker C exited with code %d: %v", clierr.ErrDemo, code, d.ledger.otherOutput())
	}
	d.narrate("Worker C completed the remaining messages.")
	return nil
}

// verify checks the store and compares it with the ledger.
func (d *demo) verify(ctx context.Context) error {
	st, err := d.s.Inspect(ctx, filestore.InspectOptions{})
	if err != nil {
		return err
	}
	r, err := d.sess.Engine.Verify(ctx, d.sess.Dir, d.sess.Options(), filestore.VerifyOptions{})
	if err != nil {
		return err
	}
	d.result.Revision = st.Revision
	d.result.Faults = len(r.Faults)
	d.result.Completed = st.Queues[demoQueue].Counters.Completed
	if !r.OK {
		return fmt.Errorf("%w: verify found %s", clierr.ErrDemo, display.Plural(int64(len(r.Faults)), "fault"))
	}
	if !st.Complete() {
		return fmt.Errorf("%w: the queue still has unfinished messages", clierr.ErrDemo)
	}
	d.result.verdict, err = d.ledger.check(d.result.Completed)
	if err != nil {
		return err
	}
	d.print("\n")
	d.paragraph("PASS: ", fmt.Sprintf("%d enqueued, %d completed, %d lost, %d altered, %d completed twice.",
		d.result.Messages, d.result.Completed, d.result.Lost, d.result.Altered, d.result.CompletedTwice))
	return nil
}
