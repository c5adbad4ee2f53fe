//go:build unix

package demo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/supervise"
	"example.com/holdfast/internal/clock"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

const (
	uploadQueue = "uploads"

	// The demo has more kills than the ten that fail a job without steps.
	demoChunks = 40
	demoKills  = 12
)

// An upload is a job that is killed again and again. Its workers print "sent N"
// for each chunk.
type upload struct {
	Chunks   int `json:"chunks"`
	Kills    int `json:"kills"`
	Repeated int `json:"repeated"` // chunks that were sent again

	sent map[int]int // by chunk, counting from 1
}

func (d *demo) resume(ctx context.Context) error {
	d.heading("Resume a long job")
	u := &d.result.Upload
	*u = upload{Chunks: demoChunks, Kills: demoKills}
	if err := u.run(ctx, d.s, d.sess.Dir); err != nil {
		return err
	}
	d.narrate("An upload of %d chunks was killed %d times. Each chunk is a step, so every new worker continued where the last one died. "+
		"Chunks sent again: %d, at most one for each kill.", u.Chunks, u.Kills, u.Repeated)
	return nil
}

// run enqueues the job and checks that it completes despite the kills. It needs at
// least three chunks for each worker.
func (u *upload) run(ctx context.Context, s queue.Store, dir string) error {
	if _, err := queue.New[int](s, uploadQueue).Enqueue(ctx, u.Chunks, queue.EnqueueOptions{}); err != nil {
		return err
	}
	u.sent = map[int]int{}
	for i := range u.Kills {
		if err := u.work(ctx, dir, (i+1)*u.Chunks/(u.Kills+1)); err != nil {
			return err
		}
	}
	if err := u.work(ctx, dir, 0); err != nil {
		return err
	}
	status, err := s.Status(ctx, queue.StatusOptions{Queues: []string{uploadQueue}})
	if err != nil {
		return err
	}
	completed := status.Queues[uploadQueue].Counters.Completed
	if completed != 1 || len(u.sent) != u.Chunks || u.Repeated > u.Kills {
		return fmt.Errorf("%w: the upload completed %d times, sent %d of %d chunks and repeated %d in %d kills",
			clierr.ErrDemo, completed, len(u.sent), u.Chunks, u.Repeated, u.Kills)
	}
	return nil
}

// work runs one worker. Unless stallAt is 0, it kills the worker at a random
// moment after its first step. The worker hangs in chunk stallAt, so that it
// cannot finish early however late the signal comes.
func (u *upload) work(ctx context.Context, dir string, stallAt int) error {
	var other []string
	lines := 0
	killAfter := 2 + rand.N(2)
	due := make(chan struct{})
	p, err := supervise.StartChild([]string{"demo-worker", "--dir", dir, "--upload", "--stall-at", fmt.Sprint(stallAt)}, func(line string) {
		var chunk int
		if _, err := fmt.Sscanf(line, "sent %d", &chunk); err != nil {
			other = append(other, line)
			return
		}
		if u.sent[chunk] > 0 {
			u.Repeated++
		}
		u.sent[chunk]++
		lines++
		if lines == killAfter && stallAt != 0 {
			close(due)
		}
	})
	if err != nil {
		return err
	}
	defer p.Kill()
	select {
	case <-due:
		return errors.Join(clock.Sleep(ctx, rand.N(demoWork)), p.Kill())
	case <-ctx.Done():
		return ctx.Err()
	case <-p.Done:
	}
	code, err := p.Wait()
	if err == nil && (code != clierr.ExitDone || stallAt != 0) {
		return fmt.Errorf("%w: the upload's worker exited with code %d: %v", clierr.ErrDemo, code, other)
	}
	return err
}

// upload is the worker's side.
func (w *demoWorker) upload(ctx context.Context, sess *session.Session) error {
	ctx, cancel := context.WithTimeout(ctx, demoTimeout) // in case the demo has died
	defer cancel()
	send := func(ctx context.Context, chunk int) (etag string, _ error) {
		sess.Printf("sent %d\n", chunk)
		if err := sess.Out.Flush(); err != nil {
			return "", err
		}
		if chunk == w.stallAt {
			<-ctx.Done()
			return "", ctx.Err()
		}
		return hashOf(fmt.Append(nil, chunk)), nil
	}
	handle := func(ctx context.Context, m *worker.Job[int]) error {
		for chunk := 1; chunk <= m.Value; chunk++ {
			_, err := worker.Step(ctx, fmt.Sprint("chunk-", chunk), func(ctx context.Context) (string, error) { return send(ctx, chunk) })
			if err != nil {
				return err
			}
		}
		return nil
	}
	o := sess.Options()
	o.OnDeadOwner = holdfast.AutoRecover // a kill may interrupt a commit
	return sess.With(ctx, sess.Engine.Open, o, func(s session.Store) error {
		_, err := worker.RunUntilIdle(ctx, queue.New[int](s, uploadQueue), handle, worker.Options{Logger: slog.New(slog.DiscardHandler)})
		return err
	})
}
