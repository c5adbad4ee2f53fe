//go:build unix

package status

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

func TestWait(t *testing.T) {
	s := clitest.NewStore(t)
	if st := clitest.Decode[Line](t, s.Must("wait", "--json")); len(st.Queues) != 0 || !st.Confirmed {
		t.Errorf("an empty store: %+v", st)
	}
	c := s.Claimed("chat", "m", "none")
	s.Must("enqueue", "mail", "1", "--id", "later", "--delay", "1h")
	for _, args := range [][]string{{"wait"}, {"wait", "mail"}, {"wait", "chat", "--ignore-scheduled"}} {
		got := s.Run(append(args, "--timeout", "1ms", "--json")...)
		if st := clitest.Decode[Line](t, got.Out); got.Code != clierr.ExitNothing || clitest.Decode[session.ErrorLine](t, got.Err).Code != "timed_out" || len(args) == 1 && len(st.Queues) != 2 {
			t.Errorf("%q: %+v", args, got)
		}
	}
	for _, try := range []struct{ args, want string }{
		{"wait", "holdfast reap --dir "},
		{"wait chat", "holdfast reap chat --dir "},
		{"wait chat mail", "holdfast reap chat mail --dir "},
		{"wait mail", "holdfast status mail --dir "},
	} {
		got := s.Run(append(strings.Fields(try.args), "--timeout", "1ms")...)
		if got.Code != clierr.ExitNothing || !strings.HasSuffix(got.Err, ": "+try.want+s.Dir+"\n") || !strings.HasPrefix(got.Out, "QUEUE ") {
			t.Errorf("%s: %+v", try.args, got)
		}
	}
	s.Must("wait", "mail", "--ignore-scheduled", "--timeout", "60s")
	s.Must("ack", c.Receipt)
	if st := clitest.Decode[Line](t, s.Must("wait", "chat", "--json", "--timeout", "60s")); !st.Queues["chat"].Complete {
		t.Errorf("complete: %+v", st)
	}
}

// A lateStore becomes complete just as the wait times out.
type lateStore struct{ session.FileStore }

func (*lateStore) Close() error { return nil }

func (*lateStore) Wait(ctx context.Context, _ queue.WaitOptions) (queue.Status, error) {
	<-ctx.Done()
	return queue.Status{}, ctx.Err()
}

func (*lateStore) Inspect(context.Context, filestore.InspectOptions) (filestore.Inspection, error) {
	return filestore.Inspection{Status: queue.Status{Confirmed: true}}, nil
}

// The exit code must agree with the final status that is printed.
func TestWaitCompletesAtTimeout(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(&lateStore{})}
	if st := clitest.Decode[Line](t, s.Must("wait", "--timeout", "1ms", "--json")); !st.Confirmed {
		t.Errorf("%+v", st)
	}
}

func TestInterruptedWaitIsReported(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	ctx, interrupt := context.WithCancel(t.Context())
	got := make(chan clitest.Result)
	go func() { got <- s.FeedFrom(ctx, strings.NewReader(""), "wait") }()
	interrupt()
	if a := <-got; a.Code != clierr.ExitIO || !strings.HasSuffix(a.Err, ": stopped waiting\n") {
		t.Errorf("%+v", a)
	}
}

// A waiting process is woken by the ack of another.
func TestWaitIsWokenByAnotherProcess(t *testing.T) {
	s := clitest.NewStore(t)
	c := s.Claimed("chat", "m", "none")
	out, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := clitest.Command(s.Dir, "wait", "chat", "--json", "--timeout", "60s")
	cmd.Stdout, cmd.Stderr = w, os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	waitUntilWatching(t, cmd.Process.Pid)
	s.Must("ack", c.Receipt)
	var st Line
	if err := json.NewDecoder(out).Decode(&st); err != nil {
		t.Error(err)
	}
	if err := cmd.Wait(); err != nil || !st.Queues["chat"].Complete || st.Queues["chat"].Counters.Completed != 1 {
		t.Errorf("%v, %+v", err, st)
	}
}
