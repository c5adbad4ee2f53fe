//go:build unix

package session_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/consume"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

func TestOperandsContinueAfterErrors(t *testing.T) {
	s := clitest.NewStore(t)
	s.MustFeed("1\n2\n3\n", "enqueue", "chat", "--ndjson")
	var receipts []string
	for _, l := range clitest.Lines(s.Must("claim", "chat", "-n", "3", "--json")) {
		receipts = append(receipts, clitest.Decode[clitest.ClaimLine](t, l).Receipt)
	}
	s.Must("ack", receipts[0])
	got := s.Run("ack", receipts[1], receipts[0], receipts[2], "--json")
	if got.Code != clierr.ExitRefused || len(clitest.Lines(got.Out)) != 2 || len(clitest.Lines(got.Err)) != 1 {
		t.Errorf("exit %d, %q, %q", got.Code, got.Out, got.Err)
	}
	if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Code != "gone" || l.Receipt != receipts[0] || l.Queue != "chat" {
		t.Errorf("%+v", l)
	}
	// 2 is worse than 5.
	if got := s.Run("ack", receipts[0], "nonsense", receipts[0]); got.Code != clierr.ExitUsage || len(clitest.Lines(got.Err)) != 3 {
		t.Errorf("exit %d, %q", got.Code, got.Err)
	}
}

func TestManyReceiptsKeepTheirOrder(t *testing.T) {
	const n = 300
	s := clitest.NewStore(t)
	s.MustFeed(strings.Repeat("1\n", 3*n), "enqueue", "chat", "--ndjson")
	for _, command := range [][]string{{"release"}, {"ack"}, {"retry"}, {"fail", "--error", "x"}} {
		var receipts, ids []string
		for _, l := range clitest.Lines(s.Must("claim", "chat", "-n", fmt.Sprint(n), "--json")) {
			c := clitest.Decode[clitest.ClaimLine](t, l)
			receipts, ids = append(receipts, c.Receipt), append(ids, c.ID)
		}
		got := clitest.Lines(s.Must(append(append(command, receipts...), "--json")...))
		for i, l := range got {
			if clitest.Decode[consume.SettledLine](t, l).ID != ids[i] {
				t.Fatalf("%s: result %d does not match operand %d", command[0], i, i)
			}
		}
		if len(got) != n {
			t.Errorf("%s: %d results", command[0], len(got))
		}
	}
	got := len(clitest.Lines(s.Must("reprocess", "--all")))
	if got != n {
		t.Errorf("reprocess: %d results, want %d", got, n)
	}
}

func fakeReceipts(n int) (receipts []string) {
	for i := range n {
		receipts = append(receipts, fmt.Sprintf("s:chat:m%d:g.0:1", i))
	}
	return receipts
}

func TestOperandsAreBounded(t *testing.T) {
	// This deadlocks if fewer operands run concurrently.
	f := &clitest.AckStore{Together: session.MaxConcurrent, Gate: make(chan struct{})}
	s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(f)}
	if got := clitest.Lines(s.Must(append([]string{"ack"}, fakeReceipts(1000)...)...)); len(got) != 1000 || got[999] != "completed chat m999" {
		t.Errorf("%d results", len(got))
	}
	if f.Peak != session.MaxConcurrent {
		t.Errorf("%d concurrent calls, want %d", f.Peak, session.MaxConcurrent)
	}
}

func TestTheSameReceiptTwiceIsSettledInOrder(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m")
	r := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "chat", "--json")).Receipt
	if got := fmt.Sprint(session.GroupByKey([]session.Operand{{Key: "a"}, {Key: "b"}, {Key: "a"}})); got != "[[0 2] [1]]" {
		t.Errorf("groups: %s", got)
	}
	got := s.Run("ack", r, r, r[len(r)-12:])
	if got.Out != "completed chat m\n" || len(clitest.Lines(got.Err)) != 2 || got.Code != clierr.ExitRefused {
		t.Errorf("%+v", got)
	}
}

func TestInterruptedOperandsAreOneLine(t *testing.T) {
	for _, try := range []struct {
		gone string // a message that is refused
		want string
	}{
		{"", "stopped: 18 of 500 completed, 482 not tried"},
		{"m3", "stopped: 17 of 500 completed, 1 refused, 482 not tried"},
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		var settled int
		var mu sync.Mutex
		f := &clitest.AckStore{}
		f.OnAck = func(r queue.Receipt) error {
			mu.Lock()
			defer mu.Unlock()
			if settled == 18 {
				interrupt()
				return context.Canceled
			}
			settled++
			if r.ID == try.gone {
				return &queue.LostError{Queue: r.Queue, ID: r.ID, Attempt: 1, Reason: "acked", Err: queue.ErrGone}
			}
			return nil
		}
		if try.gone != "" { // the refused ack is in the same commit
			f.OnAck = func(r queue.Receipt) error {
				var i int
				fmt.Sscanf(r.ID, "m%d", &i)
				switch {
				case r.ID == try.gone:
					return &queue.LostError{Queue: r.Queue, ID: r.ID, Attempt: 1, Reason: "acked", Err: queue.ErrGone}
				case i >= 18:
					return context.Canceled
				}
				return nil
			}
		}
		s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(f)}
		got := s.FeedFrom(ctx, strings.NewReader(""), append([]string{"ack"}, fakeReceipts(500)...)...)
		interrupt()
		rows := clitest.Lines(got.Err)
		if got.Code != clierr.ExitIO || rows[len(rows)-1] != "holdfast: /fake: "+try.want || try.gone == "" && len(rows) != 1 {
			t.Errorf("exit %d, %q; want %q", got.Code, got.Err, try.want)
		}
	}
}
