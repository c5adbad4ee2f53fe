//go:build unix

package top

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"golang.org/x/sys/unix"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// topOn runs the view on a session's store without a terminal.
func topOn(t *testing.T, sess *session.Session) *fixture {
	t.Helper()
	l := &liveStore{sess: sess}
	b := &fixture{t: t}
	b.m = newModel(t.Context(), l, sess.Location(), display.Style{Plain: true}, func() tea.Msg { return idleMsg{} })
	b.run(b.m.Init())
	return b
}

func newSession(dir string, e *session.Engine) *session.Session {
	sess := session.New(strings.NewReader(""), &bytes.Buffer{}, &bytes.Buffer{})
	if sess.Dir = dir; e != nil {
		sess.Engine = *e
	}
	return sess
}

// Triggers every action by its key on a real store.
func TestTopActions(t *testing.T) {
	s := clitest.NewStore(t)
	for _, id := range []string{"back", "gone"} {
		s.Must("fail", s.Claimed("mail", id, "none").Receipt, "--error", "bad "+hostileText)
	}
	s.Must("enqueue", "chat", "1", "--id", "held")
	s.Must("claim", "chat", "--lease", "none", "--label", "w1")
	s.Must("enqueue", "chat", "1", "--id", "free")
	b := topOn(t, newSession(s.Dir, nil))
	b.has("1 ready, 1 processing, 2 failed")
	b.press("p y")
	b.has("paused chat")
	if st := clitest.Decode[status.Line](t, s.Must("status", "--json")); !st.Queues["chat"].Paused {
		t.Error("not paused")
	}
	b.press("p y")
	b.has("resumed chat")
	b.press("2")
	b.has("> chat   held  w1")
	b.press("x y")
	b.has("requeued chat held")
	b.hasNot("> chat")
	b.press("3")
	b.has("bad \\u001b")
	b.press("/ b a c enter r y")
	b.has("reprocessed mail back")
	b.press("esc d y")
	b.has("purged mail gone")
	b.has("no failed messages")
	st := clitest.Decode[status.Line](t, s.Must("status", "--json"))
	if q := st.Queues["chat"]; q.Ready != 2 || q.Paused || q.Counters.Reaped != 1 {
		t.Errorf("chat: %+v", q)
	}
	if q := st.Queues["mail"]; q.Ready != 1 || q.Failed != 0 || q.Counters.Reprocessed != 1 || q.Counters.Purged != 1 {
		t.Errorf("mail: %+v", q)
	}
}

// An action is refused if its target changed after it was displayed.
func TestTopActionsOnChangedTargets(t *testing.T) {
	s := clitest.NewStore(t)
	first := s.Claimed("chat", "m", "none")
	b := topOn(t, newSession(s.Dir, nil))
	b.press("2 x")
	b.has("chat m?")
	s.Must("release", first.Receipt)
	second := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "chat", "--json", "--lease", "none"))
	b.press("y")
	b.has("stale")
	s.Must("fail", second.Receipt, "--error", "one")
	b.send(tickMsg{})
	b.press("3 d")
	b.has("[y/N]")
	s.Must("purge", "chat", "m")
	s.Must("fail", s.Claimed("chat", "m", "none").Receipt, "--error", "two")
	b.press("y")
	b.has("changed")
	b.has("two")
	if st := clitest.Decode[status.Line](t, s.Must("status", "--json")); st.Queues["chat"].Failed != 1 {
		t.Errorf("%+v", st.Queues["chat"])
	}
}

func TestTopDoesNotRunAParentWithALostChild(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "--flow", `{"id":"p","payload":0,"children":[{"id":"c","payload":1}]}`)
	s.Must("cancel", "chat", "c")
	b := topOn(t, newSession(s.Dir, nil))
	b.press("3 r y")
	b.has("--without-children")
	s.Must("show", "chat", "p")
}

// A refusingStore shows one of everything, and refuses every change.
type refusingStore struct {
	session.FileStore
	err error
}

func (*refusingStore) Close() error { return nil }

func (*refusingStore) Inspect(context.Context, filestore.InspectOptions) (filestore.Inspection, error) {
	return sampleSnapshot().Status, nil
}

func (*refusingStore) List(_ context.Context, q string, o queue.ListOptions) (queue.Page, error) {
	var p queue.Page
	for _, e := range sampleSnapshot().Failed {
		if o.Namespace != nil && (o.FailedName == "" || o.FailedName == e.FailedName) {
			p.Entries = append(p.Entries, e)
		}
	}
	for _, e := range sampleSnapshot().Claims {
		if e.Queue == q {
			p.Entries = append(p.Entries, e)
		}
	}
	return p, nil
}

func (r *refusingStore) Pause(context.Context, string, queue.PauseOptions) error   { return r.err }
func (r *refusingStore) Resume(context.Context, string, queue.ResumeOptions) error { return r.err }
func (r *refusingStore) Purge(context.Context, queue.Ref) error {
	return r.err
}
func (r *refusingStore) Reprocess(context.Context, queue.Ref) error {
	return r.err
}
func (r *refusingStore) Reap(context.Context, queue.ReapOptions) ([]queue.Returned, error) {
	return nil, r.err
}

func TestTopActionsThatFail(t *testing.T) {
	for _, keys := range []string{"p y", "down p y", "2 x y", "3 r y", "3 down d y"} {
		b := topOn(t, newSession("/fake", clitest.EngineFor(&refusingStore{err: errors.New("state.json: input/output error")})))
		b.press(keys)
		b.has("state.json: input/output error")
		b.has("1234572 ready")
	}
}

// An action that times out names the lock holder. Refreshes continue.
func TestTopReportsABusyStore(t *testing.T) {
	fake := &refusingStore{err: context.DeadlineExceeded}
	sess := newSession("/fake", clitest.EngineFor(fake))
	sess.Engine.OpenReadOnly = func(context.Context, string, *holdfast.Options) (session.FileStore, error) {
		return &busyStore{refusingStore: fake}, nil
	}
	b := topOn(t, sess)
	b.send(tea.WindowSizeMsg{Width: 200, Height: 24})
	b.has("pid 42")
	b.press("p y")
	b.has("10s")
	fake.err = context.Canceled
	b.press("p y")
	b.has("stopped")
}

type busyStore struct{ *refusingStore }

func (*busyStore) Inspect(context.Context, filestore.InspectOptions) (filestore.Inspection, error) {
	st := sampleSnapshot().Status
	st.Confirmed, st.Owner = false, &holdfast.Owner{Token: "t", PID: 42, Host: "phone", Since: time.Unix(1, 0)}
	return st, nil
}

// A snapshot succeeds while another process holds the lock.
func TestSnapshotDoesNotWaitForALock(t *testing.T) {
	s := clitest.NewStore(t)
	s.Claimed("chat", "m", "none")
	s.Must("fail", s.Claimed("chat", "n", "none").Receipt, "--error", "x")
	holdLock(t, s.Dir)
	v, err := status.TakeSnapshot(t.Context(), newSession(s.Dir, nil), nil, true)
	if err != nil {
		t.Fatal(err)
	}
	if v.Status.Confirmed || len(v.Claims) != 1 || len(v.Failed) != 1 {
		t.Errorf("%+v", v)
	}
}

// holdLock holds the store's lock until the test ends.
func holdLock(t *testing.T, dir string) {
	t.Helper()
	f, err := os.Open(filepath.Join(dir, ".fs-safe-queue-v2", ".state-transfer.lock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		t.Fatal(err)
	}
}

func TestSnapshotIsBounded(t *testing.T) {
	s := clitest.NewStore(t)
	s.MustFeed(strings.Repeat("1\n", status.MaxListed+3), "enqueue", "chat", "--ndjson")
	s.Must("claim", "chat", "-n", strconv.Itoa(status.MaxListed+1), "--lease", "none")
	v, err := status.TakeSnapshot(t.Context(), newSession(s.Dir, nil), nil, true)
	if err != nil || len(v.Claims) != status.MaxListed || !v.Truncated {
		t.Errorf("%d claims, more: %v, %v", len(v.Claims), v.Truncated, err)
	}
	v, err = status.TakeSnapshot(t.Context(), newSession(s.Dir, nil), []string{"chat"}, false)
	if err != nil || len(v.Claims) != 0 || v.Truncated || v.Age("chat") == "-" {
		t.Errorf("without claims: %d, more: %v, oldest %s, %v", len(v.Claims), v.Truncated, v.Age("chat"), err)
	}
}

func TestTopIsRefused(t *testing.T) {
	s := clitest.NewStore(t)
	if got := s.Run("top"); got.Code != clierr.ExitUsage || !strings.HasSuffix(got.Err, "; run: holdfast status --watch --dir "+s.Dir+"\n") {
		t.Errorf("%+v", got)
	}
	got := s.Refused(clierr.ExitUsage, "usage", "top")
	if !strings.Contains(got.Err, "status --watch --json") {
		t.Errorf("%+v", got)
	}
	dumb := &clitest.Runner{T: t, Dir: s.Dir, TTY: true, Env: map[string]string{"TERM": "dumb"}}
	if got := dumb.Run("top"); got.Code != clierr.ExitUsage {
		t.Errorf("%+v", got)
	}
	if got := dumb.Run("top", "--interval", "1ms"); got.Code != clierr.ExitUsage || !strings.Contains(got.Err, "--interval") {
		t.Errorf("%+v", got)
	}
	none := &clitest.Runner{T: t, Dir: t.TempDir(), TTY: true}
	if got := none.Run("top"); got.Code != clierr.ExitOperator || !strings.Contains(got.Err, "holdfast init") {
		t.Errorf("%+v", got)
	}
}

// Only capability queries are filtered from the output.
func TestQueryFilter(t *testing.T) {
	for in, want := range map[string]string{
		"\x1b[?2026$p\x1b[?2027$p": "", "\x1b[>4;2m\x1b[>1u\x1b[?u": "", "\x1b[>4m\x1b[<1u\x1b[=0;1u": "",
		"\x1b[?1049h\x1b[?25l\x1b[1mup\x1b[0m\x1b[4;2H": "\x1b[?1049h\x1b[?25l\x1b[1mup\x1b[0m\x1b[4;2H",
	} {
		f := &fakeTerminal{}
		if n, err := (queryFilter{f}).Write([]byte(in)); n != len(in) || err != nil || f.String() != want {
			t.Errorf("%q: wrote %q, %d, %v", in, f.String(), n, err)
		}
	}
}

type fakeTerminal struct{ bytes.Buffer }

func (*fakeTerminal) Close() error { return nil }
func (*fakeTerminal) Fd() uintptr  { return ^uintptr(0) }

func TestTopOnOtherEngines(t *testing.T) {
	open := func(t *testing.T, url string) *fixture {
		s := &clitest.Runner{T: t, Env: map[string]string{"HOLDFAST_STORE": url}}
		s.Must("init")
		s.Claimed("chat", "held", "none")
		sess := newSession("", nil)
		sess.StoreFlag = url
		if err := sess.Locate(); err != nil {
			t.Fatal(err)
		}
		b := topOn(t, sess)
		b.press("2 x y")
		b.has("requeued chat held")
		return b
	}
	t.Run("sqlite", func(t *testing.T) { open(t, "sqlite:"+t.TempDir()+"/q.db") })
	t.Run("redis", func(t *testing.T) {
		server := redistest.Start(t, redistest.Options{Password: "secret"})
		b := open(t, server.URL("top")+"&timeout=3s")
		b.has("redis://xxxxx@")
		server.Kill()
		if b.run(b.m.(*model).refresh()); !errors.Is(b.m.(*model).refreshErr, queue.ErrUnavailable) {
			t.Errorf("got %v during the outage, want ErrUnavailable", b.m.(*model).refreshErr)
		}
		if err := server.Restart(); err != nil {
			t.Fatal(err)
		}
		b.run(b.m.(*model).refresh())
		b.has("1 ready, 0 processing")
	})
}
