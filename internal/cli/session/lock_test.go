//go:build unix

package session_test

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// A stuckStore blocks until it is released or the call is canceled.
type stuckStore struct {
	session.FileStore
	waiting chan struct{} // closed when the call waits
	letIn   chan struct{}
}

func (f *stuckStore) wait(ctx context.Context) error {
	close(f.waiting)
	select {
	case <-f.letIn:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f *stuckStore) Enqueue(ctx context.Context, q string, m queue.Message) (queue.Enqueued, error) {
	return queue.Enqueued{Queue: q, ID: "m"}, f.wait(ctx)
}

func (f *stuckStore) Recover(ctx context.Context) (holdfast.Recovery, error) {
	return holdfast.Recovery{}, f.wait(ctx)
}

func (f *stuckStore) Close() error { return nil }

// A signalled buffer signals each write.
type signalled struct {
	bytes.Buffer
	wrote chan struct{}
}

func (s *signalled) Write(p []byte) (int, error) {
	defer func() { s.wrote <- struct{}{} }()
	return s.Buffer.Write(p)
}

func TestALongWaitForTheLockIsReported(t *testing.T) {
	owner := &holdfast.Owner{Token: "abc", PID: 42, Host: "phone", Since: time.Unix(1, 0)}
	for _, try := range []struct {
		name      string
		args      []string
		owner     *holdfast.Owner
		interrupt bool
		want      string
	}{
		{"enqueue", []string{"enqueue", "mail", "1"}, owner, false, "holdfast: waiting for the store's lock, held by pid 42 on phone since " + display.Time(owner.Since) + "\n"},
		{"recover", []string{"recover"}, owner, false, "holdfast: waiting for the store's lock, held by pid 42 on phone since " + display.Time(owner.Since) + "\n"},
		{"nobody known", []string{"recover"}, nil, false, "holdfast: waiting for the store's lock\n"},
		{"interrupted", []string{"enqueue", "mail", "1"}, nil, true, "holdfast: waiting for the store's lock\n" +
			"holdfast: /fake: stopped while waiting for the store's lock; nothing was changed\n"},
	} {
		t.Run(try.name, func(t *testing.T) {
			f := &stuckStore{waiting: make(chan struct{}), letIn: make(chan struct{})}
			var out bytes.Buffer
			errs := &signalled{wrote: make(chan struct{}, 10)}
			sess := session.New(strings.NewReader(""), &out, errs)
			sess.Engine = *clitest.EngineFor(f)
			sess.Engine.OpenReadOnly = clitest.EngineFor(&clitest.UnconfirmedStore{Owner: try.owner}).OpenReadOnly
			timer := make(chan time.Time)
			sess.After = func(d time.Duration) <-chan time.Time {
				if d != session.LockNoticeDelay {
					t.Errorf("a timer of %v", d)
				}
				return timer
			}
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			code := make(chan int)
			go func() { code <- clitest.Run(ctx, sess, append([]string{"--dir", "/fake"}, try.args...)) }()
			<-f.waiting
			timer <- time.Time{}
			<-errs.wrote
			wantCode := clierr.ExitDone
			if try.interrupt {
				wantCode = clierr.ExitIO
				interrupt()
			} else {
				close(f.letIn)
			}
			if got := <-code; got != wantCode || errs.String() != try.want {
				t.Errorf("exit %d, %q; want %q", got, errs.String(), try.want)
			}
		})
	}
}

// There is no notice with --json, or if the lock is free or held by this
// process.
func TestAShortWaitIsNotReported(t *testing.T) {
	s := clitest.NewStore(t)
	sess := session.New(strings.NewReader(""), &bytes.Buffer{}, &bytes.Buffer{})
	sess.Dir, sess.JSON = s.Dir, true
	sess.After = func(time.Duration) <-chan time.Time { t.Error("a timer with --json"); return nil }
	sess.WatchLock(t.Context())()
	if held, who := sess.LockHolder(t.Context()); held {
		t.Errorf("a free lock is held%s", who)
	}
}
