//go:build unix

package faults

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

// secure returns options for TLS and for the ACL rule in the documentation.
func secure(t *testing.T) redistest.Options {
	page, err := os.ReadFile("../../../../docs/reference/redis.md")
	must(t, err)
	rule := regexp.MustCompile(`(?m)^user holdfast .*`).FindString(string(page))
	if _, err := redistest.Start(t, redistest.Options{}).Do("ACL", "SETUSER", "u", "+waitaof"); err != nil {
		rule = strings.Replace(rule, " +waitaof", "", 1) // Redis 7.0
	}
	return redistest.Options{TLS: true, Password: "admin", Config: []string{rule}}
}

// restricted returns the URL for the user of that rule.
func restricted(server interface{ URL(string) string }) string {
	return strings.Replace(server.URL("jobs"), ":admin@", "holdfast:PASSWORD@", 1)
}

func TestKillWithTLSAndACL(t *testing.T) {
	testrun.NeedFull(t, "restarts a server under load")
	t.Parallel()
	s := redistest.Start(t, secure(t))
	l := startLoad(t, restricted(s))
	l.survive(func() {
		must(t, s.Restart())
		l.awaitProgress()
		s.Must(t, "BGREWRITEAOF")
		s.Kill()
		l.await(3, outage) // longer than the clients' timeout and leases
		must(t, s.Restart())
	})
	if denied := s.Must(t, "ACL", "LOG").([]any); len(denied) > 0 {
		t.Errorf("the documented rule denies %v", denied)
	}
}

func TestLostReplies(t *testing.T) {
	t.Parallel()
	p := redistest.NewProxy(t, redistest.Start(t, redistest.Options{}).Addr)
	l := startLoad(t, p.URL("jobs"))
	cut := func() {
		select {
		case <-p.CutReply():
		case <-time.After(time.Minute):
			t.Fatal("no client sent a script")
		}
	}
	l.survive(func() {
		for range 30 {
			cut()
			l.await(1, acked)
		}
		p.Refuse(true)
		p.CutReply() // this client cannot reconnect until its call has timed out
		l.await(3, outage)
		p.Refuse(false)
	})
}

func TestScriptFlush(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{})
	l := startLoad(t, s.URL("jobs"))
	l.survive(func() {
		for range 10 {
			s.Must(t, "SCRIPT", "FLUSH")
			s.Must(t, "FUNCTION", "FLUSH")
			l.await(5, acked)
		}
	})
}

func TestMaxMemory(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{})
	l := startLoad(t, s.URL("jobs"))
	l.survive(func() {
		must(t, l.store.Pause(t.Context(), "work", queue.PauseOptions{}))
		l.await(100, enqueued)
		s.Must(t, "CONFIG", "SET", "maxmemory", "1")
		l.await(10, full)
		s.Must(t, "SCRIPT", "FLUSH")
		s.Must(t, "FUNCTION", "FLUSH")
		must(t, l.store.Resume(t.Context(), "work", queue.ResumeOptions{}))
		redistest.Await(t, "the workers to drain a full server", func() bool {
			status, err := l.store.Status(t.Context(), queue.StatusOptions{Queues: []string{"work"}})
			must(t, err)
			return status.Complete()
		})
		s.Must(t, "CONFIG", "SET", "maxmemory", "0")
	})
}

func TestSnapshotsAloneLoseMessages(t *testing.T) {
	testrun.NeedFull(t, "restarts a server under load")
	t.Parallel()
	s := redistest.Start(t, redistest.Options{Config: []string{"appendonly no"}})
	l := startLoad(t, s.URL("jobs")+"&accept_data_loss=true")
	s.Must(t, "SAVE")
	l.await(100, enqueued)
	must(t, s.Restart())
	l.wantLoss()
}
