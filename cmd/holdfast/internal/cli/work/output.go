//go:build unix

package work

import (
	"bytes"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// asFile returns a file through which a child process can write to w. flush
// waits until everything has reached w.
func asFile(w io.Writer) (f *os.File, flush func(), err error) {
	inner := w
	if l, ok := w.(*session.LockedWriter); ok {
		inner = l.W
	}
	if f, ok := inner.(*os.File); ok {
		return f, func() {}, nil
	}
	r, f, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	var copying sync.WaitGroup
	copying.Go(func() { io.Copy(w, r); r.Close() })
	return f, func() { f.Close(); copying.Wait() }, nil
}

func sameFile(a, b *os.File) bool {
	x, errA := a.Stat()
	y, errB := b.Stat()
	return errA == nil && errB == nil && os.SameFile(x, y)
}

// A logQueue is a writer that never blocks. The worker logs from the goroutine
// that renews leases, so a stalled reader of stderr would let them expire.
type logQueue struct {
	lines   chan []byte // nil ends the log
	dropped atomic.Int64
}

func (q *logQueue) Write(line []byte) (int, error) {
	select {
	case q.lines <- bytes.Clone(line):
	default:
		q.dropped.Add(1)
	}
	return len(line), nil
}

// workLog returns the worker's logger. flush writes what is queued and ends it.
func workLog(sess *session.Session, w config) (log *slog.Logger, flush func()) {
	o := &slog.HandlerOptions{Level: slog.LevelInfo}
	o.ReplaceAttr = func(_ []string, attr slog.Attr) slog.Attr {
		// The worker would report its own drain limit, which is turned off.
		if attr.Equal(slog.Duration("delay", w.options.Drain)) {
			return slog.Duration("delay", w.drain)
		}
		return attr
	}
	if w.verbose {
		o.Level = slog.LevelDebug
	}
	logTo := func(w io.Writer) *slog.Logger {
		if sess.JSON {
			return slog.New(slog.NewJSONHandler(w, o))
		}
		return slog.New(slog.NewTextHandler(w, o))
	}
	q := &logQueue{lines: make(chan []byte, 10000)}
	var writing sync.WaitGroup
	writing.Go(func() {
		for line := <-q.lines; line != nil; line = <-q.lines {
			sess.Stderr.Write(line)
			if n := q.dropped.Swap(0); n > 0 {
				logTo(sess.Stderr).Warn("log lines dropped: stderr is read too slowly", "lines", n)
			}
		}
	})
	return logTo(q), sync.OnceFunc(func() { q.lines <- nil; writing.Wait() })
}
