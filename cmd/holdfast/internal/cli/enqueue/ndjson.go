//go:build unix

package enqueue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

// Limits per commit. A larger message gets a commit of its own.
const (
	chunkMessages = 1000
	chunkBytes    = 1 << 20
)

// chunkLinger is how long the first message of a chunk waits for more before the
// chunk is committed.
const chunkLinger = 100 * time.Millisecond

// A stream enqueues NDJSON lines in chunks.
type stream struct {
	sess     *session.Session
	s        session.Store
	queue    string
	template queue.Message // fields shared by all messages
	envelope bool          // lines have options too

	chunk  []queue.Message
	lines  []int // line number of each message in chunk
	bytes  int
	linger <-chan time.Time // fires when chunk is due; nil if it is empty

	accepted int64
	kept     int64 // accepted as duplicates
	refused  int64
	last     int // the last line that was accepted
}

func enqueueStream(ctx context.Context, sess *session.Session, q string, flags enqueueFlags) error {
	in, err := openInput(sess, flags.file)
	if err != nil {
		return err
	}
	defer in.Close()
	return sess.WithStore(ctx, func(s session.Store) error {
		f := stream{sess: sess, s: s, queue: q, template: flags.Message, envelope: flags.envelope}
		lines := make(chan line)
		reading, stop := context.WithCancel(ctx)
		defer stop()
		go readLines(reading, in, MaxPayload, lines)
		err := f.run(ctx, lines)
		f.progress(true)
		if err != nil {
			err = fmt.Errorf("stopped: %s accepted, up to line %d: %w", display.Plural(f.accepted, "message"), f.last, err)
			return clierr.With(err, clierr.Details{Queue: q, Accepted: &f.accepted})
		}
		if !sess.JSON {
			sess.Printf("enqueued %s in %s", display.Plural(f.accepted-f.kept, "message"), q)
			if f.kept > 0 {
				sess.Printf("; %s skipped", display.Plural(f.kept, "duplicate"))
			}
			if f.refused > 0 {
				sess.Printf("; %s refused", display.Plural(f.refused, "line"))
			}
			sess.Printf("\n")
		}
		return nil
	})
}

// run consumes lines until EOF or cancellation.
func (f *stream) run(ctx context.Context, lines <-chan line) error {
	for {
		l, more, idle := f.nextLine(ctx, lines)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case idle:
			if err := f.flush(ctx); err != nil {
				return err
			}
		case !more:
			return f.flush(ctx)
		case l.err != nil:
			return errors.Join(f.flush(ctx), l.err)
		default:
			if err := f.add(ctx, l); err != nil {
				return err
			}
		}
	}
}

// nextLine waits for a line or the linger timer. The timer has priority, so
// that steady input cannot delay a commit.
func (f *stream) nextLine(ctx context.Context, lines <-chan line) (l line, more, idle bool) {
	select {
	case <-f.linger:
		return l, false, true
	default:
	}
	select {
	case l, more = <-lines:
		return l, more, false
	case <-f.linger:
		return l, false, true
	case <-ctx.Done():
		return l, false, false
	}
}

// add puts a line into the chunk, and commits the chunk when it is full.
func (f *stream) add(ctx context.Context, l line) error {
	if l.blank() {
		return nil
	}
	m, err := l.message(f.template, f.envelope)
	if err != nil {
		f.refuse(l.number, err)
		return nil
	}
	if len(f.chunk) > 0 && f.bytes+len(l.text) > chunkBytes {
		if err := f.flush(ctx); err != nil {
			return err
		}
	}
	if len(f.chunk) == 0 {
		f.linger = f.sess.After(chunkLinger)
	}
	f.chunk = append(f.chunk, m)
	f.lines = append(f.lines, l.number)
	f.bytes += len(l.text)
	if len(f.chunk) == chunkMessages || f.bytes >= chunkBytes {
		return f.flush(ctx)
	}
	return nil
}

func (f *stream) refuse(number int, err error) {
	f.refused++
	f.sess.Report(clierr.With(nameJSONField(err), clierr.Details{Queue: f.queue, Line: number}))
}

// flush commits the chunk. It reports and drops invalid or duplicate messages
// and retries the rest. Any other error ends the stream. A full queue does so
// after the messages that fit, because a chunk may be larger than its cap.
func (f *stream) flush(ctx context.Context) error {
	var full error
	for len(f.chunk) > 0 {
		stop := f.sess.WatchLock(ctx)
		done, err := f.s.EnqueueBatch(ctx, f.queue, f.chunk)
		stop()
		uncertain := errors.Is(err, queue.ErrUncertain)
		done, err = ops.Result(ctx, f.s, done, err)
		if uncertain && err == nil {
			f.sess.Note("resolved", "lines %d to %d were enqueued despite an error during the commit", f.lines[0], f.lines[len(f.lines)-1])
		}
		var batch *queue.BatchError
		switch {
		case err == nil:
			f.accept(done)
			return full
		case !errors.As(err, &batch) || len(batch.Refused) == 0:
			return clierr.With(err, clierr.Details{Line: f.lines[0]})
		}
		if at := slices.IndexFunc(batch.Refused, func(r queue.Refusal) bool { return errors.Is(r.Err, queue.ErrQueueFull) }); at >= 0 {
			first := batch.Refused[at]
			full = clierr.With(first.Err, clierr.Details{Line: f.lines[first.Index]})
			f.chunk = f.chunk[:first.Index]
			f.lines = f.lines[:first.Index]
			continue
		}
		if err := f.drop(batch); err != nil {
			return err
		}
	}
	f.reset()
	return full
}

func (f *stream) accept(done []queue.Enqueued) {
	f.accepted += int64(len(f.chunk))
	f.last = f.lines[len(f.lines)-1]
	for _, e := range done {
		if e.Kept {
			f.kept++
		}
	}
	if f.sess.JSON {
		for i, e := range done {
			printEnqueued(f.sess, e, f.lines[i])
		}
		f.sess.Flush()
	} else {
		for _, e := range done {
			f.sess.RecordChange("accepted", e.Queue+" "+e.ID)
		}
	}
	f.reset()
	f.progress(false)
}

// drop takes the refused messages out of the chunk.
func (f *stream) drop(batch *queue.BatchError) error {
	refused := map[int]error{}
	for _, r := range batch.Refused {
		if !errors.Is(r.Err, queue.ErrInvalid) && !errors.Is(r.Err, queue.ErrDuplicate) && !errors.Is(r.Err, queue.ErrFlowFailed) {
			return clierr.With(r.Err, clierr.Details{Line: f.lines[r.Index]})
		}
		refused[r.Index] = r.Err
	}
	chunk, lines := f.chunk, f.lines
	f.reset()
	for i, m := range chunk {
		if err := refused[i]; err != nil {
			f.refuse(lines[i], err)
			continue
		}
		f.chunk = append(f.chunk, m)
		f.lines = append(f.lines, lines[i])
		f.bytes += len(m.Payload)
	}
	return nil
}

// reset starts a new chunk. It does not reuse the slices, which may still be
// referenced.
func (f *stream) reset() {
	f.chunk = nil
	f.lines = nil
	f.bytes = 0
	f.linger = nil
}

// progress updates or clears the progress line on a terminal.
func (f *stream) progress(end bool) {
	if f.sess.JSON || !f.sess.IsTerminal(f.sess.Stderr) {
		return
	}
	if end {
		fmt.Fprint(f.sess.Stderr, "\r\x1b[K")
		return
	}
	fmt.Fprintf(f.sess.Stderr, "\r%d accepted, %d refused", f.accepted, f.refused)
}
