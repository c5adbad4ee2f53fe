//go:build unix

package holdfast_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
	"example.com/holdfast/v2/internal/storetest"
)

// A second handle resumes and closes an import. Reopening it changes nothing.
func TestImport(t *testing.T) {
	s, dir := storetest.New(t, nil)
	ctx := t.Context()
	x := storetest.NamedToken("import")
	i := storetest.MustImport(t, s, "mail", x, storetest.ImportedMessage("both", filestore.ImportedClaimed), storetest.ImportedMessage("both", filestore.ImportedPending), storetest.ImportedMessage("f", filestore.ImportedFailed))
	if i.Token() != filestore.ImportToken(x) || i.Queue() != "mail" || i.Closed() {
		t.Errorf("import %s into %s, closed %v", i.Token(), i.Queue(), i.Closed())
	}
	st, err := s.Status(ctx, queue.StatusOptions{})
	if err != nil || st.Complete() || !st.Queues["mail"].Importing {
		t.Errorf("status %+v, %v", st, err)
	}
	var open *filestore.ImportingError
	if _, err := s.Claim(ctx, "mail", queue.ClaimOptions{}); !errors.Is(err, queue.ErrImporting) || !errors.As(err, &open) || open.Token != i.Token() || open.Queue != "mail" {
		t.Errorf("claim: %v", err)
	}
	if _, err := s.EnqueueBatch(ctx, "mail", storetest.Smalls(3)); !errors.Is(err, queue.ErrImporting) {
		t.Errorf("enqueue: %v", err)
	}
	if errors.Is(open, queue.ErrNeedsOperator) {
		t.Error("an open import ends the worker")
	}
	// Reads show the imported messages.
	page, err := s.List(ctx, "mail", queue.ListOptions{State: queue.Live, ID: "both"})
	mustDo(t, err)
	var shown []queue.Entry
	for _, listed := range page.Entries {
		e, err := s.Show(ctx, listed.Ref())
		mustDo(t, err)
		shown = append(shown, e)
	}
	if len(shown) != 2 || string(shown[0].Payload) != `{"v1":"both","was":"claimed"}` || shown[0].Returned != "released" || !shown[1].EnqueuedAt.Equal(storetest.ImportTime) {
		t.Errorf("shown %+v", shown)
	}
	if peeked, err := s.Peek(ctx, "mail", 9); err != nil || len(peeked) != 1 {
		t.Errorf("peeked %+v, %v", peeked, err)
	}
	if f, err := s.Show(ctx, queue.Ref{Queue: "mail", ID: "f"}); err != nil || !f.FailedAt.Equal(storetest.ImportTime) || f.Error == "" {
		t.Errorf("failed %+v, %v", f, err)
	}
	storetest.MustVerify(t, dir)

	other, err := holdfast.Open(ctx, dir, nil)
	mustDo(t, err)
	defer other.Close()
	again, err := filestore.Of(other).OpenImport(ctx, "mail", filestore.ImportToken(x))
	mustDo(t, err)
	n, err := again.Add(ctx, storetest.ImportedMessage("both", filestore.ImportedClaimed), storetest.ImportedMessage("both", filestore.ImportedPending), storetest.ImportedMessage("f", filestore.ImportedFailed), storetest.ImportedMessage("new", filestore.ImportedPending))
	if err != nil || n != 1 {
		t.Errorf("added %d, %v; want 1", n, err)
	}
	mustDo(t, again.Close(ctx), i.Close(ctx)) // the second finds it closed
	if !i.Closed() || !again.Closed() {
		t.Error("not closed")
	}
	want := []filestore.ImportInfo{{Token: filestore.ImportToken(x), Queue: "mail", Closed: true}}
	if got, err := filestore.Of(s).Imports(ctx); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("remembered %+v, %v", got, err)
	}
	if n, err := i.Add(ctx, storetest.ImportedMessage("late", filestore.ImportedPending)); n != 0 || !errors.Is(err, core.ErrNotImporting) {
		t.Errorf("added %d, %v", n, err)
	}
	if err := i.Abandon(ctx); !errors.Is(err, core.ErrNotImporting) {
		t.Errorf("abandon: %v", err)
	}

	d := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 9})
	if len(d) != 2 || d[0].Receipt.ID != "both" || d[0].Attempt() != 2 || d[0].Failures != 0 || d[1].Receipt.ID != "new" {
		t.Errorf("claimed %+v", d)
	}
	mustDo(t, s.Ack(ctx, d[0].Receipt))
	before := storetest.TreeOf(t, dir)
	once, err := filestore.Of(s).OpenImport(ctx, "mail", filestore.ImportToken(x))
	if err != nil || !once.Closed() {
		t.Errorf("opened once more: closed %v, %v", once.Closed(), err)
	}
	storetest.Unchanged(t, dir, before)
}

func TestImportTokens(t *testing.T) {
	a, b := filestore.NewImportToken(), filestore.NewImportToken()
	if a == b {
		t.Error("two new tokens are equal")
	}
	if got, err := filestore.ParseImportToken(a.String()); err != nil || got != a {
		t.Errorf("%s parses to %s, %v", a, got, err)
	}
	for _, bad := range []string{"", "x", strings.ToUpper(a.String()), a.String() + "a", (filestore.ImportToken{}).String()} {
		if _, err := filestore.ParseImportToken(bad); !errors.Is(err, queue.ErrInvalid) {
			t.Errorf("%q: %v", bad, err)
		}
	}
	s, _ := storetest.New(t, nil)
	if _, err := filestore.Of(s).OpenImport(t.Context(), "mail", filestore.ImportToken{}); !errors.Is(err, queue.ErrInvalid) {
		t.Errorf("the zero token: %v", err)
	}
	if _, err := filestore.Of(s).OpenImport(t.Context(), "mail/size", a); !errors.Is(err, queue.ErrInvalid) {
		t.Errorf("invalid queue name: %v", err)
	}
}

// One invalid message fails the whole batch.
func TestImportValidation(t *testing.T) {
	s, _ := storetest.New(t, &holdfast.Options{MaxPayloadBytes: 64, MaxPayloadDepth: 2})
	i, err := filestore.Of(s).OpenImport(t.Context(), "mail", filestore.NewImportToken())
	mustDo(t, err)
	change := func(f func(m *filestore.Imported)) filestore.Imported {
		m := storetest.ImportedMessage("m", filestore.ImportedPending)
		f(&m)
		return m
	}
	for name, c := range map[string]struct {
		m   filestore.Imported
		err error
	}{
		"no ID":             {change(func(m *filestore.Imported) { m.ID = "" }), queue.ErrInvalid},
		"a bad ID":          {change(func(m *filestore.Imported) { m.ID = "a/b" }), queue.ErrInvalid},
		"invalid JSON":      {change(func(m *filestore.Imported) { m.Payload = []byte("{") }), queue.ErrInvalidPayload},
		"too deep":          {change(func(m *filestore.Imported) { m.Payload = []byte("[[[1]]]") }), queue.ErrInvalidPayload},
		"too large":         {change(func(m *filestore.Imported) { m.Payload = []byte(`"` + strings.Repeat("x", 64) + `"`) }), queue.ErrTooLarge},
		"no state":          {change(func(m *filestore.Imported) { m.State = 3 }), queue.ErrInvalid},
		"a negative state":  {change(func(m *filestore.Imported) { m.State = -1 }), queue.ErrInvalid},
		"before 1970":       {change(func(m *filestore.Imported) { m.Time = time.UnixMilli(-1) }), queue.ErrInvalid},
		"after 9999":        {change(func(m *filestore.Imported) { m.Time = time.UnixMilli(core.MaxMillis + 1) }), queue.ErrInvalid},
		"twice in one call": {storetest.ImportedMessage("first", filestore.ImportedPending), queue.ErrInvalid},
	} {
		n, err := i.Add(t.Context(), storetest.ImportedMessage("first", filestore.ImportedPending), storetest.ImportedMessage("first", filestore.ImportedClaimed), c.m)
		var batch *queue.BatchError
		if n != 0 || !errors.Is(err, c.err) || !errors.As(err, &batch) || len(batch.Refused) != 1 || batch.Refused[0].Index != 2 {
			t.Errorf("%s: added %d, %v", name, n, err)
		}
	}
	if n, err := i.Add(t.Context()); n != 0 || err != nil {
		t.Errorf("empty batch: added %d, %v", n, err)
	}
	// The limits are inclusive, and the caller may reuse its payload.
	payload := []byte(`"` + strings.Repeat("x", 62) + `"`)
	n, err := i.Add(t.Context(), change(func(m *filestore.Imported) { m.Payload, m.Time = payload, time.UnixMilli(0) }), filestore.Imported{ID: "now", Payload: []byte("1")})
	if n != 2 || err != nil {
		t.Errorf("added %d, %v", n, err)
	}
	clear(payload)
	if st, err := s.Status(t.Context(), queue.StatusOptions{}); err != nil || st.Queues["mail"].Ready != 2 {
		t.Errorf("status %+v, %v", st, err)
	}
	e, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: "m"})
	if err != nil || e.EnqueuedAt.UnixMilli() != 0 || !strings.Contains(string(e.Payload), "xxx") {
		t.Errorf("shown %+v, %v", e, err)
	}
	if e, err = s.Show(t.Context(), queue.Ref{Queue: "mail", ID: "now"}); err != nil || time.Since(e.EnqueuedAt).Abs() > time.Hour {
		t.Errorf("shown %+v, %v", e, err)
	}
	mustDo(t, i.Abandon(t.Context()), i.Abandon(t.Context()))
	if err := i.Close(t.Context()); !errors.Is(err, core.ErrNotImporting) || i.Closed() {
		t.Errorf("close of an abandoned one: %v, closed %v", err, i.Closed())
	}
}

// Within one commit, only changes to the importing queue are refused.
func TestImportInAGroup(t *testing.T) {
	d, s, _ := wrappedSimStore(t)
	x := storetest.NamedToken("import")
	storetest.MustImport(t, s, "mail", x, storetest.ImportedMessage("a", filestore.ImportedPending))
	commits := storetest.Inside(s).Session.Stats.Commits.Load()
	var added int
	errs := storetest.InOneBatch(t, d, s,
		func() error { return second(s.Enqueue(t.Context(), "mail", small("z"))) },
		func() error { return second(s.Enqueue(t.Context(), "news", small("z"))) },
		func() (err error) {
			added, err = s.ImportWith(x).Add(t.Context(), storetest.ImportedMessage("a", filestore.ImportedPending), storetest.ImportedMessage("b", filestore.ImportedFailed))
			return err
		},
		func() error { return s.ImportWith(x).Close(t.Context()) },
		func() error { return second(s.Enqueue(t.Context(), "mail", small("late"))) },
		func() error {
			return second(s.ImportWith(x).Add(t.Context(), storetest.ImportedMessage("c", filestore.ImportedFailed)))
		},
	)
	for i, want := range []error{queue.ErrImporting, nil, nil, nil, nil, core.ErrNotImporting} {
		if !errors.Is(errs[i], want) || want == nil && errs[i] != nil {
			t.Errorf("call %d: %v, want %v", i, errs[i], want)
		}
	}
	if n := storetest.Inside(s).Session.Stats.Commits.Load() - commits; n != 1 || added != 1 {
		t.Errorf("%d commits, %d added; want one of each", n, added)
	}
	st, err := s.Status(t.Context(), queue.StatusOptions{})
	if q := st.Queues["mail"]; err != nil || q.Ready != 2 || q.Failed != 1 || q.Importing {
		t.Errorf("status %+v, %v", st, err)
	}
}

// Waiters stay blocked while an import into their queue is open.
func TestWaitForAnImport(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		ctx := t.Context()
		x := storetest.NamedToken("import")
		i := storetest.MustImport(t, sc.Store, "mail", x)
		waits := map[string]<-chan error{}
		for name, o := range map[string]queue.WaitOptions{
			"all": {}, "queue": {Queues: []string{"mail"}}, "aside": {Queues: []string{"mail"}, IgnoreScheduled: true},
			"message": {Queues: []string{"mail"}, Message: "nobody"},
		} {
			waits[name] = wakeGo(func() error { return second(sc.Wait(ctx, o)) })
		}
		due := sc.due(ctx)
		all := []<-chan error{waits["all"], waits["queue"], waits["aside"], waits["message"], due}
		sc.parked(t, all...)
		mustDo(t, second(i.Add(ctx, storetest.ImportedMessage("a", filestore.ImportedPending))))
		sc.parked(t, all...)
		mustDo(t, i.Close(ctx))
		sc.over(t, due, waits["message"])
		sc.parked(t, waits["all"], waits["queue"], waits["aside"])
		mustDo(t, sc.Ack(ctx, mustClaim(t, sc.Store, "mail", queue.ClaimOptions{})[0].Receipt))
		sc.over(t, waits["all"], waits["queue"], waits["aside"])
	})
}

// On a full disk Add fails, but Close and Abandon can use the reserve.
func TestImportOnAFullDisk(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, i filestore.Import) error{
		"close":   func(t *testing.T, i filestore.Import) error { return i.Close(t.Context()) },
		"abandon": func(t *testing.T, i filestore.Import) error { return i.Abandon(t.Context()) },
	} {
		t.Run(name, func(t *testing.T) {
			f := storetest.NewFullStore(t, holdfast.Options{MinFreeBytes: -1})
			i := storetest.MustImport(t, f.Store, "in", storetest.NamedToken("import"), storetest.ImportedMessage("a", filestore.ImportedPending), storetest.ImportedMessage("b", filestore.ImportedFailed))
			f.Disk.SetFree(0)
			if n, err := i.Add(t.Context(), storetest.ImportedMessage("c", filestore.ImportedPending)); n != 0 || !errors.Is(err, queue.ErrFull) || !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("added %d, %v", n, err)
			}
			if !f.HasReserve() {
				t.Error("Add used the reserve")
			}
			again, err := filestore.Of(f).OpenImport(t.Context(), "in", i.Token()) // needs no space
			mustDo(t, err)
			i = again
			mustDo(t, end(t, i))
			want := map[string]uint64{"close": 1, "abandon": 0}[name]
			st, err := f.Status(t.Context(), queue.StatusOptions{})
			if q := st.Queues["in"]; err != nil || q.Importing || q.Ready != want || q.Failed != want {
				t.Errorf("status %+v, %v", q, err)
			}
		})
	}
}

// Below MinFreeBytes, Add fails without writing.
func TestImportBelowMinFreeBytes(t *testing.T) {
	f := storetest.NewFullStore(t, holdfast.Options{MinFreeBytes: 1 << 20})
	i := storetest.MustImport(t, f.Store, "in", storetest.NamedToken("import"))
	f.Disk.SetFree(1<<20 - 1)
	f.W.Arm(faultfs.Plan{})
	if n, err := i.Add(t.Context(), storetest.ImportedMessage("c", filestore.ImportedPending)); n != 0 || !errors.Is(err, queue.ErrFull) {
		t.Errorf("added %d, %v", n, err)
	}
	if n := f.W.Count(storetest.WriteOps...); n != 0 {
		t.Errorf("a refused import did %d write operations:\n%s", n, f.W.Trace())
	}
	mustDo(t, i.Close(t.Context()))
}

// Abandon needs several commits here. It keeps the messages that were there
// before the import, and an interrupted one is finished by a restore.
func TestAbandonLargeImport(t *testing.T) {
	t.Parallel()
	s, dir := storetest.New(t, nil)
	mustEnqueue(t, s, "mail", small("failed"), small("0"), small("1"))
	mustDo(t, second(s.Fail(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt, queue.FailOptions{})))
	messages := []filestore.Imported{storetest.ImportedMessage("0", filestore.ImportedClaimed)} // blocks the older message
	for n := range 1200 {
		messages = append(messages, storetest.ImportedMessage(fmt.Sprint("e", n/3), filestore.ImportedState(n%3)))
	}
	i := storetest.MustImport(t, s, "mail", storetest.NamedToken("import"), messages...)
	intact, _, _ := restoredCopy(t, s)
	resumed, err := filestore.Of(intact).OpenImport(t.Context(), "mail", i.Token())
	mustDo(t, err)
	disktest.EditRecord(t, filepath.Join(dir, disk.NamespaceDir), "queue mail", func(q *core.Queue) { q.Removal = "import" })
	interrupted, _, _ := restoredCopy(t, s)
	mustDo(t, resumed.Abandon(t.Context()), i.Abandon(t.Context()))
	for _, s := range []*holdfast.Store{s, intact, interrupted} {
		st, err := s.Status(t.Context(), queue.StatusOptions{})
		if q := st.Queues["mail"]; err != nil || q.Importing || q.Pending != 2 || q.Ready != 2 || q.Failed != 1 {
			t.Errorf("got %+v, %v; want 2 ready and 1 failed", q, err)
		}
	}
}
