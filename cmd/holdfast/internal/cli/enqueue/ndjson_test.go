//go:build unix

package enqueue

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/queue"
)

// A tape generates n lines on demand.
type tape struct {
	n, next int
	line    func(i int) string
	rest    string
}

func (r *tape) Read(p []byte) (int, error) {
	for r.rest == "" {
		if r.next == r.n {
			return 0, io.EOF
		}
		r.rest = r.line(r.next)
		r.next++
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func TestStreamCommitsBoundedChunks(t *testing.T) {
	for _, try := range []struct {
		name string
		n    int
		line func(i int) string
	}{
		{"small", 50_000, func(i int) string { return fmt.Sprintf("{\"n\":%d}\n", i) }},
		{"large", 300, func(i int) string { return `"` + strings.Repeat("x", 40_000) + "\"\n" }},
		{"huge", 6, func(i int) string { return `"` + strings.Repeat("x", 3<<20) + "\"\n" }},
	} {
		t.Run(try.name, func(t *testing.T) {
			f := &clitest.FakeStore{}
			s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(f)}
			got := s.FeedFrom(t.Context(), &tape{n: try.n, line: try.line}, "enqueue", "chat", "--ndjson")
			if got.Code != 0 || f.Accepted() != try.n {
				t.Fatalf("exit %d, %d of %d accepted: %s", got.Code, f.Accepted(), try.n, got.Err)
			}
			if want := fmt.Sprintf("enqueued %d messages in chat\n", try.n); got.Out != want {
				t.Errorf("got %q, want %q", got.Out, want)
			}
			limit := 0
			for _, b := range f.Batches {
				limit = max(limit, b)
			}
			if limit > chunkMessages || f.MaxBytes > max(chunkBytes, len(try.line(0))) {
				t.Errorf("a chunk of %d messages, one of %d bytes", limit, f.MaxBytes)
			}
			if try.name == "small" && len(f.Batches) > 2*try.n/chunkMessages {
				t.Errorf("%d commits for %d messages", len(f.Batches), try.n)
			}
		})
	}
}

func TestLineReaderSkipsLongLines(t *testing.T) {
	in := "1\n\n" + strings.Repeat("x", 11) + "\n" + strings.Repeat("y", 10) + "\r\n" + strings.Repeat("z", 1<<20) + "\nlast"
	ch := make(chan line)
	go readLines(t.Context(), strings.NewReader(in), 10, ch)
	var got []string
	for l := range ch {
		if cap(l.text) > 64 {
			t.Errorf("line %d: %d bytes are buffered", l.number, cap(l.text))
		}
		got = append(got, fmt.Sprintf("%d %s %v", l.number, l.text, l.tooLong))
	}
	want := []string{"1 1 false", "2  false", "3  true", "4 yyyyyyyyyy false", "5  true", "6 last false"}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBadLinesAreReportedAndSkipped(t *testing.T) {
	s := clitest.NewStore(t)
	long := `"` + strings.Repeat("x", MaxPayload) + `"`
	got := s.Feed("1\n\n{\"a\":\n  \t\n2\n"+long+"\n\xff\n3", "enqueue", "chat", "--ndjson", "--json")
	if got.Code != clierr.ExitUsage || len(clitest.Lines(got.Out)) != 3 {
		t.Fatalf("exit %d, out %q, err %q", got.Code, got.Out, got.Err)
	}
	want := map[int]string{3: "invalid_payload", 6: "too_large", 7: "invalid_payload"}
	for _, text := range clitest.Lines(got.Err) {
		l := clitest.Decode[session.ErrorLine](t, text)
		if want[l.Line] != l.Code {
			t.Errorf("line %d: %s", l.Line, text)
		}
		delete(want, l.Line)
	}
	if len(want) != 0 {
		t.Errorf("not reported: %v", want)
	}
	if st := clitest.Decode[status.Line](t, s.Must("status", "--json")); st.Queues["chat"].Pending != 3 {
		t.Errorf("pending: %+v", st.Queues["chat"])
	}
	if got := s.Feed("1\nx\n", "enqueue", "chat", "--ndjson"); got.Out != "enqueued 1 message in chat; 1 line refused\n" {
		t.Errorf("text output: %q", got.Out)
	}
}

func TestFullStoreEndsTheStream(t *testing.T) {
	f := &clitest.FakeStore{}
	f.OnBatch = func(ms []queue.Message) error {
		if len(f.Batches) < 2 {
			return nil
		}
		return &queue.BatchError{Refused: []queue.Refusal{{Index: 7, Err: queue.ErrFull}}}
	}
	s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(f)}
	got := s.FeedFrom(t.Context(), &tape{n: 5000, line: func(int) string { return "1\n" }}, "enqueue", "chat", "--ndjson", "--json")
	l := clitest.Decode[session.ErrorLine](t, got.Err)
	if got.Code != clierr.ExitRefused || l.Code != "full" || l.Accepted == nil || *l.Accepted != int64(f.Accepted()) || len(clitest.Lines(got.Err)) != 1 {
		t.Errorf("exit %d, %s", got.Code, got.Err)
	}
}

func TestUncertainChunkIsResolved(t *testing.T) {
	for _, try := range []struct {
		name      string
		committed bool
		resolve   error
		exit      int
		code      string
		accepted  int64
	}{
		{"happened", true, nil, clierr.ExitDone, "resolved", 5},
		{"not committed", false, nil, clierr.ExitIO, "io", 2},
		{"unresolved", false, errors.New("the lock is taken"), clierr.ExitOperator, "uncertain", 2},
	} {
		t.Run(try.name, func(t *testing.T) {
			f := &clitest.FakeStore{OnResolve: func() (bool, error) { return try.committed, try.resolve }}
			f.OnBatch = func(ms []queue.Message) error {
				if string(ms[0].Payload) == "3" {
					return &queue.UncertainError{Revision: 2, Err: syscall.EIO}
				}
				return nil
			}
			big := `"` + strings.Repeat("x", chunkBytes) + `"` // needs its own chunk
			s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(f)}
			got := s.Feed("1\n"+big+"\n3\n4\n5\n", "enqueue", "chat", "--ndjson", "--json")
			note := clitest.Decode[map[string]any](t, got.Err)
			if got.Code != try.exit || note["code"] != try.code || int64(len(clitest.Lines(got.Out))) != try.accepted {
				t.Errorf("exit %d, %d lines, %s", got.Code, len(clitest.Lines(got.Out)), got.Err)
			}
			if try.exit != clierr.ExitDone && note["accepted"] != float64(try.accepted) {
				t.Errorf("reported %v accepted, want %d", note["accepted"], try.accepted)
			}
		})
	}
}

func TestInterruptedStreamReportsProgress(t *testing.T) {
	s := clitest.NewStore(t)
	s.RealTimers = true
	ctx, interrupt := context.WithCancel(t.Context())
	in, feed := io.Pipe()
	defer feed.Close()
	got := make(chan clitest.Result)
	go func() { got <- s.FeedFrom(ctx, in, "enqueue", "chat", "--ndjson", "--json") }()
	fmt.Fprint(feed, "1\n2\n\n3\n") // no end of input: the command waits for more
	pending := func() uint64 {
		return clitest.Decode[status.Line](t, s.Must("status", "chat", "--json")).Queues["chat"].Pending
	}
	clitest.Within(t, "a pause in the input commits the lines so far", func() bool { return pending() >= 3 })
	interrupt()
	a := <-got
	l := clitest.Decode[session.ErrorLine](t, a.Err)
	if a.Code != clierr.ExitIO || l.Code != "cancelled" || l.Accepted == nil || *l.Accepted != 3 || len(clitest.Lines(a.Out)) != 3 {
		t.Errorf("%+v", a)
	}
	if !strings.Contains(l.Error, "3 messages accepted, up to line 4") {
		t.Errorf("%q", l.Error)
	}
}

// Once the linger timer fires, the chunk is committed even if more input is
// ready.
func TestSteadyStreamIsCommitted(t *testing.T) {
	lines := make(chan line, 1)
	lines <- line{number: 2, text: []byte("2")}
	lingered := make(chan time.Time, 1)
	lingered <- time.Time{}
	f := &stream{chunk: []queue.Message{{Payload: []byte("1")}}, linger: lingered}
	if _, _, idle := f.nextLine(t.Context(), lines); !idle {
		t.Error("read another line after the linger timer fired")
	}
	f.reset()
	if l, more, idle := f.nextLine(t.Context(), lines); idle || !more || l.number != 2 {
		t.Errorf("an empty chunk: %v, %v, %v", l, more, idle)
	}
}
